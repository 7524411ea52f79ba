package stepmgr

import (
	"cmp"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/layout"
	"github.com/rowelhq/rowel/core/agent/internal/steplink"
	"github.com/rowelhq/rowel/core/wire"
)

// step is one caller's step, from its request until shortly after its end. The manager's lock guards it.
type step struct {
	caller     string
	callerNode string // empty: the manager's node, or none of the job's
	link       *steplink.Link
	lostAt     time.Time // since when the caller seems absent; zero: it is not

	name     string
	limit    time.Duration  // 0: none
	demand   *layout.Demand // until it starts
	parts    []layout.Part  // while it runs
	record   *wire.StepRecord
	sessions []int32

	ran        time.Duration   // without suspensions
	stopped    *core.JobReport // why it was told to end; nil: it was not
	stoppedAt  time.Duration   // the value of ran then
	finishedAt time.Time
}

func (s *step) grant(grant *wire.StepGrant) {
	s.link.Send(&wire.StepBody{Kind: &wire.StepBody_Grant{Grant: grant}})
}

func (s *step) refuse(why error) {
	s.grant(&wire.StepGrant{Refusal: wire.ValidText(why.Error())})
	s.finishedAt = time.Now()
}

func (s *step) order(order *wire.StepOrder) {
	s.link.Send(&wire.StepBody{Kind: &wire.StepBody_Order{Order: order}})
}

// stop tells the caller to end the tasks. The first call decides the step's final state.
func (s *step) stop(why core.JobReport, order *wire.StepOrder) {
	if s.stopped == nil {
		s.stopped, s.stoppedAt = &why, s.ran
	}
	s.order(order)
}

// begin makes the record of a step that has its parts.
func (s *step) begin(job *core.Job, id uint32) {
	r := &wire.StepRecord{
		Job: uint64(job.ID), Attempt: job.Attempt, Step: id, Name: s.name, State: wire.JobState_JOB_STATE_RUNNING,
		NodeCount: uint32(len(s.parts)), TimeLimitSeconds: uint32(s.limit / time.Second), StartedAt: wire.FromTime(time.Now()),
	}
	names := make([]string, len(s.parts))
	for i, part := range s.parts {
		names[i] = part.Node
		r.Tasks += uint32(len(part.Ranks))
		r.Cpus += uint32(len(part.CPUs))
		if r.Shards += part.Shards; part.Shards == 0 {
			r.Gpus += uint32(len(part.GPUs))
		}
		r.MemoryMib += part.MemoryMiB
	}
	r.Nodes = core.FoldHosts(names)
	s.record = r
}

func (s *step) progress(p *wire.StepProgress) {
	if s.parts == nil {
		return
	}
	if p.GetUsage() != nil {
		s.record.Usage = checkedUsage(p.GetUsage())
	}
	if len(p.GetSessions()) > 0 {
		s.sessions = p.GetSessions()
	}
}

// end completes the record. The result is the word of a user's process, so only known values are taken over.
func (s *step) end(result *wire.StepResult) *wire.StepRecord {
	r := s.record
	r.EndedAt, r.Usage = wire.FromTime(time.Now()), cmp.Or(checkedUsage(result.GetUsage()), r.GetUsage())
	r.ExitCode, r.Signal = result.GetExitCode()&0xff, result.GetSignal()&0x7f
	r.Message = clip(result.GetMessage())
	switch r.State = result.GetState(); r.State {
	case wire.JobState_JOB_STATE_COMPLETED, wire.JobState_JOB_STATE_CANCELLED, wire.JobState_JOB_STATE_OUT_OF_MEMORY,
		wire.JobState_JOB_STATE_NODE_FAIL:
	default:
		r.State = wire.JobState_JOB_STATE_FAILED
	}
	if s.stopped != nil {
		r.State, r.Message = wire.JobState_JOB_STATE_CANCELLED, s.stopped.Message
		if s.stopped.State == core.JobTimeout {
			r.State = wire.JobState_JOB_STATE_TIMEOUT
		}
	}
	s.parts, s.record, s.sessions = nil, nil, nil
	return r
}

func checkedUsage(u *wire.StepUsage) *wire.StepUsage {
	if u == nil {
		return nil
	}
	return &wire.StepUsage{
		UserMicroseconds: u.GetUserMicroseconds(), SystemMicroseconds: u.GetSystemMicroseconds(), Tasks: u.GetTasks(),
		MaxRss: u.GetMaxRss(), MaxRssTask: u.GetMaxRssTask(), MaxRssNode: clip(u.GetMaxRssNode()), TotalRss: u.GetTotalRss(),
		GpuMemory: checkedTasks(u.GetGpuMemory()), GpuUtilization: checkedTasks(u.GetGpuUtilization()),
	}
}

func checkedTasks(m *wire.TaskUsage) *wire.TaskUsage {
	u := wire.ToTaskUsage(m)
	u.MaxNode = clip(u.MaxNode)
	return wire.FromTaskUsage(u)
}

// clip bounds a user's text for a record.
func clip(text string) string { return wire.ValidText(text[:min(len(text), core.MaxNameBytes)]) }

func killed(why string) *wire.StepResult {
	return &wire.StepResult{State: wire.JobState_JOB_STATE_CANCELLED, Signal: int32(unix.SIGKILL), Message: why}
}
