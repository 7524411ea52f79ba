package automation

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core/internal/bisect"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/sdk/abi"
)

// One user's job must not stop an automation for everybody. If a request fails again and again, but passes without
// some jobs of a few users, the runner skips their events in it, and leaves them out of its lists for a while.

const (
	failuresBeforeSearch = 3
	searchBudget         = 30 * time.Second
	unlistedFor          = 30 * time.Minute
)

// Isolation lets a Runner find the jobs for which its plugin fails.
type Isolation interface {
	// Probe makes a call without effect, also while the circuit breaker is open. The breaker does not count it.
	Probe(context.Context, *abi.AutomationRequest) error
	// Skipping is told of a job for which the plugin fails. It closes the circuit breaker.
	Skipping(job uint64, cause error)
}

// culprits is the state of that search.
type culprits struct {
	failures int                  // of calls, in a row
	searched int                  // the number of jobs in the request of the last search
	skipped  map[uint64]bool      // until a call succeeds
	unlisted map[uint64]time.Time // until then
	streak   bisect.Streak
}

// hide returns a request without the culprits.
func (c *culprits) hide(request *abi.AutomationRequest, now time.Time) *abi.AutomationRequest {
	maps.DeleteFunc(c.unlisted, func(_ uint64, until time.Time) bool { return !now.Before(until) })
	if len(c.skipped)+len(c.unlisted) == 0 {
		return request
	}
	return without(request, func(job uint64) bool { return c.skipped[job] }, func(job uint64) bool { return !c.unlisted[job].IsZero() })
}

// without returns a copy of a request that lacks some jobs' events, and some jobs in its lists.
func without(request *abi.AutomationRequest, inEvents, inLists func(job uint64) bool) *abi.AutomationRequest {
	less, listed := *request, func(job abi.JobInfo) bool { return inLists(job.ID) }
	less.Events = slices.DeleteFunc(slices.Clone(request.Events), func(e abi.Event) bool { return e.Job != nil && inEvents(e.Job.ID) })
	less.Pending = slices.DeleteFunc(slices.Clone(request.Pending), listed)
	less.Running = slices.DeleteFunc(slices.Clone(request.Running), listed)
	return &less
}

// noteSuccess follows a request whose effects are committed.
func (c *culprits) noteSuccess(request *abi.AutomationRequest) {
	hasPassed := func(e abi.Event) bool { return e.Job != nil && !c.skipped[e.Job.ID] }
	if slices.ContainsFunc(request.Events, hasPassed) || len(request.Pending)+len(request.Running) > len(c.unlisted) {
		c.streak.End()
	}
	c.failures, c.searched, c.skipped = 0, 0, nil
}

// noteFailure searches a failed request, unless that has been done for the same jobs.
func (c *culprits) noteFailure(ctx context.Context, isolation Isolation, request *abi.AutomationRequest, now time.Time) {
	users := usersOf(request)
	if c.failures++; isolation == nil || c.failures < failuresBeforeSearch || len(users) == c.searched {
		return
	}
	c.searched = len(users)
	found := bisect.Search[uint64]{
		Try: func(shown map[uint64]bool) error {
			isOther := func(job uint64) bool { return !shown[job] }
			part := without(request, isOther, isOther)
			part.Data = request.Data.Clone()
			return isolation.Probe(ctx, part)
		},
		Owner:  func(job uint64) string { return users[job] },
		Budget: searchBudget,
	}.Culprits(slices.Sorted(maps.Keys(users)))
	noneHasPassed := len(found) == len(users)
	if len(found) == 0 || ctx.Err() != nil || (noneHasPassed && !c.worksForPlainJobs(ctx, isolation, request)) {
		return
	}
	c.searched = 0
	for _, job := range slices.Sorted(maps.Keys(found)) {
		lazymap.Set(&c.skipped, job, true)
		lazymap.Set(&c.unlisted, job, now.Add(unlistedFor))
		isolation.Skipping(job, found[job])
	}
}

// worksForPlainJobs reports whether all jobs of a request may be blamed. The request must pass with plain jobs in their
// place, and the automation must not have failed for too many users in a row.
func (c *culprits) worksForPlainJobs(ctx context.Context, isolation Isolation, request *abi.AutomationRequest) bool {
	for _, user := range usersOf(request) {
		if !c.streak.Add(user) {
			return false
		}
	}
	isHidden := func(uint64) bool { return false }
	plain := without(request, isHidden, isHidden)
	plain.Data = request.Data.Clone()
	for i, e := range plain.Events {
		if e.Job != nil {
			plain.Events[i].Job = new(plainJob(e.Job))
		}
	}
	for _, list := range [][]abi.JobInfo{plain.Pending, plain.Running} {
		for i := range list {
			list[i] = plainJob(&list[i])
		}
	}
	return isolation.Probe(ctx, plain) == nil
}

// plainJob returns a small job of a synthetic user, in the state and on the nodes of another.
func plainJob(job *abi.JobInfo) abi.JobInfo {
	plain := abi.JobInfo{
		ID: job.ID, Attempt: job.Attempt, Name: "trial", User: "trial", UID: 60000, WorkDir: "/",
		Account: job.Account, Parents: job.Parents, QOS: job.QOS, Partition: job.Partition, Charge: job.Charge,
		State: job.State, Nodes: job.Nodes, CPUs: 1, MemoryMiB: 1024, Billing: 1,
		TimeSeconds: 3600, Submitted: job.Submitted, Start: job.Start, End: job.End, RunSeconds: max(job.RunSeconds, 1),
	}
	if job.Request != nil {
		plain.Request = &abi.Submission{
			JobName: plain.Name, Partition: plain.Partition,
			Nodes: 1, Tasks: 1, CPUsPerTask: 1, TimeSeconds: plain.TimeSeconds,
		}
	}
	return plain
}

// usersOf returns the owner of each job in a request.
func usersOf(request *abi.AutomationRequest) map[uint64]string {
	users := map[uint64]string{}
	for _, e := range request.Events {
		if e.Job != nil {
			users[e.Job.ID] = e.Job.User
		}
	}
	for _, job := range slices.Concat(request.Pending, request.Running) {
		users[job.ID] = job.User
	}
	return users
}
