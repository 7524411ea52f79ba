package compat

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/test/testenv"
)

// setUpByRelease is the start of a script for onMachines. The release sets up all machines from an import.
const setUpByRelease = `
use_binary "$RELEASED"
cat >slurm.conf <<END
ClusterName=prod
SlurmctldHost=ctl-1
Prolog=/bin/true
MailProg=/bin/true
NodeName=n1 CPUs=1 RealMemory=100
PartitionName=main Nodes=n1 Default=YES
END
on ctl-1 rowel import slurm slurm.conf
on ctl-1 rowel init prod --controllers 'ctl-[1-2]' --from rowel-import --metrics --json >init.json
join_all init.json
on ctl-1 rowel apply --yes rowel-import/spec.hcl
`

// shareSettings continues setUpByRelease from feature level 9, until each daemon has stored a second version.
const shareSettings = `
on ctl-1 rowel config export >shared.hcl
cat >>shared.hcl <<END
controllers {
  jobs { retention = "17m" }
}
nodes "n[1-2]" {
  hooks { epilog = "/bin/true" }
}
END
on ctl-1 rowel config apply shared.hcl
`

// The daemons' copies of the shared settings, below the working directory of onMachines.
const (
	controllerSettings = "ctl-1/var/lib/rowel/shared-settings.json"
	agentSettings      = "n1/var/lib/rowel-agent/shared-settings.json"
)

// onMachines runs a script with the functions of testdata/machines.sh, and returns its working directory. $RELEASED and
// $CURRENT are the two binaries.
func onMachines(t *testing.T, release testenv.Version, script string) (dir string) {
	testenv.Root(t, "create namespaces")
	testenv.Program(t, "ip", "iproute2")
	testenv.Program(t, "jq", "jq")
	if out, err := exec.Command("unshare", "--net", "--mount", "--pid", "--fork", "true").CombinedOutput(); err != nil {
		testenv.Missing(t, "permission to create namespaces: %s", out)
	}
	dir = t.TempDir()
	testdata := filepath.Join(sourceTree(t), "test/compat/testdata")
	command := exec.CommandContext(t.Context(), "unshare", "--net", "--mount-proc", "--pid", "--kill-child",
		"bash", "-c", `. "$0"`+script, filepath.Join(testdata, "machines.sh"))
	command.Dir = dir
	command.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	command.Env = []string{
		"PATH=/usr/bin:/bin:/usr/sbin:/sbin",
		"RELEASED=" + release.Binary(t),
		"CURRENT=" + testenv.Binary(t),
		"PACKAGED_CONFIG=" + filepath.Join(release.Tree(t), "deploy/package/config.hcl"),
		"SYSTEMCTL=" + filepath.Join(testdata, "systemctl.sh"),
	}
	if out, err := command.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s\n%s", err, out, run(t, dir, "sh", "-c", "tail -n 20 *.log */var/*.log || true"))
	}
	return dir
}

// machineSettings are the keys that "rowel init" and "rowel join" decide.
type machineSettings struct {
	Cluster, JoinDir, Cert, CAKey, Metrics string
	Peers, Controllers                     []string
	JoinOnly, Discover                     bool
}

// TestSetupFixtures reads the files that each release's "rowel init" and "rowel join" wrote. An archive has /etc/rowel
// of each machine, without certificates and private keys: TestMachinesOfTheRelease covers those. From 0.7.0 it also has
// two daemons' copies of the shared settings.
func TestSetupFixtures(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	testenv.EachRelease(t, func(t *testing.T, release testenv.Version) {
		if release.Level < 8 {
			return
		}
		archive := filepath.Join(sourceTree(t), "test/compat/testdata", release.Name+"-setup.tar.gz")
		if _, err := os.Stat(archive); err != nil && *update {
			recordSetup(t, release, archive)
		} else if err != nil {
			t.Fatalf("%v; run: make compat TESTFLAGS=-update", err)
		}

		c := newCluster(t, testenv.Binary(t))
		run(t, c.dir, "tar", "--no-same-owner", "-xzf", archive)
		imported, err := filepath.Glob(c.dir + "/*/etc/rowel/*/*.hcl")
		check(t, err)
		if len(imported) == 0 {
			t.Error("the fixture has no imported settings")
		}
		for _, file := range imported {
			c.rowel("config", "check", file)
		}
		for machine, want := range setUpMachines() {
			got := readMachineSettings(t, filepath.Join(c.dir, machine, "etc/rowel/config.hcl"))
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("%s (-want +got):\n%s", machine, diff)
			}
		}
		if release.Level >= 9 {
			c.followsStored(controllerSettings, "controller", `jobs\.retention +shared:\d+ +"17m"`)
			c.followsStored(agentSettings, "agent", `hooks\.epilog +shared:\d+ +"/bin/true"`)
			c.followsStored(agentSettings, "agent", `hooks\.prolog +shared:\d+ +"/bin/true"`) // from the block "imported"
		}
	})
}

func recordSetup(t *testing.T, release testenv.Version, archive string) {
	script, files := setUpByRelease, []string{"ctl-1/etc/rowel", "ctl-2/etc/rowel", "n1/etc/rowel"}
	if release.Level >= 9 {
		script, files = script+shareSettings, append(files, controllerSettings, agentSettings)
	}
	run(t, onMachines(t, release, script), append([]string{"tar", "--exclude=tls", "-czf", archive}, files...)...)
}

const followerConfig = `
name            = "n1"
shared_settings = true
data_dir        = %[1]q
agent { spool_dir = %[1]q }
`

// followsStored requires that a daemon would start with a setting from its stored copy of the shared settings.
func (c *cluster) followsStored(file, role, setting string) {
	c.t.Helper()
	text := fmt.Sprintf(followerConfig, filepath.Join(c.dir, filepath.Dir(file))) + fixtureTLS
	shown := c.rowel("config", "show", "--role", role, "--config", writeFile(c.t, c.dir, "follower.hcl", text))
	if !regexp.MustCompile(setting).MatchString(shown) {
		c.t.Errorf("%s does not give %s:\n%s", file, setting, shown)
	}
}

// setUpMachines returns what setUpByRelease gives each machine.
func setUpMachines() map[string]machineSettings {
	first := machineSettings{
		Cluster: "prod", JoinDir: "/etc/rowel/join", Cert: "/etc/rowel/tls/own.pem", CAKey: "/etc/rowel/tls/ca.key",
		Metrics: ":6822", Peers: []string{"ctl-1:6821", "ctl-2:6821"}, Controllers: []string{"ctl-1:6817"},
		JoinOnly: true, Discover: true,
	}
	second := first
	second.Peers = []string{"ctl-1:6821"}
	node := machineSettings{
		Cluster: "prod", Cert: first.Cert, Metrics: "127.0.0.1:6822",
		Controllers: []string{"ctl-1:6817", "ctl-2:6817"}, Discover: true,
	}
	return map[string]machineSettings{"ctl-1": first, "ctl-2": second, "n1": node}
}

func readMachineSettings(t *testing.T, path string) machineSettings {
	text, err := os.ReadFile(path)
	check(t, err)
	c, err := config.Parse(path, text)
	check(t, err)
	return machineSettings{
		Cluster: c.Cluster, JoinDir: c.JoinDir, Cert: c.TLS.Cert, CAKey: c.TLS.CAKey, Metrics: c.Metrics.Listen,
		Peers: c.Raft.Peers, Controllers: c.Agent.Controllers, JoinOnly: c.Raft.JoinOnly, Discover: c.Agent.Discover,
	}
}
