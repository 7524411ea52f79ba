package e2e

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// TestStateIsRestoredOnARunningCluster saves the state of three controllers, changes it
// and restores it while one follower is dead and another one is killed on the way: every
// controller ends with the saved queue, what still runs goes on, and nothing runs twice.
func TestStateIsRestoredOnARunningCluster(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, "")
	c.addAgent("n1", 4)
	marks := t.TempDir()
	mark := func(name string) string { return "echo ran >> " + filepath.Join(marks, name) + "\n" }
	until := filepath.Join(marks, "go")
	waits := "until [ -e " + until + " ]; do sleep 0.05; done"
	c.applySpec(queueInfeasible)
	huge := func(name string) core.Submission {
		job := c.script(name, mark(name))
		job.Spec.CPUsPerTask = 64 // more than the node has: it stays queued
		return job
	}
	goesOn := c.submit(c.script("goes-on", mark("goes-on")+waits))[0]
	ends := c.submit(c.script("ends", mark("ends")))[0]
	c.finish(ends, hangTimeout)
	queued := c.submit(huge("queued"), huge("cancelled"))
	c.awaitMark(marks, "goes-on")

	file := filepath.Join(c.dir, "state.snap")
	if _, stderr, code := cli(t, c, "", "snapshot", "save", file); code != 0 {
		t.Fatalf("save: exit code %d: %s", code, stderr)
	}
	c.cancel(queued[1])
	since := c.submit(c.script("since", mark("since")+waits))[0]
	c.awaitMark(marks, "since")
	before := c.states(c.client)

	c.mustRefuseDamaged(file)
	if after := c.states(c.client); !slices.Equal(after, before) {
		t.Errorf("a refused restore changed the jobs from %v to %v", before, after)
	}
	leader := c.indexOf(c.leader())
	first, second := c.replicas[(leader+1)%3], c.replicas[(leader+2)%3]
	killed := make(chan struct{})
	go func() {
		defer close(killed)
		first.kill() // at some moment of the restore, whichever it hits; the request must not pass through it
	}()
	if _, stderr, code := cli(t, c, "", "snapshot", "restore", "--address", c.replicas[leader].api, file); code != 0 {
		t.Fatalf("restore: exit code %d: %s", code, stderr)
	}
	<-killed
	second.kill()
	first.start()
	second.start()

	want := []string{"goes-on RUNNING", "ends COMPLETED", "queued PENDING", "cancelled PENDING"}
	for _, r := range c.replicas {
		eventually(t, hangTimeout, r.name+" is ready", r.ready)
		client, err := api.New([]string{r.api}, api.WithRetryTimeout(10*time.Second))
		if err != nil {
			t.Fatal(err)
		}
		if got := c.states(client); !slices.Equal(got, want) {
			t.Errorf("%s has the jobs %v, want %v", r.name, got, want)
		}
		client.Close()
	}
	next := c.submit(huge("next"))[0]
	if next <= since {
		t.Errorf("the next job is %d, and %d was given out before", next, since)
	}
	if err := os.WriteFile(until, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	if job := c.finish(goesOn, hangTimeout); job.State != core.JobCompleted || job.Attempt != 1 {
		t.Errorf("the job that went on is %s, attempt %d", job.State, job.Attempt)
	}
	again := c.submit(c.script("again", mark("again")))[0]
	c.finish(again, hangTimeout)
	for _, name := range []string{"goes-on", "ends", "since", "again"} {
		if ran := c.awaitMark(marks, name); ran != 1 {
			t.Errorf("%s ran %d times", name, ran)
		}
	}
}

// awaitMark waits until a job has left its mark, and returns how many there are.
func (c *cluster) awaitMark(marks, name string) int {
	c.t.Helper()
	var text []byte
	eventually(c.t, hangTimeout, name+" runs", func() bool {
		var err error
		text, err = os.ReadFile(filepath.Join(marks, name))
		return err == nil
	})
	return strings.Count(string(text), "ran")
}

