package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestThousandTrueJobsComplete(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	c.addAgent("n1", 8)
	c.addAgent("n2", 8)

	var jobs []core.Submission
	for i := range 1000 {
		job := c.script(fmt.Sprintf("true-%d", i), "")
		job.Payload = core.Payload{Argv: []string{"/bin/true"}}
		jobs = append(jobs, job)
	}
	ids := c.submit(jobs...)
	expected := make(map[core.JobID]expectation)
	for _, id := range ids {
		expected[id] = expectation{state: core.JobCompleted}
	}
	c.checkEnds(expected, 3*time.Minute)
	c.checkNeverOversubscribed()
}

// TestMixedJobsReachTheRightEnds sends 200 scripts that succeed, fail, are killed, run
// into their time limit, or are cancelled while queued or running.
func TestMixedJobsReachTheRightEnds(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	c.addAgent("n1", 4)
	c.addAgent("n2", 4)
	c.applySpec(queueInfeasible)
	marks := filepath.Join(c.dir, "marks")
	if err := os.Mkdir(marks, 0o755); err != nil {
		t.Fatal(err)
	}
	mark := "echo ran >> " + marks + "/$SLURM_JOB_NAME\n"
	runsOf := func(name string) int {
		text, err := os.ReadFile(filepath.Join(marks, name))
		if err != nil && !os.IsNotExist(err) {
			t.Fatal(err)
		}
		return strings.Count(string(text), "ran")
	}

	expected := make(map[core.JobID]expectation)
	names := make(map[core.JobID]string)
	var cancelRunning, cancelQueued []core.JobID
	for i := range 200 {
		name := fmt.Sprintf("job-%d", i)
		var job core.Submission
		var want expectation
		switch i % 10 {
		case 0, 1, 2, 3:
			job, want = c.script(name, mark+"sleep 0.05"), expectation{core.JobCompleted, 0, 1}
		case 4, 5:
			code := int32(i%7 + 1)
			job, want = c.script(name, mark+fmt.Sprintf("exit %d", code)), expectation{core.JobFailed, code, 1}
		case 6:
			job, want = c.script(name, mark+"kill -KILL $$"), expectation{core.JobFailed, 0, 1}
		case 7:
			job, want = c.script(name, mark+"trap '' TERM; sleep 60 & wait; sleep 60"), expectation{core.JobTimeout, 0, 1}
			job.Spec.TimeLimit = time.Second
		case 8:
			job, want = c.script(name, mark+"sleep 60"), expectation{core.JobCancelled, 0, 1}
		case 9:
			job, want = c.script(name, mark), expectation{core.JobCancelled, 0, 0}
			job.Spec.CPUsPerTask = 64 // more than any node has: it stays queued
		}
		id := c.submit(job)[0]
		expected[id], names[id] = want, name
		switch i % 10 {
		case 8:
			cancelRunning = append(cancelRunning, id)
		case 9:
			cancelQueued = append(cancelQueued, id)
		}
	}
	c.cancel(cancelQueued...)
	for _, id := range cancelRunning {
		// The file exists before the mark is in it.
		eventually(t, hangTimeout, fmt.Sprintf("job %d runs its script", id), func() bool { return runsOf(names[id]) > 0 })
		c.cancel(id)
	}
	c.checkEnds(expected, 3*time.Minute)
	for id, want := range expected {
		ran := runsOf(names[id])
		timedOutFirst := want.state == core.JobTimeout && ran == 0 // a stalled shell may need longer than the limit
		if ran != want.ran && !timedOutFirst {
			t.Errorf("job %d ran %d times, want %d", id, ran, want.ran)
		}
	}
	c.checkNeverOversubscribed()
}
