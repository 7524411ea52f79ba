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

	id          uint32
	interactive bool
	asked       []asked            // for each demand
	limit       time.Duration      // 0: none
	demand      layout.Step        // until it starts
	parts       []layout.Part      // while it runs
	records     []*wire.StepRecord // likewise; one for each component that it runs in
	sessions    []int32

	ran        func() time.Duration // without suspensions; nil until it starts
	stopped    *core.JobReport      // why it was told to end; nil: it was not
	stoppedAt  time.Duration        // the value of ran then
	finishedAt time.Time
}

// asked is where a part of a step runs, and what it is called.
type asked struct {
	job  core.JobID
	name string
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
		s.stopped, s.stoppedAt = &why, s.ran()
	}
	s.order(order)
}

// recordIn returns the record of a running step in a component, or nil. Job 0 stands for its first component.
func (s *step) recordIn(job core.JobID) *wire.StepRecord {
	for _, r := range s.records {
		if job == 0 || r.GetJob() == uint64(job) {
			return r
		}
	}
	return nil
}

// begin makes the records of a step that has its parts.
func (s *step) begin(attempt, id uint32) {
	s.id = id
	names := map[*wire.StepRecord][]string{}
	for _, part := range s.parts {
		of := s.asked[part.Demand]
		r := s.recordIn(of.job)
		if r == nil {
			r = &wire.StepRecord{
				Job: uint64(of.job), Attempt: attempt, Step: id, Name: of.name, State: wire.JobState_JOB_STATE_RUNNING,
				TimeLimitSeconds: uint32(s.limit / time.Second), StartedAt: wire.FromTime(time.Now()),
			}
			s.records = append(s.records, r)
		}
		names[r] = append(names[r], part.Node)
		r.Tasks += uint32(len(part.Ranks))
		r.Cpus += uint32(len(part.CPUs))
		if r.Shards += part.Shards; part.Shards == 0 {
			r.Gpus += uint32(len(part.GPUs))
		}
		r.MemoryMib += part.MemoryMiB
	}
	for r, nodes := range names {
		r.Nodes, r.NodeCount = core.FoldHosts(nodes), uint32(len(nodes))
	}
}

func (s *step) progress(p *wire.StepProgress) {
	r := s.recordIn(core.JobID(p.GetJob()))
	if r == nil {
		return
	}
	if p.GetUsage() != nil {
		r.Usage = checkedUsage(p.GetUsage())
	}
	if len(p.GetSessions()) > 0 {
		s.sessions = p.GetSessions()
	}
}

// end completes the records and returns them.
func (s *step) end(result *wire.StepResult) []*wire.StepRecord {
	records := s.records
	for _, r := range records {
		own := result
		for _, component := range result.GetComponents() {
			if component.GetJob() == r.GetJob() {
				own = component
			}
		}
		r.EndedAt, r.Usage = wire.FromTime(time.Now()), cmp.Or(checkedUsage(own.GetUsage()), r.GetUsage())
		own = s.checked(own)
		r.State, r.ExitCode, r.Signal, r.Message = own.GetState(), own.GetExitCode(), own.GetSignal(), own.GetMessage()
	}
	s.parts, s.records, s.sessions = nil, nil, nil
	return records
}

// checked returns how the step ended. The result is the word of a user's process, so only known values are taken over.
func (s *step) checked(result *wire.StepResult) *wire.StepResult {
	r := &wire.StepResult{
		State: result.GetState(), ExitCode: result.GetExitCode() & 0xff, Signal: result.GetSignal() & 0x7f,
		Message: clip(result.GetMessage()),
	}
	switch r.State {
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
	return r
}

func checkedUsage(m *wire.StepUsage) *wire.StepUsage {
	u := wire.ToStepUsage(m)
	for _, node := range u.MaxNodes() {
		*node = clip(*node)
	}
	return wire.FromStepUsage(u)
}

// clip bounds a user's text for a record.
func clip(text string) string { return wire.ValidText(text[:min(len(text), core.MaxNameBytes)]) }

func killed(why string) *wire.StepResult {
	return &wire.StepResult{State: wire.JobState_JOB_STATE_CANCELLED, Signal: int32(unix.SIGKILL), Message: why}
}
