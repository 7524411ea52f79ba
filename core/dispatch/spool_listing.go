package dispatch

import (
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// resultsWait is how long a returning node takes no jobs while it may have the result of a requeued one. An agent
// sends its results right after the welcome; an attempt without one is still running there.
const resultsWait = 3 * time.Second

// spoolListing holds the attempts that an agent's hello has listed.
type spoolListing struct {
	// Only serve's goroutine uses these.
	beforeReboot map[attempt]bool // nil: the node has not rebooted
	lostAt       time.Time        // the end of those that have no result; zero: when they are reported

	mu       sync.Mutex
	open     map[attempt]bool // guarded by mu; those whose report may still change their job
	deadline time.Time        // guarded by mu; zero: not welcomed yet
}

func (l *spoolListing) list(a attempt) {
	l.mu.Lock()
	defer l.mu.Unlock()
	lazymap.Set(&l.open, a, true)
}

func (l *spoolListing) awaitReports() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.deadline = time.Now().Add(resultsWait)
}

// dismiss notes that an attempt was reported, and has no late result.
func (l *spoolListing) dismiss(a attempt) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.open, a)
}

// mayEndPendingJob reports whether the node may have the result of a job that waits to run again. The node's return
// must not be what starts that job.
func (l *spoolListing) mayEndPendingJob(view func() *state.View) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.open) > 0 && !l.deadline.IsZero() && time.Now().After(l.deadline) {
		l.open = nil
	}
	for a := range l.open {
		if job := view().Job(a.job); job != nil && job.State == core.JobPending && job.Attempt == a.number {
			return true
		}
	}
	return false
}

// noteReboot returns the attempts that a node has kept in its spool through a reboot.
func (s *session) noteReboot(hello *wire.AgentHello) (spooled []core.JobAttempt) {
	view := s.term.view()
	node := view.Node(s.node)
	if !sameSpool(node, hello.GetNode()) || node.BootID == hello.GetNode().GetBootId() {
		return nil
	}
	s.spool.beforeReboot = map[attempt]bool{}
	if !node.RegisteredAt.After(s.term.outage) {
		s.spool.lostAt = s.term.outage
	}
	if view.Rebuild().Unheard(node) {
		s.spool.lostAt = view.Rebuild().LastSavedAt(node)
	}
	for _, run := range hello.GetRunning() {
		a := attempt{core.JobID(run.GetJob()), run.GetAttempt()}
		if job := view.Job(a.job); job != nil && job.BatchHost() == s.node && !s.spool.beforeReboot[a] {
			spooled = append(spooled, core.JobAttempt{Job: a.job, Attempt: a.number})
			s.spool.beforeReboot[a] = true
		}
	}
	return spooled
}

// blameReboot makes a node failure of what the shutdown has killed, and dates the attempts whose end no shim has seen.
func (s *session) blameReboot(report core.JobReport) core.JobReport {
	if !s.spool.beforeReboot[attempt{report.Job, report.Attempt}] {
		return report
	}
	if report.KilledAsByShutdown() {
		report.State, report.Reason, report.Message = core.JobNodeFail, core.ReasonNodeDown, s.node+" rebooted while the job ran"
	}
	if report.State == core.JobNodeFail && report.Ran == 0 && !s.spool.lostAt.IsZero() {
		report.EndedAt = s.spool.lostAt
	}
	return report
}

// hasLateResult reports whether a report replaces the presumed loss of a job whose script ran on the session's node.
func (s *session) hasLateResult(view *state.View, report core.JobReport) bool {
	lost := view.PresumedLost(report)
	if lost == nil || lost.BatchHost() != s.node || (lost.EndedByRebuild() && mayBeCutShort(view, lost, report)) {
		return false
	}
	if job := view.Job(report.Job); job.Attempt > report.Attempt {
		s.term.logger.Warn("a job had finished on an unreachable node, and has been started again",
			"job", report.Job, "attempt", report.Attempt, "node", s.node, "state", report.State.String())
	}
	return true
}
