package stepmgr

import (
	"fmt"
	"slices"
	"time"

	"golang.org/x/sys/unix"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/steplink"
	"github.com/rowelhq/rowel/core/wire"
)

// stopGrace is how long after the kill wait a caller may take to report the end of a stopped step.
const stopGrace = 15 * time.Second

// Query returns the running steps, after it has signalled, cancelled or changed one if the query says so.
func (m *Manager) Query(query *wire.StepQuery) *wire.StepAnswer {
	m.mu.Lock()
	defer m.mu.Unlock()
	answer := &wire.StepAnswer{Request: query.GetRequest()}
	if limit := query.GetTimeLimit(); limit != nil {
		answer.Error = m.setTimeLimit(limit)
		answer.Applied = answer.GetError() == ""
		return answer
	}
	if signal := query.GetSignal(); signal != nil {
		i := slices.IndexFunc(m.running, func(s *step) bool { return s.record.GetStep() == signal.GetStep() })
		cancelled := core.JobReport{State: core.JobCancelled, Message: "cancelled by " + signal.GetUser()}
		switch {
		case i < 0:
			answer.Error = fmt.Sprintf("step %s.%d is not running", m.config.Job.DisplayID(), signal.GetStep())
		case signal.GetSignal() == 0 || signal.GetSignal() == int32(unix.SIGKILL):
			m.running[i].stop(cancelled, &wire.StepOrder{Terminate: true, Signal: int32(unix.SIGKILL)})
		default:
			m.running[i].order(&wire.StepOrder{Signal: signal.GetSignal()})
		}
	}
	for _, s := range m.running {
		answer.Steps = append(answer.Steps, proto.CloneOf(s.record))
	}
	return answer
}

// setTimeLimit returns why it cannot change a step's time limit, or "". tend ends a step that has run for longer.
func (m *Manager) setTimeLimit(limit *wire.StepTimeLimit) string {
	for _, s := range m.running {
		if s.record.GetStep() == limit.GetStep() && s.stopped == nil {
			s.limit, s.record.TimeLimitSeconds = time.Duration(limit.GetSeconds())*time.Second, limit.GetSeconds()
			return ""
		}
	}
	return fmt.Sprintf("step %s.%d is not running", m.config.Job.DisplayID(), limit.GetStep())
}

// Signal sends a signal to the tasks of all running steps, and reports whether any step runs or waits.
func (m *Manager) Signal(signal unix.Signal) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, s := range m.running {
		s.order(&wire.StepOrder{Signal: int32(signal)})
	}
	return len(m.running)+len(m.waiting) > 0
}

// Suspend stops the clocks of the steps, or restarts them.
func (m *Manager) Suspend(suspended bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.suspended = suspended
}

// Stop terminates all steps and refuses further ones, because the job ends. cause is for the tasks' output, such as
// "DUE TO TIME LIMIT", and may be empty.
func (m *Manager) Stop(why core.JobReport, cause string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.refuseAll(why)
	for _, s := range m.running {
		s.stop(core.JobReport{State: core.JobCancelled, Message: why.Message}, &wire.StepOrder{Terminate: true, Cause: cause})
	}
}

func (m *Manager) refuseAll(why core.JobReport) {
	m.ending = &why
	for _, s := range m.waiting {
		s.refuse(errJobEnding)
	}
	m.waiting = nil
}

// Close records the steps that still run as cancelled. The job's processes on this node must be gone.
func (m *Manager) Close() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.refuseAll(core.JobReport{})
	for len(m.running) > 0 {
		m.finish(m.running[0], killed("the job ended"))
	}
	clear(m.callers)
	clear(m.viewers)
}

// tend repeats lost messages and enforces time limits, for as long as there are callers.
func (m *Manager) tend() {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	if !m.suspended {
		for _, s := range slices.Clone(m.running) {
			m.advance(s, now.Sub(m.tendedAt))
		}
	}
	m.tendedAt = now
	for name, s := range m.callers {
		finished := !s.finishedAt.IsZero()
		switch {
		case finished && now.Sub(s.finishedAt) > steplink.CallerTimeout:
			delete(m.callers, name)
		case !finished || !s.link.Flushed():
			s.link.Tend(now)
		}
	}
	m.tendViewers(now)
	if len(m.callers)+len(m.viewers) == 0 {
		m.timer = nil
		return
	}
	m.timer.Reset(steplink.Beat)
}

func (m *Manager) advance(s *step, elapsed time.Duration) {
	if s.parts == nil {
		return
	}
	s.ran += elapsed
	switch {
	case s.stopped != nil && s.ran-s.stoppedAt > m.config.KillWait+stopGrace:
		m.abandon(s, "srun did not end the step")
	case s.stopped == nil && s.limit > 0 && s.ran >= s.limit:
		s.stop(core.JobReport{State: core.JobTimeout, Message: fmt.Sprintf("it reached its time limit of %v", s.limit)},
			&wire.StepOrder{Terminate: true, Cause: "DUE TO TIME LIMIT"})
	}
}
