package simulation

import (
	"cmp"
	"reflect"
	"slices"
	"strconv"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/lazymap"
)

// History is what a cluster has recorded of a period.
type History struct {
	Records []*Record

	// Since and Until bound the replay. Without Since, it begins with the first submission, unless the records show that
	// they were cut from a longer history.
	Since, Until time.Time
	Zone         core.ZoneRule

	Outages      []core.Outage
	Reservations []core.Reservation

	Usage   core.ImportUsage // as the cluster counted it at UsageAt
	UsageAt time.Time        // zero: the usage is unknown

	LeftOut int // jobs without a usable record
	Gaps    Tally

	arrays map[core.JobID]*core.Submission // the request that the elements of each share
}

// RecordKind says what a record is a part of.
type RecordKind uint8

// The kinds of record.
const (
	OfJob RecordKind = iota
	OfElement
	OfComponent
)

// Record is one attempt of a job, an element or a component.
type Record struct {
	ID    core.JobID // of the whole job, array or heterogeneous job
	OwnID core.JobID // of an element or a component; 0: unknown
	Index uint32     // of an element, or the offset of a component
	Kind  RecordKind

	// Request is the best evidence of what was submitted, without an array, a hold, a begin time or dependencies.
	// Records with equal requests should share one.
	Request  *core.Submission
	Order    *Order // nil: none is known
	Complete bool   // Order lacks nothing that was submitted
	MilliGPU uint32 // as in Job

	Submitted *core.Submission // Request as its user gave it; nil: it was not seen whole

	Unsupported   string   // as in Request
	RefusedScript bool     // as in Request
	Gaps          []string // what the source does not tell of the request

	State            core.JobState
	Held             bool      // it never became eligible
	Submit, Eligible time.Time // Eligible may be zero
	Started          time.Time // zero: it did not start, or the time is unknown
	Ended            time.Time // likewise
	Ran              bool
	Elapsed          time.Duration
	Partition, Nodes string // where it ran
	NodeCount        uint32
	CPUs, MemoryMiB  uint64 // in all
	Gres             core.Gres
}

// Order is what a submission says about when it may start.
type Order struct {
	Dependencies []core.Dependency // with the recorded IDs
	AnyOf        bool
	MaxAtOnce    uint32 // of an array
	Delayed      bool   // by a begin time or a hold
}

func (r *Record) order() Order { return *cmp.Or(r.Order, &Order{}) }

// end returns when an attempt that ran has ended, or was last seen running. It is zero if its start is unknown.
func (r *Record) end() time.Time {
	if r.Started.IsZero() || !r.Ended.IsZero() {
		return r.Ended
	}
	return r.Started.Add(r.Elapsed)
}

// Add adds the record of a Rowel cluster's job, which has the stored request. now is the time of the listing.
func (h *History) Add(job *core.Job, now time.Time) {
	request, order := storedRequest(job)
	if same := h.arrays[job.ArrayID]; same != nil && reflect.DeepEqual(same, request) {
		request = same
	} else if job.ArrayID != 0 {
		lazymap.Get(&h.arrays, job.ArrayID, func() *core.Submission { return request })
	}
	r := Record{
		ID: job.WholeID(), OwnID: job.ID, Request: request, Order: order, Complete: job.Imported() == "", State: job.State,
		Submit: job.SubmittedAt, Started: job.StartedAt, Ran: !job.StartedAt.IsZero(), Elapsed: job.Ran(now),
		Partition: job.Spec.Partition, Held: job.StartedAt.IsZero() && job.Held != core.NotHeld,
	}
	if r.Complete {
		r.Submitted = request
	}
	r.Eligible = slices.MaxFunc([]time.Time{job.SubmittedAt, job.Spec.On().Begin, job.Paused().Released}, time.Time.Compare)
	if seconds, known := job.Imported().Get("EligibleRaw"); known {
		if unix, err := strconv.ParseInt(seconds, 10, 64); err == nil {
			r.Eligible = time.Unix(unix, 0)
		}
	}
	if job.State.Terminal() {
		r.Ended = job.EndedAt
	}
	if r.Ran {
		held := cluster.Held(job.Spec, job.Placements)
		r.Nodes, r.NodeCount = core.FoldHosts(job.NodeNames()), uint32(len(job.Placements))
		r.CPUs, r.MemoryMiB, r.Gres = held.CPUs, held.MemoryMiB, held.Gres
	}
	switch {
	case job.HetLeader() != 0:
		r.Kind, r.Index = OfComponent, job.Spec.On().HetOffset
	case job.ArrayMaster():
		for index := range job.ArrayPending.All() {
			element := r
			element.Kind, element.Index = OfElement, index
			h.Records = append(h.Records, &element)
		}
		return
	case job.ArrayID != 0:
		r.Kind, r.Index = OfElement, job.ArrayIndex
	}
	h.Records = append(h.Records, &r)
}

// BatchPayload stands for a script, which no history has to keep.
func BatchPayload() core.Payload { return core.Payload{Script: []byte("#!/bin/sh\n")} }

// storedRequest returns a job's request without what its partition has added.
func storedRequest(job *core.Job) (*core.Submission, *Order) {
	request := &core.Submission{Spec: *job.Spec, Payload: BatchPayload(), Options: []string{"use-min-nodes"}} // Spread is stored
	if job.Interactive {
		request.Payload = core.Payload{Argv: []string{"true"}}
	}
	spec := &request.Spec
	if !spec.Omits(core.OmittedNodes) {
		request.Options = append(request.Options, "nodes")
	}
	if !spec.Omits(core.OmittedCPUs) {
		request.Options = append(request.Options, "cpus-per-task")
	}
	spec.RestoreRequest()
	if spec.Omits(core.OmittedReservation) {
		spec.Terms = new(*spec.On())
		spec.Terms.Reservation = ""
	}
	if job.Imported() != "" {
		spec.NoRequeue = false
	}
	spec.Origin = nil
	return request, SplitOrder(spec)
}

// SplitOrder removes from a request what a Record keeps apart from it, and what decides no start.
func SplitOrder(spec *core.JobSpec) *Order {
	terms := *spec.On()
	order := &Order{Dependencies: terms.Dependencies, AnyOf: terms.AnyOf, Delayed: spec.Hold || !terms.Begin.IsZero()}
	if spec.Array != nil {
		order.MaxAtOnce = spec.Array.MaxAtOnce
	}
	spec.Array, spec.Hold, spec.Output, spec.Error, spec.WorkDir = nil, false, "", "", ""
	terms.Dependencies, terms.AnyOf, terms.Begin, terms.HetOffset, terms.HetSize = nil, false, time.Time{}, 0, 0
	terms.MailOn, terms.MailTo, terms.Input, terms.AdminComment = "", "", "", ""
	if spec.Terms = nil; !terms.Empty() {
		spec.Terms = new(terms)
	}
	if len(order.Dependencies) == 0 && order.MaxAtOnce == 0 && !order.Delayed {
		return nil
	}
	return order
}
