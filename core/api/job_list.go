package api

import (
	"cmp"
	"context"
	"iter"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// list lists jobs.
func (s jobService) list(ctx context.Context, q *wire.ListJobsRequest) (*wire.ListJobsResponse, error) {
	view := s.server.config.View()
	var found []*core.Job
	access := s.server.jobAccessOf(ctx)
	if err := s.server.userNames().CheckKnown(q.GetUsers()); err != nil {
		return nil, err
	}
	users := s.server.usersOfFilter(ctx, q.GetUsers())
	keep := func(job *core.Job) {
		// To list jobs by user would tell whose they are.
		if matches(job, q.GetStates(), users) && (len(users) == 0 || access.seesFullRecord(job)) {
			found = append(found, job)
		}
	}
	if len(q.GetIds()) > 0 {
		for _, id := range q.GetIds() {
			jobs, err := view.Resolve(core.JobRef{ID: core.JobID(id)})
			if q.GetExternal() {
				jobs, err = withExternal(view, core.JobRef{ID: core.JobID(id)}, jobs, err)
			}
			if err != nil {
				return nil, err
			}
			for _, job := range jobs {
				keep(job)
			}
		}
	} else {
		for job := range view.Allocated() {
			keep(job)
		}
		if q.GetExternal() {
			for job := range view.ExternalRecords() {
				keep(job)
			}
		}
		if len(q.GetStates()) == 0 || slices.Contains(q.GetStates(), wire.FromState(core.JobPending)) {
			for job := range pendingOf(view, users) {
				keep(job)
			}
		}
		if q.GetAll() || slices.ContainsFunc(q.GetStates(), func(s wire.JobState) bool { return core.JobState(s).Terminal() }) {
			for job := range view.Terminal() {
				keep(job)
			}
		}
	}
	if q.GetOmitHidden() {
		found = withoutHidden(found, s.server.hiddenPartitions(view, access.identity))
	}
	order, unknown := s.server.order(view)
	if q.GetSummary() {
		answer := summarize(access, order, found)
		answer.Index, answer.UnknownOrder = view.Index(), unknown
		return answer, nil
	}
	found = withPriorities(order, found)
	slices.SortFunc(found, queueOrder)
	return &wire.ListJobsResponse{Jobs: access.visibleRecords(found), Index: view.Index(), UnknownOrder: unknown}, nil
}

// pendingOf yields the pending jobs of some users, or of all if none is named.
func pendingOf(view *state.View, users []string) iter.Seq[*core.Job] {
	if len(users) == 0 {
		return view.Pending()
	}
	return func(yield func(*core.Job) bool) {
		for _, user := range slices.Compact(slices.Sorted(slices.Values(users))) {
			for job := range view.PendingOf(user) {
				if !yield(job) {
					return
				}
			}
		}
	}
}

// queueOrder puts running jobs first, then pending ones by priority, then finished ones.
func queueOrder(a, b *core.Job) int { return placeOf(a, a.Priority).compare(placeOf(b, b.Priority)) }

// queuePlace is the sort key of queueOrder.
type queuePlace struct {
	rank uint64
	id   core.JobID
}

func placeOf(job *core.Job, priority uint32) queuePlace {
	switch {
	case job.State.Allocated():
		return queuePlace{0, job.ID}
	case job.State == core.JobPending:
		return queuePlace{1<<32 - uint64(priority), job.ID}
	}
	return queuePlace{1<<32 + 1, job.ID}
}

func (p queuePlace) compare(other queuePlace) int {
	return cmp.Or(cmp.Compare(p.rank, other.rank), cmp.Compare(p.id, other.id))
}

func matches(job *core.Job, states []wire.JobState, users []string) bool {
	return (len(states) == 0 || slices.Contains(states, wire.JobState(job.State))) &&
		(len(users) == 0 || slices.Contains(users, job.Spec.User))
}
