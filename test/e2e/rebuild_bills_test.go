package e2e

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
)

// finishedRun is what sacct shows of a job that has ended.
type finishedRun struct {
	state   string
	seconds int
}

func (c *cluster) finishedRuns() map[string]finishedRun {
	runs := map[string]finishedRun{}
	for line := range strings.Lines(c.rowel("sacct", "-XDnP", "--format=JobID,State,ElapsedRaw")) {
		fields := strings.Split(strings.TrimSpace(line), "|")
		state, _, _ := strings.Cut(fields[1], " ")
		seconds, _ := strconv.Atoi(fields[2])
		if state != "RUNNING" && state != "SUSPENDED" {
			runs[fields[0]] = finishedRun{state: runs[fields[0]].state + state, seconds: seconds}
		}
	}
	return runs
}

func TestRebuildWithoutAnArchiveBillsWhatHasRun(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const (
		pause     = 5 * time.Second
		tolerance = 3 // seconds; the node measures a run, and the lost leader has seen its launch and its report
	)
	c := newCluster(t, 1, "")
	first, backup := c.addAgent("n1", 16), filepath.Join(c.dir, "nightly.backup")
	c.addAgent("n2", 16)
	submitHet := func(name string, options ...string) string {
		return c.submitNoted(name, "true", append(options, "--no-requeue", "-wn1", ":", "--mem=10", "-wn2")...)
	}
	ids := map[string]string{
		"het": submitHet("het"), "held": submitHet("held", "-H"), "coupled": submitHet("coupled"),
		"shortened": c.submitNoted("shortened", "true", "-wn2", ":", "--mem=10", "-wn1"),
	}
	for _, name := range []string{"frozen", "thawed", "paused", "resumed", "cancelled"} {
		ids[name] = c.submitNoted(name, "true", "-wn2")
		c.awaitFile(name, "ran", 1)
	}
	for _, name := range []string{"het", "coupled", "shortened"} {
		c.awaitFile(name, "ran", 1)
	}
	c.rowel("scontrol", "suspend", ids["thawed"]+","+ids["resumed"]+","+ids["coupled"])
	c.rowel("backup", "save", backup)

	c.rowel("scontrol", "suspend", ids["frozen"]+","+ids["paused"])
	c.rowel("scontrol", "resume", ids["thawed"]+","+ids["resumed"]+","+ids["coupled"])
	c.rowel("scontrol", "release", ids["held"])
	ids["later"] = submitHet("later")
	c.awaitFile("held", "ran", 1)
	c.awaitFile("later", "ran", 1)
	c.rowel("scancel", ids["shortened"]+"+1", ids["later"]+"+1")
	time.Sleep(pause)
	c.rowel("scontrol", "resume", ids["paused"])
	c.rowel("scancel", ids["cancelled"])
	for _, name := range []string{"het", "held", "later", "shortened", "paused", "resumed"} {
		writeFile(t, c.dir, name+".go", "", 0o644)
	}
	othersHaveEnded := func() bool { return strings.Count(c.rowel("squeue", "-h"), "\n") == 4 }
	eventually(t, hangTimeout, "frozen, thawed and both parts of coupled are left", othersHaveEnded)
	want := c.finishedRuns()

	controller := c.replicas[0]
	controller.kill()
	first.kill() // so n2 returns first
	removeAll(t, controller.data)
	lendMachineCode(t, controller.data)
	controller.start()
	eventually(t, hangTimeout, "the new controller is ready", controller.ready)
	c.rowel("backup", "restore", "--foreign", "--skip-jobs=100", backup)
	c.awaitOutput("RUNNING", "squeue", "-h", "-j", ids["thawed"], "--format=%T")
	if states := c.rowel("squeue", "-h", "-j", ids["coupled"], "--format=%T"); states != "RUNNING\nRUNNING\n" {
		t.Errorf("the components that were resumed are %q", states)
	}
	first.start()
	eventually(t, hangTimeout, "the same jobs are left", othersHaveEnded)
	got := c.finishedRuns()
	for id, run := range want {
		if difference := got[id].seconds - run.seconds; got[id].state != run.state || max(difference, -difference) > tolerance {
			t.Errorf("job %s was %v, and is %v", id, run, got[id])
		}
	}

	for _, name := range []string{"frozen", "thawed", "coupled"} {
		writeFile(t, c.dir, name+".go", "", 0o644)
		c.awaitOutput("COMPLETED", "sacct", "-Xn", "-j", ids[name], "--format=State")
	}
	got = c.finishedRuns()
	if frozen, thawed := got[ids["frozen"]], got[ids["thawed"]]; thawed.seconds-frozen.seconds < tolerance {
		t.Errorf("the job that was suspended until the rebuild has run for %d s, and the other for %d s", frozen.seconds, thawed.seconds)
	}
}

