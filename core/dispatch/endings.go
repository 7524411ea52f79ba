package dispatch

import (
	"sync"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// endings keeps jobs COMPLETING until their other nodes have stopped the tasks and run the epilog. It holds back the
// first node's report, which that agent repeats until it is acknowledged. So a lost message or a failover only causes a
// delay.
type endings struct {
	mu   sync.Mutex
	held map[core.JobID]*heldReport // guarded by mu, with their content
	slow map[core.JobID]*slowEnd    // likewise

	exits sync.Map // the *wire.JobExit of jobs with several nodes, by core.JobID
}

type heldReport struct {
	queuedReport
	awaited map[string]bool // nodes that were asked
	cleared map[string]bool // nodes that have answered
}

// takeExits queues the results of jobs whose epilog is running.
func (s *session) takeExits(messages []*wire.JobReport, statuses []*wire.JobExit) {
	view := s.term.view()
	for _, exit := range statuses {
		job := view.Job(core.JobID(exit.GetJob().GetJob()))
		if !s.isLate(job, core.JobReport{Attempt: exit.GetJob().GetAttempt()}) && len(job.Placements) > 1 {
			s.term.endings.exits.Store(job.ID, exit)
		}
	}
	for _, message := range messages {
		if report, err := wire.ToReport(message); err == nil && report.State.Terminal() {
			report.EndedAt, report.Failure = s.clock.convert(report.EndedAt), s.toFailure(report.Failure)
			report.Final = false
			s.queueExit(view, judgeInterruption(view, report))
		}
	}
}

// queueExit makes a job COMPLETING. The final report also does, so this one may be lost.
func (s *session) queueExit(view *state.View, report core.JobReport) {
	job := view.Job(report.Job)
	current := !s.isLate(job, report) && job.State != core.JobCompleting
	if current || s.hasLateResult(view, report) {
		report.Completing = true
		s.term.reports.add(queuedReport{report: report})
	}
}

// holdForOtherNodes reports whether the end of a job must wait for its other nodes, and asks those for their answer.
func (s *session) holdForOtherNodes(view *state.View, report core.JobReport) bool {
	job, e := view.Job(report.Job), &s.term.endings
	if len(job.Placements) < 2 {
		return false
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	held := e.held[job.ID]
	if held == nil || held.report.Attempt != report.Attempt {
		held = &heldReport{cleared: map[string]bool{}}
	}
	held.queuedReport, held.awaited = queuedReport{report: report, from: s}, map[string]bool{}
	for _, on := range job.Placements[1:] {
		other := s.term.session(on.Node)
		if other != nil && other.welcomed.Load() && other.delaysEnd(view) && !held.cleared[on.Node] {
			held.awaited[on.Node] = true
			other.askToConfirm(job)
		}
	}
	delete(e.held, job.ID)
	if len(held.awaited) == 0 {
		return false
	}
	lazymap.Set(&e.held, job.ID, held)
	s.queueExit(view, report)
	s.term.releaseIfSlow(attempt{job.ID, job.Attempt}, s.node)
	return true
}

// askToConfirm has the session's node answer once nothing of a job is left on it.
func (s *session) askToConfirm(job *core.Job) {
	order := s.term.endings.withExit(terminate(attempt{job.ID, job.Attempt}, "the job has ended"))
	order.GetTerminate().Confirm = true
	s.push(order)
}

// delaysEnd reports whether the end of a job waits for the session's node, which is not its first. However the job
// ends, tasks may still run there, and their last output reaches srun only while it holds its nodes.
func (s *session) delaysEnd(view *state.View) bool {
	return s.hasEpilog || (s.confirmsEnds && whyLost(view, s.node) == "")
}

// withExit adds the job's exit to a Terminate message, if its first node has told it.
func (e *endings) withExit(m *wire.ControllerMessage) *wire.ControllerMessage {
	order := m.GetTerminate()
	stored, _ := e.exits.Load(core.JobID(order.GetJob()))
	if exit, known := stored.(*wire.JobExit); known && exit.GetJob().GetAttempt() == order.GetAttempt() {
		order.Exit = exit
	}
	return m
}

// takeCleared notes that nothing of these attempts is left on the session's node, and queues the reports that waited
// only for that.
func (s *session) takeCleared(attempts []*wire.RunningJob) {
	e := &s.term.endings
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, run := range attempts {
		s.term.releaseIfSlow(attempt{core.JobID(run.GetJob()), run.GetAttempt()}, s.node)
		held := e.held[core.JobID(run.GetJob())]
		if held == nil || held.report.Attempt != run.GetAttempt() || !held.awaited[s.node] {
			continue
		}
		held.cleared[s.node] = true
		delete(held.awaited, s.node)
		if len(held.awaited) == 0 {
			delete(e.held, held.report.Job)
			s.term.reports.add(held.queuedReport)
		}
	}
}

// forget drops the report of a job that has ended otherwise.
func (e *endings) forget(job *core.Job) {
	if !job.State.Allocated() {
		e.mu.Lock()
		defer e.mu.Unlock()
		delete(e.held, job.ID)
		delete(e.slow, job.ID)
		e.exits.Delete(job.ID)
	}
}
