package stepmgr

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"golang.org/x/sys/unix"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/notice"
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
	component := core.JobID(query.GetComponent())
	if limit := query.GetTimeLimit(); limit != nil {
		answer.Error = m.setTimeLimit(component, limit)
		answer.Applied = answer.GetError() == ""
		return answer
	}
	if signal := query.GetSignal(); signal != nil {
		s := m.find(component, signal.GetStep())
		cancelled := core.JobReport{State: core.JobCancelled, Message: "cancelled by " + signal.GetUser()}
		switch {
		case s == nil:
			answer.Error = m.notRunning(component, signal.GetStep())
		case signal.GetSignal() == 0 || signal.GetSignal() == int32(unix.SIGKILL):
			s.stop(cancelled, &wire.StepOrder{Terminate: true, Signal: int32(unix.SIGKILL)})
		default:
			s.order(&wire.StepOrder{Signal: signal.GetSignal(), Job: uint64(component)})
		}
	}
	for _, s := range m.running {
		for _, record := range s.records {
			answer.Steps = append(answer.Steps, proto.CloneOf(record))
		}
	}
	return answer
}

// find returns a step that runs in a component, or nil. Component 0 stands for any.
func (m *Manager) find(component core.JobID, id uint32) *step {
	for _, s := range m.running {
		if s.id == id && s.recordIn(component) != nil {
			return s
		}
	}
	return nil
}

func (m *Manager) notRunning(component core.JobID, id uint32) string {
	i := slices.IndexFunc(m.components, func(c Component) bool { return c.Job.ID == component })
	return fmt.Sprintf("step %s.%d is not running", m.components[max(0, i)].Job.DisplayID(), id)
}

// setTimeLimit returns why it cannot change a step's time limit, or "". tend ends a step that has run for longer.
func (m *Manager) setTimeLimit(component core.JobID, limit *wire.StepTimeLimit) string {
	s := m.find(component, limit.GetStep())
	if s == nil || s.stopped != nil {
		return m.notRunning(component, limit.GetStep())
	}
	s.limit = time.Duration(limit.GetSeconds()) * time.Second
	m.tendSoon()
	for _, record := range s.records {
		record.TimeLimitSeconds = limit.GetSeconds()
	}
	return ""
}

// Signal sends a signal to the tasks of all running steps, and reports whether any step runs or waits. It leaves out the
// later components of a heterogeneous job, which get their own signals.
func (m *Manager) Signal(signal unix.Signal) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.signal(m.config.Job.HetLeader(), int32(signal))
	return len(m.running)+len(m.waiting) > 0
}

// signal signals all tasks in a component. Component 0 stands for the whole job.
func (m *Manager) signal(component core.JobID, signal int32) {
	for _, s := range m.running {
		if s.recordIn(component) != nil {
			s.order(&wire.StepOrder{Signal: signal, Job: uint64(component)})
		}
	}
}

// Suspend stops the clocks of the steps, or restarts them.
func (m *Manager) Suspend(suspended bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	since := cmp.Or(m.suspendedAt, time.Now())
	m.suspendedAt = since
	if !suspended {
		m.paused, m.suspendedAt = m.paused+time.Since(since), time.Time{}
		m.tendSoon()
	}
}

// Stop terminates all steps and refuses further ones, because the job ends.
func (m *Manager) Stop(why core.JobReport, cause wire.KillCause) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.refuseAll(why)
	for _, s := range m.running {
		order := &wire.StepOrder{
			Terminate: true, Cause: notice.DueTo(cause), NodeFailure: cause == wire.KillCause_KILL_CAUSE_NODE_FAILURE,
		}
		s.stop(core.JobReport{State: core.JobCancelled, Message: why.Message}, order)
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
	next := m.advance()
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
	m.timer.Reset(next)
}

// advance ends the steps whose time is up, and returns when to look again.
func (m *Manager) advance() time.Duration {
	next := steplink.Rest
	for _, s := range slices.Clone(m.running) {
		left := cmp.Or(s.limit, math.MaxInt64) - s.ran()
		if s.stopped != nil {
			left = s.stoppedAt + m.config.KillWait + stopGrace - s.ran()
		}
		switch {
		case s.parts == nil || !m.suspendedAt.IsZero():
		case left > 0:
			next = min(next, left)
		case s.stopped != nil:
			m.abandon(s, "srun did not end the step")
			next = 0 // another may have started
		default:
			s.stop(core.JobReport{State: core.JobTimeout, Message: fmt.Sprintf("it reached its time limit of %v", s.limit)},
				&wire.StepOrder{Terminate: true, Cause: "DUE TO TIME LIMIT"})
		}
	}
	return next
}

// startClock returns a function for the time since this call, without suspensions. Both require mu.
func (m *Manager) startClock() func() time.Duration {
	now := func() time.Time { return cmp.Or(m.suspendedAt, time.Now()).Add(-m.paused) }
	began := now()
	return func() time.Duration { return now().Sub(began) }
}

// tendSoon follows a change in when a step's time is up.
func (m *Manager) tendSoon() {
	if m.timer != nil {
		m.timer.Reset(0)
	}
}