func TestRebuildTakesTheEndsOfANodeThatWasMarkedDown(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const tolerance = 3 // seconds
	c := newCluster(t, 1, "health { down_after = \"6s\" }\n")
	late, backup := c.addAgent("n1", 16), filepath.Join(c.dir, "nightly.backup")
	c.addAgent("n2", 16)
	finished := c.submitNoted("finished", "true", "--requeue", "-wn1", ":", "--requeue", "--mem=10", "-wn2")
	shortened := c.submitNoted("shortened", "true", "--requeue", "-wn2", ":", "--requeue", "--mem=10", "-wn1")
	cancelled := c.submitNoted("cancelled", "true", "--requeue", "-wn1")
	names := []string{"finished", "shortened", "cancelled"}
	for _, name := range names {
		c.awaitFile(name, "ran", 1)
	}
	time.Sleep(tolerance * time.Second)
	c.rowel("backup", "save", backup)

	time.Sleep(2 * tolerance * time.Second)
	c.rowel("scancel", shortened+"+1", cancelled)
	writeFile(t, c.dir, "finished.go", "", 0o644)
	eventually(t, hangTimeout, "one leader is left", func() bool { return strings.Count(c.rowel("squeue", "-h"), "\n") == 1 })
	want := c.finishedRuns()

	controller := c.replicas[0]
	controller.kill()
	late.kill()
	removeAll(t, controller.data)
	lendMachineCode(t, controller.data)
	controller.start()
	eventually(t, hangTimeout, "the new controller is ready", controller.ready)
	c.rowel("backup", "restore", "--foreign", "--skip-jobs=100", backup)
	eventually(t, hangTimeout, "all are requeued", func() bool { return c.rowel("squeue", "-h", "--format=%t") == strings.Repeat("PD\n", 5) })
	late.start()
	eventually(t, hangTimeout, "the queue is empty", func() bool { return c.rowel("squeue", "-h") == "" })

	got := c.finishedRuns()
	for _, id := range []string{finished + "+0", finished + "+1"} {
		if difference := got[id].seconds - want[id].seconds; got[id].state != "COMPLETED" || max(difference, -difference) > tolerance {
			t.Errorf("job %s was %v, and is %v", id, want[id], got[id])
		}
	}
	for _, name := range names {
		if starts := c.contents(name); starts != "ran\n" {
			t.Errorf("the log of %s is %q", name, starts)
		}
	}
}

