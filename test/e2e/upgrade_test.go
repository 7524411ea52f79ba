//go:build compat

package e2e

import (
	"crypto/rand"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/test/testenv"
)

// releasedMode is one of the two modes of the last release.
type releasedMode struct {
	name    string
	config  string // further blocks of the controllers' configuration, which stay there after the upgrade
	overlap string // the option with which two steps share their CPUs
	keeps   bool   // the upgrade writes nonStrictValues
}

// nonStrictValues are the effective values of a non-strict cluster that differ from today's defaults.
var nonStrictValues = []string{"requeue = false", "deny_on_limit = true", "refuse_infeasible = false", "prorate_shards = true"}

func inEachReleasedMode(t *testing.T, test func(*testing.T, releasedMode)) {
	for _, mode := range []releasedMode{
		{name: "non-strict", keeps: true},
		{name: "strict", config: "bootstrap { strict = true }\n", overlap: "--overlap"},
	} {
		t.Run(mode.name, func(t *testing.T) {
			t.Parallel()
			test(t, mode)
		})
	}
}

// startUpgraded starts a stopped daemon of a release with the binary under test.
func (p *process) startUpgraded() {
	p.t.Helper()
	p.binary = rowel
	p.start()
}

// releasedCommand returns a command of the cluster's release.
func (c *cluster) releasedCommand(args ...string) *exec.Cmd {
	command := exec.CommandContext(c.t.Context(), c.binary, args...)
	command.Dir = c.dir
	command.Env = []string{"PATH=/usr/bin:/bin", "HOME=" + c.dir, "ROWEL_ADDR=" + strings.Join(c.addresses(), ",")}
	return command
}

// runReleased returns the output of a releasedCommand that must succeed.
func (c *cluster) runReleased(args ...string) string {
	c.t.Helper()
	command := c.releasedCommand(args...)
	var problems strings.Builder
	command.Stderr = &problems
	out, err := command.Output()
	if err != nil {
		c.t.Fatalf("%s: %v\n%s", command, err, &problems)
	}
	return string(out)
}

// TestRollingUpgradeKeepsJobs does what docs/upgrading.md says, starting from the last release: the controllers one
// after the other, the leader last, then the agents. A script, two overlapping steps and an srun run on.
func TestRollingUpgradeKeepsJobs(t *testing.T) {
	t.Parallel()
	inEachReleasedMode(t, testRollingUpgrade)
}

const specWithRetiredKeys = `partition "main" {
  default = true
  jobs { prefer_most_nodes = false }
}
slurm { kill_after_term = false }
`

func testRollingUpgrade(t *testing.T, mode releasedMode) {
	c := &cluster{t: t, dir: t.TempDir(), binary: testenv.LastRelease().Binary(t)}
	c.form(3, "", mode.config)
	agents := []*process{c.addAgent("n1", 4), c.addAgent("n2", 4)}
	c.runReleased("apply", "--yes", writeFile(t, c.dir, "spec.hcl", specWithRetiredKeys, 0o644))
	released := c.runReleased("export")
	c.rowel("apply", "--yes", writeFile(t, c.dir, "export.hcl", c.rowel("export"), 0o644))
	if diff := cmp.Diff(released, c.runReleased("export")); diff != "" {
		t.Errorf("today's apply of its own export has changed the specification:\n%s", diff)
	}

	// Six processes run until the file "go" exists.
	const tasks = 6
	writeFile(t, c.dir, "task", "echo up >>up; "+untilFile("go")+"echo done >>done", 0o644)
	const twoSteps = `%[1]s run %[2]s sh task & first=$!
%[1]s run %[2]s sh task && wait $first && %[1]s run true && exit 3`
	withSteps := c.script("steps", fmt.Sprintf(twoSteps, c.binary, mode.overlap))
	withSteps.Spec.Nodes, withSteps.Spec.Tasks, withSteps.Spec.Output = 2, 2, "steps.out"
	long := c.submit(withSteps, c.script("script", "sh task; exit 3"))
	srun := c.releasedCommand("srun", "sh", "task")
	var problems strings.Builder
	srun.Stderr = &problems
	if err := srun.Start(); err != nil {
		t.Fatal(err)
	}
	c.awaitFile("up", "up", tasks)

	c.upgradeControllers()
	for _, agent := range agents {
		if mode.keeps {
			c.wantStepWithoutDirectoryFails()
			c.wantCancelledSrunFails()
		}
		c.upgrade(agent)
		c.wantShortJobCompletes()
	}
	if mode.keeps {
		c.wantCancelledSrunFails()
	}
	c.checkUpgradedSpec(mode)

	c.touch("go")
	for _, id := range long {
		if job := c.finish(id, hangTimeout); job.ExitCode != 3 || job.Attempt != 1 {
			t.Errorf("job %s ended %s with %d at attempt %d, want 3 at the first\n%s",
				job.Spec.Name, job.State, job.ExitCode, job.Attempt, c.contents("steps.out"))
		}
	}
	if err := srun.Wait(); err != nil {
		t.Errorf("srun: %v\n%s", err, &problems)
	}
	started, finished := strings.Count(c.contents("up"), "\n"), strings.Count(c.contents("done"), "\n")
	if started != tasks || finished != tasks {
		t.Errorf("%d tasks started and %d finished, want %d", started, finished, tasks)
	}
}

