package dispatch

import (
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/state"
)

// releaseAfter is how long a job on several nodes is COMPLETING before its nodes are released one by one. Most end
// sooner, with one log entry.
const releaseAfter = 2 * time.Second

// slowEnd is an attempt on several nodes that is COMPLETING.
type slowEnd struct {
	attempt uint32
	due     bool            // releaseAfter has passed
	filed   map[string]bool // nodes whose release is on its way to the log
}

// watchEnd starts the time after which the slowest node of a job no longer holds the others.
func (t *leaderTerm) watchEnd(view *state.View, job *core.Job) {
	if job.State != core.JobCompleting || len(job.Placements) < 2 {
		return
	}
	e := &t.endings
	e.mu.Lock()
	defer e.mu.Unlock()
	if slow := e.slow[job.ID]; slow != nil && slow.attempt == job.Attempt {
		return
	}
	slow := &slowEnd{attempt: job.Attempt, filed: map[string]bool{}}
	lazymap.Set(&e.slow, job.ID, slow)
	time.AfterFunc(releaseAfter, func() { t.askOtherNodes(job.ID, slow) })
}

// askOtherNodes releases the first node if it has reported, and asks the others whether they are done.
func (t *leaderTerm) askOtherNodes(id core.JobID, slow *slowEnd) {
	e, view := &t.endings, t.view()
	e.mu.Lock()
	defer e.mu.Unlock()
	job := view.Job(id)
	if e.slow[id] != slow || job == nil || job.Attempt != slow.attempt || job.State != core.JobCompleting || job.EndHeld() {
		return
	}
	slow.due = true
	if held := e.held[id]; held != nil && held.report.Attempt == job.Attempt {
		t.releaseIfSlow(attempt{id, job.Attempt}, job.BatchHost())
	}
	for _, on := range job.Placements[1:] {
		if other := t.session(on.Node); !on.Released && other != nil && other.welcomed.Load() && other.delaysEnd(view) {
			other.askToConfirm(job)
		}
	}
}

// releaseIfSlow frees a node on which nothing is left of an attempt. The caller holds endings.mu.
func (t *leaderTerm) releaseIfSlow(run attempt, node string) {
	if slow := t.endings.slow[run.job]; slow != nil && slow.due && slow.attempt == run.number && !slow.filed[node] {
		slow.filed[node] = t.reports.add(queuedReport{report: core.JobReport{Job: run.job, Attempt: run.number}, kind: nodeCleared, node: node})
	}
}
