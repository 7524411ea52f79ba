package eligible

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
)

// retryInterval is how long a job stays with its reservation after other nodes did not help it.
const retryInterval = 5 * time.Second

// Backfill holds the backfill reservations of a policy's last plan.
//
// A policy sees only one variant of a job, or one for each partition. So that it can honour a reservation, the job keeps the reserved nodes, unless
// others would have room earlier. Then those are offered. If the job does not gain by them, the cycle is repeated with
// the reserved nodes.
type Backfill struct {
	Starts []core.ExpectedStart // in the plan's order
	Firm   bool                 // no job is offered other nodes, until the next Load

	lowBits uint64 // has bit ID%64 of each job in byJob, which spares most other jobs a search
	byJob   map[core.JobID]*core.ExpectedStart
	byPlace map[place]*core.ExpectedStart
	failed  map[core.JobID]time.Time // when other nodes last did not help
}

// place is a job in one of its partitions, which is empty for its own.
type place struct {
	job       core.JobID
	partition string
}

// Load sets the reservations for the next cycle.
func (b *Backfill) Load(starts []core.ExpectedStart) {
	b.Starts = starts
	b.Firm = false
	b.byJob = make(map[core.JobID]*core.ExpectedStart, len(starts))
	b.lowBits = 0
	b.byPlace = make(map[place]*core.ExpectedStart, len(starts))
	for i := range starts {
		first := &starts[i] // of an array only the first
		if at := (place{first.Job, first.Partition}); b.byPlace[at] == nil && !first.At.IsZero() {
			b.byPlace[at] = first
			b.byJob[first.Job] = cmp.Or(b.byJob[first.Job], first)
			b.lowBits |= 1 << (first.Job % 64)
		}
	}
	maps.DeleteFunc(b.failed, func(id core.JobID, _ time.Time) bool { return b.byJob[id] == nil })
}

// Of returns a job's reservation, which is an element of Starts, or nil.
func (b *Backfill) Of(id core.JobID) *core.ExpectedStart { return b.byJob[id] }

// For is Of for a candidate. If the job has one for each partition, it is the reservation in that partition.
func (b *Backfill) For(c *Candidate) *core.ExpectedStart {
	if b.lowBits&(1<<(c.ID%64)) == 0 {
		return nil
	}
	if c.Alternative == 0 {
		return b.byJob[c.ID]
	}
	return b.byPlace[place{c.ID, c.OtherPartition()}]
}

// Revert records that other nodes did not help a job. Until the next Load, all jobs keep their reserved nodes.
func (b *Backfill) Revert(id core.JobID, now time.Time) {
	if b.failed == nil {
		b.failed = map[core.JobID]time.Time{}
	}
	b.failed[id], b.Firm = now, true
}

// honour returns the request with which a candidate moves to its reserved nodes, or notes that it forgoes them.
func (b *Backfill) honour(a *Assessor, c *Candidate, variants []*core.JobSpec) (_ Request, moves bool) {
	reserved := b.For(c)
	if hasNoChoice := len(variants) == 1 && !a.Match.DependsOnLoad(c.Spec, c.Region); hasNoChoice || a.covers(c, reserved) {
		return Request{}, false
	}
	request, possible := a.onReservedNodes(c.Job.Spec, variants, reserved)
	if !possible {
		return Request{}, false
	}
	failed, tried := b.failed[c.ID]
	if !b.Firm && (!tried || a.Now.Sub(failed) >= retryInterval) && a.availableAt(c.Request) < reserved.At.UnixMilli() {
		c.Forgoes = reserved
		return Request{}, false
	}
	return request, true
}

// covers reports whether a policy can honour a reservation with the candidate as it is.
func (a *Assessor) covers(c *Candidate, reserved *core.ExpectedStart) bool {
	outside := func(name string) bool {
		row, known := a.Nodes.Rows[name]
		return !known || !a.Match.Sets.Nodes(c.Set).Has(int(row))
	}
	isEven := reserved.Shares == nil && int(c.Nodes) == len(reserved.Nodes)
	accepts := isEven || (c.Split != nil && c.Split.Allows(reserved.Shares))
	return c.OtherPartition() == reserved.Partition && accepts && !slices.ContainsFunc(reserved.Nodes, outside)
}

// onReservedNodes returns a request for exactly the reserved nodes, if the job can still run on them.
func (a *Assessor) onReservedNodes(
	submitted *core.JobSpec, variants []*core.JobSpec, reserved *core.ExpectedStart,
) (r Request, possible bool) {
	partition := cmp.Or(reserved.Partition, submitted.Partition)
	count := uint32(len(reserved.Nodes))
	at := slices.IndexFunc(variants, func(s *core.JobSpec) bool {
		return s.Partition == partition && s.On().Prefer == submitted.On().Prefer
	})
	if at < 0 || count < variants[at].Nodes || count > variants[at].MostNodes() {
		return r, false
	}
	variant, region, reason := a.locate(variants[at])
	if refused(reason) {
		return r, false
	}
	shape, possible := a.Match.OnNodes(variant, region, reserved.Nodes)
	if reserved.Shares != nil {
		if wide := a.withSplit(variant, a.shape(variant, region)); wide.Split != nil {
			shape, possible = a.Match.SplitOn(wide, reserved.Nodes)
		}
	}
	if possible {
		r, _ = a.applyLimits(submitted, variant, shape)
	}
	return r, r.Allowed > 0
}
