package wire

import (
	"math"
	"time"

	"github.com/rowelhq/rowel/core"
)

// FromState returns the state's message; their numbers are the same.
func FromState(s core.JobState) JobState { return JobState(s) }

// ToState returns the state in m, or an Invalid error if this version knows no such
// state or none was given.
func ToState(m JobState) (core.JobState, error) {
	if m < 0 || m > 255 || !core.JobState(m).Known() {
		return 0, core.Errorf(core.Invalid, "job state %d is not known to this version", int32(m))
	}
	return core.JobState(m), nil
}

// FromJob returns the record's message.
func FromJob(j *core.Job) *Job { return FromJobSharing(j, FromSpec(j.Spec)) }

// FromJobSharing returns the record's message with that of its spec, which the caller has already.
func FromJobSharing(j *core.Job, spec *JobSpec) *Job { return setJob(new(Job), j, spec) }

func setJob(m *Job, j *core.Job, spec *JobSpec) *Job {
	pause := j.Paused()
	*m = Job{
		Id:           uint64(j.ID),
		Spec:         spec,
		State:        FromState(j.State),
		Reason:       string(j.Reason),
		Message:      j.Message,
		Coded:        FromMessage(j.Coded),
		Priority:     j.Priority,
		Attempt:      j.Attempt,
		ArrayId:      uint64(j.ArrayID),
		ArrayIndex:   j.ArrayIndex,
		ArrayPending: fromIndexSet(j.ArrayPending),
		ArrayRunning: j.ArrayRunning,
		Placements:   fromPlacements(j.Placements),
		SubmittedAt:  FromTime(j.SubmittedAt),
		StartedAt:    FromTime(j.StartedAt),
		EndedAt:      FromTime(j.EndedAt),
		ExitCode:     j.ExitCode,
		Signal:       j.Signal,
		CancelledBy:  j.CancelledBy,
		ModifyIndex:  j.ModifyIndex,
		Held:         uint32(j.Held),
		Interactive:  j.Interactive,
		Result:       FromState(j.Result),
		FailedStarts: uint32(j.FailedStarts),
		ArrayFailed:  j.ArrayFailed,
		RequeuedBy:   j.RequeuedBy,
		Awaits:       fromAwaits(j.Awaits),
		Usage:        fromUsage(j.Usage, 0, core.GPUUsage{}),

		PreemptedBy:          uint64(pause.PreemptedBy),
		SuspendedAt:          FromTime(pause.Since),
		SuspendedNanoseconds: int64(pause.Earlier),
		SuspensionUnbilled:   pause.Unbilled,
		ReleasedAt:           FromTime(pause.Released),
		Recovery:             fromRecovery(pause.Recovery),
		QuickRequeues:        pause.Backoff.Requeues,
		DelayedUntil:         FromTime(pause.Backoff.Until),
		FreedAt:              FromTime(pause.Freed),
		HeldEnd:              fromHeldEnd(pause.End),
		NotAccruing:          pause.NotAccruing,
		AccruesAt:            FromTime(pause.Accrues),
		GraceSince:           FromTime(pause.Grace.Since),
		GraceUntil:           FromTime(pause.Grace.Until),
		NextHeld:             uint32(pause.Next.Held),
		NextHeldBy:           pause.Next.HeldBy,
	}
	if pause.Next.Spec != nil {
		m.NextSpec = FromSpec(pause.Next.Spec)
	}
	if j.Placed != nil {
		m.Policy, m.Cycle = j.Placed.Policy, j.Placed.Cycle
		m.Billing, m.Weighted, m.JobsPerCpu = j.Placed.Billing, j.Placed.Weighted, j.Placed.JobsPerCPU
		m.Imported = string(j.Placed.Imported)
	}
	return m
}

func fromUsage(u core.Usage, system time.Duration, gpu core.GPUUsage) *Usage {
	if u == (core.Usage{}) && system == 0 && gpu == (core.GPUUsage{}) {
		return nil
	}
	return &Usage{
		CpuMilliseconds: uint64(u.CPUTime.Milliseconds()), SystemMilliseconds: uint64(system.Milliseconds()),
		Gpu:    fromGPUUsage(gpu),
		MaxRss: u.MaxRSS,
	}
}

func toUsage(m *Usage) core.Usage {
	return core.Usage{CPUTime: toMilliseconds(m.GetCpuMilliseconds()), MaxRSS: m.GetMaxRss()}
}

func toSystemTime(m *Usage) time.Duration { return toMilliseconds(m.GetSystemMilliseconds()) }

