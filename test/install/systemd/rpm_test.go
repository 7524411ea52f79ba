//go:build install

package systemd

import (
	"flag"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

var (
	rpmFile      = flag.String("rpm", "", "the RPM to test")
	newerRPMFile = flag.String("newer-rpm", "", "an RPM to upgrade to")
)

// These are the account and session stacks of RHEL 8 and 9, with the modules that Debian has too.
const (
	rhelSSHD = `account    required     pam_nologin.so
account    include      password-auth
# pam_selinux.so close should be the first session rule
session    required     pam_selinux.so close
session    optional     pam_loginuid.so
# pam_selinux.so open should only be followed by sessions to be executed in the user context
session    required     pam_selinux.so open env_params
session    include      password-auth
auth       required     pam_permit.so
`
	rhelPasswordAuth = `account     required      pam_unix.so
account     sufficient    pam_localuser.so
account     required      pam_permit.so
session     required      pam_unix.so
`
)

// TestRPM installs, upgrades and erases the RPM with Debian's rpm, whose database has none of its dependencies.
func TestRPM(t *testing.T) {
	if *rpmFile == "" || *newerRPMFile == "" {
		testenv.Missing(t, "-rpm and -newer-rpm: run make test-release")
	}
	m := newMachine(t, unpackDebian(t), "n1")
	defer m.logOnFailure(t)
	m.write(t, "rowel.rpm", readFile(t, *rpmFile))
	m.write(t, "newer.rpm", readFile(t, *newerRPMFile))
	m.sh(t, "echo 127.0.0.1 n1 >>/etc/hosts; rpm --install --nodeps rowel.rpm; id rowel", "postdrop")
	m.write(t, "slurm.rpm", readFile(t, slurmPackage(*rpmFile)))
	m.sh(t, "rpm --install --nodeps slurm.rpm; rpm --query --conflicts rowel-slurm", "slurm\nslurm-contribs\n")
	m.sh(t, sameLinks)
	m.sh(t, "rpm --verify --nodeps rowel rowel-slurm; systemctl enable --now rowel-controller rowel-agent rowel-backup.timer")
	m.startJob(t, "long", jobCgroups)

	const daemons = "systemctl show --property MainPID --property UnitFileState rowel-controller rowel-agent"
	m.sh(t, "echo '# edited' >>/etc/rowel/config.hcl; "+daemons+" >before; rpm --upgrade --nodeps newer.rpm; "+daemons+" | cmp - before")
	m.sh(t, "tail -n 1 /etc/rowel/config.hcl; systemctl restart rowel-controller rowel-agent", "# edited")

	m.write(t, "/etc/pam.d/sshd", rhelSSHD)
	m.write(t, "/etc/pam.d/password-auth", rhelPasswordAuth)
	m.sh(t, strings.ReplaceAll(block(t, "ssh.md", "password-auth/i"), " ann", " ada"))
	m.sh(t, asUser(`mkdir .ssh; ssh-keygen -q -t ed25519 -N '' -f .ssh/id_ed25519; cp .ssh/id_ed25519.pub .ssh/authorized_keys
		echo StrictHostKeyChecking accept-new >.ssh/config`))
	m.until(t, "systemctl is-active ssh")
	m.sh(t, asUser("ssh n1 'cat /proc/self/cgroup; echo job $SLURM_JOB_ID'"), "0::"+jobCgroups, "job 1")
	m.finishJob(t, "long")
	m.sh(t, asUser("ssh n1 true || echo refused"), "no running job", "refused")

	m.sh(t, "rpm --erase rowel-slurm; "+noLinks)
	m.sh(t, "rpm --erase rowel || systemctl is-active rowel-agent", "includes rowel-ssh", "\nactive")
	m.sh(t, "sed -i /rowel-ssh/d /etc/pam.d/sshd; rm /etc/rowel/ssh-groups; rpm --erase rowel")
	m.until(t, `test -z "$(pgrep rowel; find /usr /etc/systemd /sys/fs/cgroup -name 'rowel*')"`)
	m.sh(t, "test -d /var/lib/rowel/raft; ls /etc/rowel", "config.hcl.rpmsave")
}