// The boot ID stays, as when a node's container restarts, so only the agent can report the loss.
func TestRebuildEndsAJobWhoseSecondNodeHasLostItsTasks(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const outage = 5 * time.Second
	c := newCluster(t, 1, "")
	c.addAgent("n1", 2)
	second, backup := c.addAgent("n2", 2), filepath.Join(c.dir, "nightly.backup")
	id := c.sbatch("test -e rebuilt || "+rowel+" srun sh -c 'echo ran >>tasks; exec sleep 600'", "-N2", "--requeue")
	c.awaitFile("tasks", "ran", 2)
	c.rowel("backup", "save", backup)

	controller := c.replicas[0]
	controller.kill()
	lostAt := time.Now()
	killNode(t, second, filepath.Join(c.dir, "n2"))
	time.Sleep(outage)
	writeFile(t, c.dir, "rebuilt", "", 0o644)
	removeAll(t, controller.data)
	lendMachineCode(t, controller.data)
	controller.start()
	second.start()
	eventually(t, hangTimeout, "the new controller is ready", controller.ready)
	c.rowel("backup", "restore", "--foreign", "--skip-jobs=100", backup)

	c.finish(id, hangTimeout)
	c.awaitOutput("COMPLETED", "sacct", "-XDnP", "--format=State")
	attempts := strings.Fields(c.rowel("sacct", "-XDnP", "--format=State,FailedNode,End"))
	end, err := time.ParseInLocation("2006-01-02T15:04:05", strings.TrimPrefix(attempts[0], "NODE_FAIL|n2|"), time.Local)
	if err != nil || end.After(lostAt) {
		t.Errorf("want a NODE_FAIL on n2 before the loss at %v, got %q", lostAt, attempts)
	}
}

func TestSecondNodeRecordsALaterAttemptUntilTheFirstHasItsResult(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newCluster(t, 1, "")
	first := c.addAgent("n1", 2)
	c.addAgent("n2", 2)
	const script = " srun sh -c 'echo ran >>tasks; until test -e lost; do sleep 0.05; done'; echo over >>over"
	saved := c.sbatch(rowel+script, "-N2", "--mem=10", "--requeue", "--hold")
	backup := filepath.Join(c.dir, "nightly.backup")
	c.rowel("backup", "save", backup)
	c.rowel("scontrol", "release", saved.String())
	later := c.sbatch(rowel+script, "-N2", "--mem=10")
	c.awaitFile("tasks", "ran", 4)

	controller := c.replicas[0]
	controller.kill()
	writeFile(t, c.dir, "lost", "", 0o644)
	c.awaitFile("over", "over", 2)
	first.kill()
	removeAll(t, controller.data)
	lendMachineCode(t, controller.data)
	controller.start()
	eventually(t, hangTimeout, "the new controller is ready", controller.ready)
	c.rowel("backup", "restore", "--foreign", "--skip-jobs=100", backup)
	c.awaitOutput(later.String()+"|NODE_FAIL", "sacct", "-XDnP", "--format=JobID,State")

	first.start()
	eventually(t, hangTimeout, "each job has only its result", func() bool {
		return strings.Join(strings.Fields(c.rowel("sacct", "-XDnP", "--format=State")), " ") == "COMPLETED COMPLETED"
	})
}

func TestJobWithoutAStepDoesNotStartTwiceAfterItsFirstNodeIsLost(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newCluster(t, 1, "")
	first := c.addAgent("n1", 2)
	c.addAgent("n2", 2)
	id := c.sbatch("echo ran >>starts; exec sleep 600", "-N2", "--no-requeue", "--hold")
	backup := filepath.Join(c.dir, "nightly.backup")
	c.rowel("backup", "save", backup)
	c.rowel("scontrol", "release", id.String())
	c.awaitFile("starts", "ran", 1)
	eventually(t, hangTimeout, "the second node knows of the job", func() bool {
		kept, _ := os.ReadFile(filepath.Join(c.dir, "n2", "spool", "results"))
		return len(kept) > 0
	})

	controller := c.replicas[0]
	controller.kill()
	killNode(t, first, filepath.Join(c.dir, "n1"))
	removeAll(t, controller.data)
	lendMachineCode(t, controller.data)
	controller.start()
	eventually(t, hangTimeout, "the new controller is ready", controller.ready)
	c.rowel("backup", "restore", "--foreign", "--skip-jobs=100", backup)
	if job := c.finish(id, hangTimeout); job.State != core.JobNodeFail {
		t.Errorf("the job is %s", job.State)
	}
}

