package queuelimit

import (
	"math"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
)

// A full queue still has a tenth more room for users who hold at most a hundredth of it, so that one user cannot lock
// out the others. The limits themselves stay available to a single user.
const (
	headroomDivisor = 10
	shareDivisor    = 100
	maxShareJobs    = 100 // also bounds the counting
)

// fitsHeadroom reports whether a request may exceed the limits. queued is the whole queue, and taken the part of the
// user's jobs that the view lacks. The caller holds mu.
func (l *Limiter) fitsHeadroom(view *state.View, r request, queued, taken amount) bool {
	limit := amount{math.MaxInt64, math.MaxInt64}
	if l.limits.MaxQueued > 0 {
		limit.jobs = uint64(l.limits.MaxQueued)
	}
	if l.limits.MaxQueuedBytes > 0 {
		limit.bytes = uint64(l.limits.MaxQueuedBytes)
	}
	if full := l.memoryFull; full != nil {
		limit = amount{min(limit.jobs, full.jobs), min(limit.bytes, full.bytes)}
	}
	room := limit.plus(amount{max(1, limit.jobs/headroomDivisor), limit.bytes / headroomDivisor})
	share := amount{min(max(1, limit.jobs/shareDivisor), maxShareJobs), limit.bytes / shareDivisor}
	held := taken.plus(r.amount)
	if !queued.plus(r.amount).within(room) || !held.within(share) {
		return false
	}
	add := func(job *core.Job) bool {
		if job.ArrayMaster() {
			held.jobs += uint64(job.ArrayPending.Len())
		} else {
			held.jobs++
		}
		if payload := view.Payload(job.ID); payload != nil {
			held.bytes += uint64(payload.Size())
		}
		return held.within(share)
	}
	for job := range view.PendingOf(r.user) {
		if !add(job) {
			return false
		}
	}
	for job := range view.Allocated() {
		if job.Spec.User == r.user && !add(job) {
			return false
		}
	}
	return true
}

func (a amount) within(limit amount) bool { return a.jobs <= limit.jobs && a.bytes <= limit.bytes }