// states lists the jobs by number: "name STATE".
func (c *cluster) states(client *api.Client) []string {
	c.t.Helper()
	jobs, err := client.Jobs(c.t.Context(), api.JobFilter{All: true})
	if err != nil {
		c.t.Fatal(err)
	}
	slices.SortFunc(jobs, func(a, b *core.Job) int { return int(a.ID) - int(b.ID) })
	var list []string
	for _, job := range jobs {
		list = append(list, job.Spec.Name+" "+job.State.String())
	}
	return list
}

// mustRefuseDamaged restores a snapshot with one bit changed, past the command line's
// own look at it.
func (c *cluster) mustRefuseDamaged(file string) {
	c.t.Helper()
	damaged, err := os.ReadFile(file)
	if err != nil {
		c.t.Fatal(err)
	}
	damaged[len(damaged)-40] ^= 1
	if _, err := c.client.RestoreSnapshot(c.t.Context(), damaged, api.RestoreOptions{}, nil); core.KindOf(err) != core.Invalid {
		c.t.Errorf("a damaged snapshot is refused with %v", err)
	}
	path := writeFile(c.t, c.dir, "damaged.snap", string(damaged), 0o600)
	if _, stderr, code := cli(c.t, c, "", "snapshot", "restore", path); code != core.ExitBadInput || !strings.Contains(stderr, "nothing was changed") {
		c.t.Errorf("rowel snapshot restore of a damaged file: exit code %d: %s", code, stderr)
	}
}

// TestSavedStateOutlivesAllControllers restores a saved state into a new cluster, after
// the only controller and its disk are gone, while an agent still runs a job.
func TestSavedStateOutlivesAllControllers(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	agent := c.addAgent("n1", 4)
	marks := t.TempDir()
	until := filepath.Join(marks, "go")
	mark := func(name string) string { return "echo ran >> " + filepath.Join(marks, name) + "\n" }
	runs := c.submit(c.script("runs", mark("runs")+"until [ -e "+until+" ]; do sleep 0.05; done"))[0]
	c.awaitMark(marks, "runs")
	once := c.script("lost", mark("lost")+"sleep 0.2")
	once.Spec.NoRequeue = true
	lost := c.submit(once)[0]
	file := filepath.Join(c.dir, "state.snap")
	if _, stderr, code := cli(t, c, "", "snapshot", "save", file); code != 0 {
		t.Fatalf("save: exit code %d: %s", code, stderr)
	}
	c.finish(lost, hangTimeout) // which the saved state may have as running or waiting

	agent.stop() // its jobs run on: a cluster that does not know them would have them ended
	only := c.replicas[0]
	only.kill()
	if err := os.RemoveAll(only.data); err != nil {
		t.Fatal(err)
	}
	lendMachineCode(t, only.data)
	only.start()
	eventually(t, hangTimeout, "the new cluster is ready", only.ready)
	if _, stderr, code := cli(t, c, "", "snapshot", "restore", file); code != core.ExitFailure || !strings.Contains(stderr, "belongs to another cluster") {
		t.Errorf("restore without --foreign: exit code %d: %s", code, stderr)
	}
	if _, stderr, code := cli(t, c, "", "snapshot", "restore", file, "--foreign", "--next-job", "100"); code != 0 {
		t.Fatalf("restore: exit code %d: %s", code, stderr)
	}
	agent.start()
	if err := os.WriteFile(until, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	if job := c.finish(runs, hangTimeout); job.State != core.JobCompleted || job.Attempt != 1 {
		t.Errorf("the job that still ran is %s (%s), attempt %d", job.State, job.Message, job.Attempt)
	}
	if job := c.finish(lost, hangTimeout); job.State == core.JobNodeFail && c.awaitMark(marks, "lost") != 1 {
		t.Errorf("the job that ran when the state was saved ran again")
	}
	next := c.submit(c.script("next", mark("next")))[0]
	if job := c.finish(next, hangTimeout); next != 100 || job.State != core.JobCompleted {
		t.Errorf("the next job is %d, %s", next, job.State)
	}
	if ran := c.awaitMark(marks, "runs"); ran != 1 {
		t.Errorf("the job that still ran ran %d times", ran)
	}
}
