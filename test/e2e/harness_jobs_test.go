package e2e

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/history/postgres/postgrestest"
)

// script returns a submission of a shell script that one CPU is enough for.
func (c *cluster) script(name, body string) core.Submission {
	return core.Submission{
		Spec: core.JobSpec{
			Name: name, User: "tester", UID: uint32(os.Getuid()), GID: uint32(os.Getgid()),
			Partition: core.DefaultPartition, Nodes: 1, Tasks: 1, CPUsPerTask: 1, WorkDir: c.dir,
			Output: "/dev/null",
		},
		Payload: core.Payload{Script: []byte("#!/bin/sh\n" + body + "\n"), Environment: []string{"PATH=" + os.Getenv("PATH")}},
	}
}

// submit queues jobs in one request and returns their IDs.
func (c *cluster) submit(jobs ...core.Submission) []core.JobID {
	c.t.Helper()
	submitted, err := c.client.Submit(c.t.Context(), api.NewRequestKey(), jobs)
	if err != nil {
		c.t.Fatalf("submit: %v", err)
	}
	return submitted.Jobs
}

// finish waits for a job to be over and returns its record.
func (c *cluster) finish(id core.JobID, limit time.Duration) *core.Job {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), limit)
	defer cancel()
	jobs, err := c.client.Wait(ctx, core.JobRef{ID: id})
	if err != nil {
		c.t.Fatalf("wait for job %d: %v", id, err)
	}
	return jobs[0]
}

func (c *cluster) cancel(ids ...core.JobID) {
	c.t.Helper()
	var refs []core.JobRef
	for _, id := range ids {
		refs = append(refs, core.JobRef{ID: id})
	}
	done, err := c.client.Cancel(c.t.Context(), core.JobSelection{Refs: refs})
	if err != nil {
		c.t.Fatalf("cancel: %v", err)
	}
	for i, err := range done.Errors {
		if err != nil {
			c.t.Fatalf("cancel job %d: %v", ids[i], err)
		}
	}
}

// expire cuts a job's time limit to a minute, the least that an update can set.
func (c *cluster) expire(id core.JobID) {
	c.t.Helper()
	c.rowel("update", id.String(), "--time=1")
}

func (c *cluster) history() []*core.Job {
	c.t.Helper()
	jobs, truncated, err := c.client.History(c.t.Context(), api.HistoryFilter{Limit: 100_000})
	if err != nil || truncated {
		c.t.Fatalf("history: truncated %v, error %v", truncated, err)
	}
	return jobs
}

// outputOf runs a job and returns the lines that it wrote, in order of the alphabet.
func (c *cluster) outputOf(job core.Submission) (ended *core.Job, lines []string) {
	c.t.Helper()
	ended = c.finish(c.submit(job)[0], hangTimeout)
	text, err := os.ReadFile(filepath.Join(c.dir, "out"))
	if err != nil {
		c.t.Fatalf("job ended %s (%s): %v", ended.State, ended.Message, err)
	}
	return ended, sortedLines(string(text))
}

// gang starts a controller and agents, and returns a job over all of them with so many tasks.
func gang(t *testing.T, controllers, nodes, tasks int, script string) (*cluster, core.Submission) {
	t.Helper()
	c := newCluster(t, controllers, "")
	for i := range nodes {
		c.addAgent(fmt.Sprint("n", i+1), 2)
	}
	job := c.script("gang", script)
	job.Spec.Nodes, job.Spec.Tasks, job.Spec.Output = uint32(nodes), uint32(tasks), "out"
	return c, job
}

// startGated starts a job that appends a line to the file NAME, and exits 7 once NAME.go exists.
func (c *cluster) startGated(name string) core.JobID {
	c.t.Helper()
	job := c.script(name, fmt.Sprintf("echo private; echo ran >> %s; while [ -e %[1]s -a ! -e %[1]s.go ]; do sleep 0.05; done; exit 7", name))
	job.Spec.Output = ""
	id := c.submit(job)[0]
	eventually(c.t, hangTimeout, name+" runs", func() bool {
		_, err := os.Stat(filepath.Join(c.dir, name))
		return err == nil
	})
	return id
}

// finishGated lets a job of startGated end, and checks that it ran once and undisturbed.
func (c *cluster) finishGated(name string, id core.JobID) *core.Job {
	c.t.Helper()
	writeFile(c.t, c.dir, name+".go", "", 0o644)
	job := c.finish(id, hangTimeout)
	if runs, _ := os.ReadFile(filepath.Join(c.dir, name)); job.ExitCode != 7 || string(runs) != "ran\n" {
		c.t.Errorf("job ended %s with %d (%s) and wrote %q, want one run and exit code 7", job.State, job.ExitCode, job.Message, runs)
	}
	return job
}

