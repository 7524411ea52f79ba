//go:build compat

package compat

import (
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

const upgradeAndRebuild = `
on ctl-1 rowel submit --hold --job-name=saved --chdir=/var/tmp --wrap true
mkdir -m 700 ctl-1/etc/rowel/private
install -m 644 /dev/null ctl-1/etc/rowel/private/password
on ctl-1 rowel backup save released.backup
checksums() { find ./*/etc/rowel -type f -exec sha256sum {} + | sort; }
checksums >released.sums

# This version runs on the release's files, and repeating both commands changes none of them.
use_binary "$CURRENT"
on ctl-2 systemctl restart rowel-controller
on ctl-1 systemctl restart rowel-controller
on n1 systemctl restart rowel-agent
eventually on ctl-1 timeout 60 rowel submit --wait --chdir=/var/tmp --wrap true
on ctl-1 rowel init prod --controllers 'ctl-[1-2]' --from rowel-import --metrics --json >again.json
join_all again.json
checksums | diff released.sums -

# It rebuilds the cluster from the release's backup and recovery key. The node returns with its old certificate.
for machine in ctl-2 ctl-1; do
	on $machine systemctl stop rowel-controller
	rm -r $machine/etc/rowel/* $machine/var/lib/rowel/*
done
jq -r .recovery_key init.json | on ctl-1 rowel init prod --restore released.backup
[[ $(on ctl-1 rowel squeue --noheader --name=saved --format=%T) == PENDING ]]
eventually on ctl-1 timeout 60 rowel submit --wait --chdir=/var/tmp --wrap true
[[ $(stat -c %a ctl-1/etc/rowel/private) == 7?0 && $(stat -c %a ctl-1/etc/rowel/tls) == 755 ]]

# Its own backup has the modes and owners of the directories.
install -d -m 2710 -o 990 -g 990 ctl-1/etc/rowel/private/inner
chmod 751 ctl-1/etc/rowel
directories() { find ctl-1/etc/rowel -type d -printf '%p %m %U %G\n' | sort; }
directories >saved.modes
on ctl-1 rowel backup save current.backup
on ctl-1 systemctl stop rowel-controller
rm -r ctl-1/etc/rowel/* ctl-1/var/lib/rowel/*
chmod 755 ctl-1/etc/rowel
jq -r .recovery_key init.json | on ctl-1 rowel init prod --restore current.backup
directories | diff saved.modes -
`

// TestMachinesOfTheRelease upgrades machines that the last release's "rowel init" and "rowel join" have set up, and
// rebuilds their cluster. No stored fixture can do that: it would have private keys, and its certificates would expire.
func TestMachinesOfTheRelease(t *testing.T) {
	t.Parallel()
	onMachines(t, testenv.LastRelease(), setUpByRelease+upgradeAndRebuild)
}
