//go:build node

package node

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// localDir is the default working directory of the tests' jobs. It is on the node's own disk.
const localDir = "/local"

// job is a batch job. Its methods end the test at a failure.
type job struct {
	n     *node
	id    string
	owner user
}

// submit runs a bash script, which can use witnessFunctions. The options override the defaults.
func (n *node) submit(owner user, script string, options ...string) *job {
	n.t.Helper()
	return n.submitWith(owner, script, append([]string{"--mem=60"}, options...))
}

// submitWith is submit without a default for the memory.
func (n *node) submitWith(owner user, script string, options []string) *job {
	n.t.Helper()
	cmd := owner.command(n.t.Context(), slices.Concat([]string{"sbatch", "--parsable", "--chdir=" + localDir}, options)...)
	cmd.Env = append(cmd.Env, fmt.Sprint("WITNESS_PORT=", theWitness.port))
	cmd.Stdin = strings.NewReader("#!/bin/bash" + witnessFunctions + script + "\n")
	out, err := cmd.CombinedOutput()
	if err != nil {
		n.t.Fatalf("sbatch: %v: %s", err, out)
	}
	j := &job{n: n, id: strings.TrimSpace(string(out)), owner: owner}
	n.jobs = append(n.jobs, j)
	return j
}

// start submits a script, and waits until it pauses.
func (n *node) start(owner user, script string, options ...string) *job {
	n.t.Helper()
	j := n.submit(owner, script, options...)
	j.awaitMessage("paused")
	return j
}

// inHome is the option that puts a job's working directory and output on NFS.
func inHome(owner user) string { return "--chdir=" + owner.home() }

func (j *job) resume() { theWitness.resume(j.id) }

func (j *job) cancel() {
	j.n.t.Helper()
	j.n.run("scancel", j.id)
}

// finish resumes a job, which must then complete in its first attempt.
func (j *job) finish() {
	j.n.t.Helper()
	j.resume()
	j.awaitEnd("COMPLETED")
	j.expectAttempts("COMPLETED")
}

// awaitMessage waits for a message that begins so, and returns its rest.
func (j *job) awaitMessage(prefix string) (rest string) {
	j.n.t.Helper()
	j.n.until(func() error {
		for _, m := range theWitness.heard(j.id) {
			if strings.HasPrefix(m.text, prefix) {
				rest = strings.TrimSpace(m.text[len(prefix):])
				return nil
			}
		}
		return fmt.Errorf("job %s has not told %q", j.id, prefix)
	})
	return rest
}

func (j *job) awaitRunning() {
	j.n.t.Helper()
	j.n.awaitOutput("RUNNING", "squeue", "-h", "-j", j.id, "-o", "%T")
}

// awaitEnd waits until the job has left the queue, and the history has its state.
func (j *job) awaitEnd(want string) {
	j.n.t.Helper()
	j.n.until(func() error {
		queued := j.n.run("squeue", "-h", "-o", "<%i> %T %r")
		if strings.Contains(queued, "<"+j.id+">") {
			return fmt.Errorf("job %s has not ended:\n%s", j.id, queued)
		}
		got := state(j.field("", "State"))
		if got == want {
			return nil
		}
		err := fmt.Errorf("job %s is %s, want %s\n%s", j.id, got, want, j.explain())
		if historyLags := slices.Contains([]string{"", "PENDING", "RUNNING"}, got); historyLags {
			return err
		}
		return finalError{err}
	})
}

// state drops the "by UID" of a cancellation.
func state(field string) string {
	word, _, _ := strings.Cut(field, " ")
	return word
}

// attempts returns the state of each attempt in the history.
func (j *job) attempts() (states []string) {
	j.n.t.Helper()
	for line := range strings.Lines(j.n.run("sacct", "-nDPX", "-j", j.id, "-o", "State")) {
		states = append(states, state(strings.TrimSpace(line)))
	}
	return states
}

func (j *job) expectAttempts(want ...string) {
	j.n.t.Helper()
	if got := j.attempts(); !slices.Equal(got, want) {
		j.n.t.Fatalf("the attempts of job %s are %q, want %q\n%s", j.id, got, want, j.explain())
	}
}

// field returns a column of sacct, for the job or a step such as ".batch" or ".0". It is empty until the history has it.
func (j *job) field(step, column string) string {
	j.n.t.Helper()
	for line := range strings.Lines(j.n.run("sacct", "-nP", "--noconvert", "-j", j.id, "-o", "JobID,"+column)) {
		if value, found := strings.CutPrefix(line, j.id+step+"|"); found {
			return strings.TrimSpace(value)
		}
	}
	return ""
}

func (j *job) maxRSSMiB(step string) float64 {
	j.n.t.Helper()
	field := j.field(step, "MaxRSS")
	digits, isKiB := strings.CutSuffix(field, "K")
	size, err := strconv.ParseFloat(digits, 64)
	if err != nil {
		j.n.t.Fatalf("MaxRSS of %s%s is %q", j.id, step, field)
	}
	if isKiB {
		return size / (1 << 10)
	}
	return size / (1 << 20)
}

func (j *job) explain() string {
	out, err := root.run("rowel", "explain", j.id)
	if err != nil {
		return err.Error()
	}
	return out
}

func (j *job) awaitExplanation(text string) {
	j.n.t.Helper()
	j.n.awaitOutput(text, "rowel", "explain", j.id)
}