func toMilliseconds(n uint64) time.Duration {
	return time.Duration(min(n, math.MaxInt64/uint64(time.Millisecond))) * time.Millisecond
}

// ToJob returns the record in m.
func ToJob(m *Job) (*core.Job, error) {
	spec, err := ToSpec(m.GetSpec())
	if err != nil {
		return nil, err
	}
	return ToJobSharing(m, spec)
}

// ToJobSharing returns the record in m with a spec that the caller holds already, so
// that the elements of an array keep sharing one.
func ToJobSharing(m *Job, spec *core.JobSpec) (*core.Job, error) {
	state, err := ToState(m.GetState())
	if err != nil {
		return nil, err
	}
	pending, err := toIndexSet(m.GetArrayPending())
	if err != nil {
		return nil, err
	}
	held, err := toHold(m.GetHeld())
	if err != nil {
		return nil, err
	}
	awaits, err := toAwaits(m.GetAwaits())
	if err != nil {
		return nil, err
	}
	job := &core.Job{
		ID:           core.JobID(m.GetId()),
		Spec:         spec,
		State:        state,
		Reason:       core.Reason(m.GetReason()),
		Priority:     m.GetPriority(),
		Attempt:      m.GetAttempt(),
		ArrayID:      core.JobID(m.GetArrayId()),
		ArrayIndex:   m.GetArrayIndex(),
		ArrayPending: pending,
		ArrayRunning: m.GetArrayRunning(),
		Placements:   toPlacements(m.GetPlacements()),
		ExitCode:     m.GetExitCode(),
		Signal:       m.GetSignal(),
		CancelledBy:  m.GetCancelledBy(),
		ModifyIndex:  m.GetModifyIndex(),
		Held:         held,
		Interactive:  m.GetInteractive(),
		FailedStarts: uint8(min(m.GetFailedStarts(), 255)),
		ArrayFailed:  m.GetArrayFailed(),
		RequeuedBy:   m.GetRequeuedBy(),
		Awaits:       awaits,
		Usage:        toUsage(m.GetUsage()),
	}
	job.Message, job.Coded = toSentence(m.GetMessage(), m.GetCoded())
	placer := core.Placer{
		Policy: m.GetPolicy(), Cycle: m.GetCycle(), Billing: m.GetBilling(), Weighted: m.GetWeighted(),
		JobsPerCPU: m.GetJobsPerCpu(), Imported: core.Columns(m.GetImported()),
	}
	if placer != (core.Placer{}) {
		job.Placed = new(placer)
	}
	if m.GetResult() != 0 {
		if job.Result, err = ToState(m.GetResult()); err != nil {
			return nil, err
		}
	}
	return job, setJobTimes(job, m)
}

func toHold(number uint32) (core.Hold, error) {
	if number > uint32(core.HeldByOperator) {
		return 0, core.Errorf(core.Invalid, "hold %d is not known to this version", number)
	}
	return core.Hold(number), nil
}

func toNextAttempt(m *Job) (next core.NextAttempt, err error) {
	next.HeldBy = m.GetNextHeldBy()
	if next.Held, err = toHold(m.GetNextHeld()); err == nil && m.GetNextSpec() != nil {
		next.Spec, err = ToSpec(m.GetNextSpec())
	}
	return next, err
}

func setJobTimes(job *core.Job, m *Job) (err error) {
	if job.SubmittedAt, err = ToTime(m.GetSubmittedAt()); err != nil {
		return err
	}
	if job.StartedAt, err = ToTime(m.GetStartedAt()); err != nil {
		return err
	}
	since, err := ToTime(m.GetSuspendedAt())
	if err != nil {
		return err
	}
	released, err := ToTime(m.GetReleasedAt())
	if err != nil {
		return err
	}
	recovery, err := toRecovery(m.GetRecovery())
	if err != nil {
		return err
	}
	delayed, err := ToTime(m.GetDelayedUntil())
	if err != nil {
		return err
	}
	freed, err := ToTime(m.GetFreedAt())
	if err != nil {
		return err
	}
	end, err := toHeldEnd(m.GetHeldEnd())
	if err != nil {
		return err
	}
	var grace core.Grace
	if grace.Since, err = ToTime(m.GetGraceSince()); err != nil {
		return err
	}
	if grace.Until, err = ToTime(m.GetGraceUntil()); err != nil {
		return err
	}
	next, err := toNextAttempt(m)
	if err != nil {
		return err
	}
	accrues, err := ToTime(m.GetAccruesAt())
	if err != nil {
		return err
	}
	job.SetPause(core.Pause{
		NotAccruing: m.GetNotAccruing(), Accrues: accrues,
		Since: since, Earlier: time.Duration(m.GetSuspendedNanoseconds()), PreemptedBy: core.JobID(m.GetPreemptedBy()),
		Released: released, Recovery: recovery, Freed: freed, End: end, Grace: grace, Next: next, Unbilled: m.GetSuspensionUnbilled(),
		Backoff: core.Backoff{Requeues: m.GetQuickRequeues(), Until: delayed},
	})
	job.EndedAt, err = ToTime(m.GetEndedAt())
	return err
}

