package ecosystem

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// fakeSystemctl stands for the unit nvidia-imex, whose start waits until it runs on both nodes with the same list.
const fakeSystemctl = `#!/bin/bash
echo "$*" >>/run/imex/$SLURMD_NODENAME.calls
rm -f /run/imex/$SLURMD_NODENAME.up
[[ $1 == start ]] || exit 0
cp /var/tmp/nodes_config.cfg /run/imex/$SLURMD_NODENAME.up
until cmp -s /run/imex/n0.up /run/imex/n1.up; do sleep 0.1; done
`

// TestIMEX runs the manual's example. The channels have a major number that is reserved for local use, so opening one
// gives ENXIO after the permissions and the cgroup have allowed it.
func TestIMEX(t *testing.T) {
	t.Parallel()
	const channels = "/dev/nvidia-caps-imex-channels"
	if _, err := os.Stat(channels); err != nil {
		t.Cleanup(func() { _ = os.Remove(channels) }) // the agents create it
	}
	hardware := fakeGPUs(t)
	must(t, os.Mkdir(hardware+"/proc", 0o755))
	must(t, os.WriteFile(hardware+"/proc/devices", []byte("Character devices:\n 59 nvidia-caps\n 60 nvidia-caps-imex-channels\n"), 0o644))
	must(t, os.WriteFile(hardware+"/systemctl", []byte(fakeSystemctl), 0o755))
	local := strings.NewReplacer("/etc/rowel", hardware, "/etc/nvidia-imex", "/var/tmp", "systemctl", hardware+"/systemctl")
	must(t, os.WriteFile(filepath.Join(hardware, "imex"), []byte(local.Replace(codeOfManual(t, "gpus.md", "nodes_config.cfg"))), 0o755))
	agent := strings.Trim(strings.TrimPrefix(codeOfManual(t, "gpus.md", "imex_channels"), "agent"), " {}\n") +
		"\nisolate_gpus = true\nhardware_root = \"" + hardware + "\""
	c := startSSHSite(t, "SHARED_DIR="+hardware, "AGENT_n0="+agent, "AGENT_n1="+agent,
		"MORE_CONFIG="+local.Replace(codeOfManual(t, "gpus.md", "at_allocation")))
	defer c.want(t, privateFunctions+stopAgents, "")

	c.want(t, privateFunctions+`mkdir /run/imex; enable_namespaces "$HOME/manual" n1
a=$(start ann -N2 --exclusive --gres=gpu:1); cat /run/imex/n?.up | xargs
probe='cd `+channels+`; echo * $(stat -c %t:%T:%a *) $(cat * 2>&1 | cut -d: -f3) $(touch new 2>&1 | cut -d: -f3)'
for n in n0 n1; do within $a $n "$probe"; done
ssh -n ann@n1 "$probe"
scancel $a; eventually no_jobs; cat /run/imex/n1.calls; ls /run/imex | xargs
as ann srun -N2 ls `+channels,
		"127.0.0.2 127.0.0.3 127.0.0.2 127.0.0.3\n"+
			strings.Repeat("channel1 3c:1:666 No such device or address Read-only file system\n", 3)+
			"stop nvidia-imex\nstart nvidia-imex\nstop nvidia-imex\nn0.calls n1.calls\nchannel2\nchannel2\n")

	t.Run("containers and components", func(t *testing.T) {
		agent := "imex_channels = 3\ncontrol_groups = \"off\"\nhardware_root = \"" + hardware + "\""
		c := startContainerSite(t, importedPyxis, "SHARED_DIR="+hardware, "AGENT_n0="+agent, "AGENT_n1="+agent)
		c.want(t, containerFunctions+`chmod 666 /run/fuse
anns_job -N1 : -N1 <<<'srun --het-group=0,1 ls `+channels+`'
for job in 3 4; do anns_job <<<'srun --container-image $IMAGE ls `+channels+`'; done`, "channel1\nchannel1\nchannel1\nchannel2\n")
	})
}