func TestRebuildEndsAllComponentsOfALaterAttemptAlike(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newCluster(t, 1, "")
	backup := filepath.Join(c.dir, "nightly.backup")
	c.addAgent("n1", 16)
	c.addAgent("n2", 16)
	submitHet := func(name string, options ...string) string {
		return c.submitNoted(name, "true", append(options, "--no-requeue", "-wn1", ":", "--mem=10", "-wn2")...)
	}
	once := submitHet("once", "-H")
	c.rowel("backup", "save", backup)
	c.rowel("scontrol", "release", once)
	finished, killed := submitHet("finished"), submitHet("killed")
	for _, name := range []string{"once", "finished", "killed"} {
		c.awaitFile(name, "ran", 1)
	}

	controller := c.replicas[0]
	controller.kill()
	writeFile(t, c.dir, "finished.go", "", 0o644)
	removeAll(t, controller.data)
	lendMachineCode(t, controller.data)
	controller.start()
	eventually(t, hangTimeout, "the new controller is ready", controller.ready)
	list := c.rowel("backup", "restore", "--foreign", "--skip-jobs=100", backup)
	if strings.Contains(list, "(finished)") || strings.Contains(list, "requeued") || strings.Count(list, "must be submitted again") != 4 {
		t.Errorf("the restore prints:\n%s", list)
	}
	for id, state := range map[string]string{once: "NODE_FAIL", finished: "COMPLETED", killed: "NODE_FAIL"} {
		if got := c.rowel("sacct", "-XDnP", "-j", id, "--format=State"); got != state+"\n"+state+"\n" {
			t.Errorf("the components of job %s are %q, want %s", id, got, state)
		}
	}
}

func TestRebuildRerunsJobsThatHaveFailedWithALostNode(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const staysOff, losesTasks, losesSpool = "it stays off", "it returns without its tasks", "it returns without its spool"
	for _, name := range []string{staysOff, losesTasks, losesSpool} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 1, "health { down_after = \"18s\" }\n")
			c.addAgent("n1", 8)
			second, backup := c.addAgent("n2", 8), filepath.Join(c.dir, "nightly.backup")
			c.addAgent("n3", 8)
			submit := func(nodes string, options ...string) core.JobID {
				script := rowel + " srun sh -c 'echo ran >>tasks; exec sleep 600' &\n" +
					"until test -e lost; do sleep 0.05; done; kill -9 $!; echo over >>over; exit 3"
				return c.sbatch(script, append(options, "-N2", "--mem=10", "--requeue", "-w"+nodes)...)
			}
			saved, later, own := submit("n1,n2"), submit("n1,n2", "--hold"), submit("n1,n3", "--hold")
			c.awaitFile("tasks", "ran", 2)
			c.rowel("backup", "save", backup)
			c.rowel("scontrol", "release", later.String()+","+own.String())
			c.awaitFile("tasks", "ran", 6)

			controller := c.replicas[0]
			controller.kill()
			killNode(t, second, filepath.Join(c.dir, "n2"))
			writeFile(t, c.dir, "lost", "", 0o644)
			c.awaitFile("over", "over", 3)
			removeAll(t, controller.data)
			removeAll(t, filepath.Join(c.dir, "lost"))
			lendMachineCode(t, controller.data)
			controller.start()
			eventually(t, hangTimeout, "the new controller is ready", controller.ready)
			switch name {
			case losesTasks:
				second.start()
			case losesSpool:
				removeAll(t, filepath.Join(c.dir, "n2"))
				second.start()
				c.awaitOutput("n2", "sinfo", "-hN", "--format=%N")
			}
			c.rowel("backup", "restore", "--foreign", "--skip-jobs=100", backup)

			for id, want := range map[core.JobID]string{saved: "NODE_FAIL|n2", later: "NODE_FAIL|n2", own: "FAILED|"} {
				c.awaitOutput(want, "sacct", "-XDnP", "-j", id.String(), "--format=State,FailedNode")
			}
			queued := strings.Fields(c.rowel("squeue", "-h", "--sort=i", "--format=%i"))
			if want := []string{saved.String(), later.String()}; !slices.Equal(queued, want) {
				t.Errorf("the queue has %v, want %v", queued, want)
			}
		})
	}
}