func fromPlacements(placements []core.Placement) []*Placement {
	var messages []*Placement
	for _, p := range placements {
		messages = append(messages, &Placement{
			Node: p.Node, Resources: FromResources(p.Resources), Usage: fromUsage(p.Usage, p.SystemTime, p.GPU), Tasks: p.Tasks,
			Released: p.Released,
		})
	}
	return messages
}

func toPlacements(messages []*Placement) []core.Placement {
	var placements []core.Placement
	for _, m := range messages {
		placements = append(placements, core.Placement{
			Node: m.GetNode(), Resources: ToResources(m.GetResources()), Tasks: m.GetTasks(),
			Usage: toUsage(m.GetUsage()), SystemTime: toSystemTime(m.GetUsage()),
			GPU: toGPUUsage(m.GetUsage().GetGpu()), Released: m.GetReleased(),
		})
	}
	return placements
}

// noIndex is an index that no array has.
const noIndex = math.MaxUint32

// FromJobRef returns the reference's message. A component also gets noIndex, because a controller
// that does not know offsets would take it for the whole job.
func FromJobRef(r core.JobRef) *JobRef {
	if r.Offset != nil && r.Index == nil {
		r.Index = new(uint32(noIndex))
	}
	return &JobRef{Id: uint64(r.ID), Index: r.Index, Offset: r.Offset}
}

// ToJobRef returns the reference in m; a nil message names job 0, which never exists.
func ToJobRef(m *JobRef) core.JobRef {
	ref := core.JobRef{ID: core.JobID(m.GetId())}
	if m != nil {
		ref.Index, ref.Offset = m.Index, m.Offset
	}
	if ref.Offset != nil && m.GetIndex() == noIndex {
		ref.Index = nil
	}
	return ref
}

// FromJobRefs returns the references' messages in order.
func FromJobRefs(refs []core.JobRef) []*JobRef { return convertAll(refs, FromJobRef) }

// ToJobRefs returns the references in order.
func ToJobRefs(messages []*JobRef) []core.JobRef { return convertAll(messages, ToJobRef) }

// FromReport returns the report's message.
func FromReport(r core.JobReport) *JobReport {
	return &JobReport{
		Job:      uint64(r.Job),
		Attempt:  r.Attempt,
		State:    FromState(r.State),
		Reason:   string(r.Reason),
		Message:  ValidText(r.Message),
		ExitCode: r.ExitCode,
		Signal:   r.Signal,

		Unstarted: r.Unstarted,
		Drain:     ValidText(r.Drain),
		Usage:     fromUsage(r.Usage, r.SystemTime, r.GPU),

		FaultyNode:     r.FaultyNode,
		UnknownUser:    r.UnknownUser,
		EndedAt:        FromTime(r.EndedAt),
		RanNanoseconds: int64(r.Ran),
		Completing:     r.Completing,
	}
}

// ToReport returns the report in m, or an Invalid error if it has no known state.
func ToReport(m *JobReport) (core.JobReport, error) {
	state, err := ToState(m.GetState())
	if err != nil {
		return core.JobReport{}, err
	}
	endedAt, err := ToTime(m.GetEndedAt())
	if err != nil {
		return core.JobReport{}, err
	}
	return core.JobReport{
		Job:      core.JobID(m.GetJob()),
		Attempt:  m.GetAttempt(),
		State:    state,
		Reason:   core.Reason(m.GetReason()),
		Message:  m.GetMessage(),
		ExitCode: m.GetExitCode(),
		Signal:   m.GetSignal(),

		Unstarted: m.GetUnstarted(),
		Drain:     m.GetDrain(),
		Usage:     toUsage(m.GetUsage()),

		SystemTime:  toSystemTime(m.GetUsage()),
		GPU:         toGPUUsage(m.GetUsage().GetGpu()),
		FaultyNode:  m.GetFaultyNode(),
		UnknownUser: m.GetUnknownUser(),
		EndedAt:     endedAt,
		Ran:         time.Duration(m.GetRanNanoseconds()),
		Completing:  m.GetCompleting(),
	}, nil
}