func (c *cluster) wantState(plugin, key, want string) {
	c.t.Helper()
	_, entries, err := c.client.PluginState(c.t.Context(), plugin)
	state := map[string]string{}
	for _, entry := range entries {
		state[entry.Key] = string(entry.Value)
	}
	if err != nil || state[key] != want {
		c.t.Errorf("the state of %s is %q, want %s=%q: %v", plugin, state, key, want, err)
	}
}

// wantAttempts waits for a job's end, and compares STATE|NODES|FAILED-NODE of each of its attempts in the history.
func (c *cluster) wantAttempts(id core.JobID, want ...string) {
	c.t.Helper()
	ended := c.finish(id, hangTimeout)
	var got []string
	eventually(c.t, hangTimeout, "the history has every attempt", func() bool {
		got = strings.Fields(c.rowel("sacct", "-nPXD", "-j", id.String(), "-o", "State,NodeList,FailedNode"))
		return len(got) == int(ended.Attempt) && strings.HasPrefix(got[len(got)-1], ended.State.String())
	})
	if !slices.Equal(got, want) {
		c.t.Fatalf("job %d has the attempts %q, want %q\n%s", id, got, want, c.rowel("audit"))
	}
}

// expectation is how a job of a workload must end.
type expectation struct {
	state    core.JobState
	exitCode int32
	ran      int // times its script has written its mark
}

// checkEnds waits for jobs and compares how they ended with what was expected, and
// their sum with what history has.
func (c *cluster) checkEnds(expected map[core.JobID]expectation, limit time.Duration) {
	c.t.Helper()
	deadline := time.Now().Add(limit)
	for id, want := range expected {
		job := c.finish(id, time.Until(deadline))
		if job.State != want.state || job.ExitCode != want.exitCode {
			c.t.Errorf("job %d ended %s with exit code %d (%s: %s), want %s with %d",
				id, job.State, job.ExitCode, job.Reason, job.Message, want.state, want.exitCode)
		}
		if job.Attempt > 1 {
			c.t.Errorf("job %d was started %d times", id, job.Attempt)
		}
	}
	sums := make(map[core.JobState]int)
	for _, job := range c.history() {
		if _, ours := expected[job.ID]; ours {
			sums[job.State]++
		}
	}
	wanted := make(map[core.JobState]int)
	for _, want := range expected {
		wanted[want.state]++
	}
	for state, n := range wanted {
		if sums[state] != n {
			c.t.Errorf("history has %d jobs %s, want %d", sums[state], state, n)
		}
	}
}

// checkNeverOversubscribed replays history: at no moment may the jobs on a node have
// held more than it has.
func (c *cluster) checkNeverOversubscribed() {
	c.t.Helper()
	nodes, err := c.client.Nodes(c.t.Context(), false)
	if err != nil {
		c.t.Fatal(err)
	}
	steps := make(map[string][]step)
	for _, s := range placementSteps(c.history()) {
		steps[s.node] = append(steps[s.node], s)
	}
	for _, node := range nodes {
		held := 0
		for _, s := range steps[node.Name] {
			if held += s.cpus; held > int(node.Capacity.CPUs) {
				c.t.Errorf("node %s held %d CPUs of %d at %v", node.Name, held, node.Capacity.CPUs, s.at)
				break
			}
		}
		if node.Allocated.CPUs != 0 || node.Jobs != 0 {
			c.t.Errorf("node %s still holds %d CPUs for %d jobs when all are over", node.Name, node.Allocated.CPUs, node.Jobs)
		}
	}
}

// step is a placement that began, or ended: then its numbers are negative.
type step struct {
	at         time.Time
	node       string
	jobs, cpus int
}

// placementSteps returns every step of jobs in order of time, ends before beginnings.
func placementSteps(jobs []*core.Job) []step {
	var steps []step
	for _, job := range jobs {
		for _, p := range job.Placements {
			steps = append(steps, step{job.StartedAt, p.Node, 1, int(p.CPUs)}, step{job.EndedAt, p.Node, -1, -int(p.CPUs)})
		}
	}
	slices.SortFunc(steps, func(a, b step) int { return cmp.Or(a.at.Compare(b.at), cmp.Compare(a.cpus, b.cpus)) })
	return steps
}

// rows returns how many rows the database has of each job, nil while it does not answer.
func rows(t *testing.T, db *postgrestest.Server) map[core.JobID]int {
	return rowsOf(t, db, "rowel_jobs")
}

func rowsOf(t *testing.T, db *postgrestest.Server, table string) map[core.JobID]int {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	connection, err := pgx.Connect(ctx, db.DSN())
	if err != nil {
		return nil
	}
	defer connection.Close(ctx)
	found := map[core.JobID]int{}
	result, err := connection.Query(ctx, "SELECT job FROM "+table)
	if err != nil {
		return nil
	}
	jobs, err := pgx.CollectRows(result, pgx.RowTo[int64])
	if err != nil {
		return nil
	}
	for _, job := range jobs {
		found[core.JobID(job)]++
	}
	return found
}