// upgradeControllers upgrades the followers and then the leader, and waits until the feature level has risen.
func (c *cluster) upgradeControllers() {
	last := c.leader()
	c.wantShortJobCompletes()
	for _, r := range append(slices.DeleteFunc(slices.Clone(c.replicas), func(r *replica) bool { return r == last }), last) {
		c.upgrade(r.process)
		eventually(c.t, hangTimeout, r.name+" is ready", r.ready)
		c.wantShortJobCompletes()
	}
	eventually(c.t, hangTimeout, "the cluster uses what is new", func() bool {
		return slices.ContainsFunc(c.replicas, func(r *replica) bool { return strings.Contains(r.log.String(), "feature level raised") })
	})
}

func (c *cluster) upgrade(p *process) {
	c.t.Helper()
	if code := p.stop(); code != 0 {
		c.t.Errorf("the old version ends with %d", code)
	}
	p.startUpgraded()
}

func (c *cluster) wantShortJobCompletes() {
	c.t.Helper()
	if job := c.finish(c.submit(c.script("short", ""))[0], hangTimeout); job.State != core.JobCompleted {
		c.t.Errorf("a job ended %s (%s)", job.State, job.Message)
	}
}

// wantStepWithoutDirectoryFails tries each node. A strict agent of the last release runs such a step in /tmp.
func (c *cluster) wantStepWithoutDirectoryFails() {
	c.t.Helper()
	job := c.script("homeless", c.binary+" run --chdir /nonexistent sh -c 'echo ran >>"+c.dir+"/homeless.txt'")
	job.Spec.Nodes, job.Spec.Tasks = 2, 2
	if ended := c.finish(c.submit(job)[0], hangTimeout); ended.State != core.JobFailed || c.contents("homeless.txt") != "" {
		c.t.Errorf("a step without its directory has run, and its job ended %s", ended.State)
	}
}

// wantCancelledSrunFails runs the srun of the last release, which exits 0 in its strict mode.
func (c *cluster) wantCancelledSrunFails() {
	c.t.Helper()
	for _, tasks := range []int{1, 2} {
		name := rand.Text()
		srun := c.releasedCommand("srun", "-J", name, fmt.Sprint("-n", tasks), "sh", "-c", "trap 'exit 0' TERM; echo up >>"+name+"; sleep 600 & wait")
		if err := srun.Start(); err != nil {
			c.t.Fatal(err)
		}
		c.awaitFile(name, "up", tasks)
		c.rowel("scancel", "--name", name)
		if srun.Wait() == nil {
			c.t.Errorf("the srun of %d cancelled tasks exits 0", tasks)
		}
	}
}

// checkUpgradedSpec requires the effective values of the mode, and no retired key.
func (c *cluster) checkUpgradedSpec(mode releasedMode) {
	export := c.rowel("export")
	words := strings.Join(strings.Fields(export), " ")
	for _, value := range nonStrictValues {
		if strings.Contains(words, " "+value+" ") != mode.keeps {
			c.t.Errorf("want %q only after the upgrade of a non-strict cluster:\n%s", value, export)
		}
	}
	if strings.Contains(export, "strict") || len(config.RetiredKeys("export", []byte(export))) > 0 {
		c.t.Errorf("the export has a retired key:\n%s", export)
	}

	stored, _, err := c.client.Spec(c.t.Context())
	if err != nil {
		c.t.Fatal(err)
	}
	if diff := cmp.Diff(stored.WithoutRetiredKeys(), *stored); diff != "" {
		c.t.Errorf("the stored specification has retired keys (+):\n%s", diff)
	}
}
