package wire

import (
	"cmp"

	"github.com/rowelhq/rowel/core"
)

// FromIDRanges returns the messages of ranges of job IDs.
func FromIDRanges(ranges []core.IDRange) []*IDRange {
	return convertAll(ranges, func(r core.IDRange) *IDRange { return &IDRange{First: uint64(r.First), Last: uint64(r.Last)} })
}

// ToIDRanges is the inverse of FromIDRanges.
func ToIDRanges(messages []*IDRange) []core.IDRange {
	return convertAll(messages, func(m *IDRange) core.IDRange {
		return core.IDRange{First: core.JobID(m.GetFirst()), Last: core.JobID(m.GetLast())}
	})
}

// FromExternalJob returns the message of another system's job.
func FromExternalJob(x *core.ExternalJob) *ExternalJob {
	return &ExternalJob{
		Id: uint64(x.ID), Uid: x.UID, Name: x.Name, Array: x.Array, StartedAt: FromTime(x.StartedAt),
		Pending: fromIndexSet(x.Pending), Running: fromIndexSet(x.Running),
		Completed: fromIndexSet(x.Completed), Failed: fromIndexSet(x.Failed),
		Moved: fromIndexSet(x.Moved), SubmittedAt: FromTime(x.SubmittedAt),
	}
}

// ToExternalJob is the inverse of FromExternalJob.
func ToExternalJob(m *ExternalJob) (core.ExternalJob, error) {
	x := core.ExternalJob{ID: core.JobID(m.GetId()), UID: m.GetUid(), Name: m.GetName(), Array: m.GetArray()}
	var errs [7]error
	x.Pending, errs[0] = toIndexSet(m.GetPending())
	x.Running, errs[1] = toIndexSet(m.GetRunning())
	x.Completed, errs[2] = toIndexSet(m.GetCompleted())
	x.Failed, errs[3] = toIndexSet(m.GetFailed())
	x.Moved, errs[4] = toIndexSet(m.GetMoved())
	x.StartedAt, errs[5] = ToTime(m.GetStartedAt())
	x.SubmittedAt, errs[6] = ToTime(m.GetSubmittedAt())
	return x, cmp.Or(errs[:]...)
}

// FromMoveJobs returns the command's message.
func FromMoveJobs(c core.MoveJobs) *MoveJobs {
	return &MoveJobs{
		Report: convertByPointer(c.Report, FromExternalJob), Adopt: convertByPointer(c.Adopt, fromAdoption),
		Return: convertByPointer(c.Return, FromExternalJob),
	}
}

// ToMoveJobs is the inverse of FromMoveJobs.
func ToMoveJobs(m *MoveJobs) (c core.MoveJobs, _ error) {
	var errs [3]error
	c.Report, errs[0] = parseAll(m.GetReport(), ToExternalJob)
	c.Adopt, errs[1] = parseAll(m.GetAdopt(), toAdoption)
	c.Return, errs[2] = parseAll(m.GetReturn(), ToExternalJob)
	return c, cmp.Or(errs[:]...)
}

func fromAdoption(a *core.Adoption) *Adoption {
	return &Adoption{
		Job: FromExternalJob(&a.Job), Parts: convertByPointer(a.Parts, FromSubmission), Held: uint32(a.Held), AgeFrom: FromTime(a.AgeFrom),
		Holds: convertAll(a.Holds, func(h core.ElementHold) *ElementHold { return &ElementHold{Index: h.Index, Held: uint32(h.Held)} }),
	}
}

func toAdoption(m *Adoption) (a core.Adoption, _ error) {
	var errs [5]error
	a.Job, errs[0] = ToExternalJob(m.GetJob())
	a.Parts, errs[1] = parseAll(m.GetParts(), ToSubmission)
	a.Held, errs[2] = toHold(m.GetHeld())
	a.AgeFrom, errs[3] = ToTime(m.GetAgeFrom())
	a.Holds, errs[4] = parseAll(m.GetHolds(), func(m *ElementHold) (core.ElementHold, error) {
		held, err := toHold(m.GetHeld())
		return core.ElementHold{Index: m.GetIndex(), Held: held}, err
	})
	return a, cmp.Or(errs[:]...)
}
