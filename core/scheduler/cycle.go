package scheduler

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/internal/topology"
	"github.com/rowelhq/rowel/core/scheduler/internal/commit"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
)

// Cycle runs one whole cycle on the newest view and returns when its plan is applied. The policies' own faults are in
// the outcome. An error means that no policy returned a valid plan, or that the plan may not have been applied. Nothing
// is lost then: the next cycle reads the state again.
func (s *Scheduler) Cycle(ctx context.Context) (Outcome, error) {
	return s.cycle(ctx, s.view(), true)
}

// cycle runs one policy after another, so each sees the starts of the earlier ones.
func (s *Scheduler) cycle(ctx context.Context, view *state.View, force bool) (total Outcome, _ error) {
	assignments, release := s.assign(view)
	defer release()
	inherits := s.reserved.byPolicy == nil
	if inherits {
		site, err := s.score(ctx, view)
		if err != nil {
			return total, err
		}
		s.reserved.byPolicy = map[Policy][]core.ExpectedStart{}
		s.reserved.all = s.reserved.stored.Load(view, view.Priorities(s.clock()).With(site))
		s.preemptions = inheritPreemptions(view)
		for _, a := range assignments {
			s.pipelineOf(a.policy).faultyJobs.inherits = true
		}
	}
	if inherits && len(s.reserved.all) > 0 {
		s.inheritClaims(view, assignments[1:])
	}
	s.assigned.Store(&assignments)
	force = s.absent.refresh(view, s.clock()) || force
	if force {
		s.throttle.Deferred = false
	}
	due := s.throttle.Due(s.clock(), force)
	for i, a := range assignments {
		out, err := s.scheduleFully(ctx, view, a, force)
		if i == 0 {
			total = out
		} else {
			total.add(out)
		}
		if err != nil || ctx.Err() != nil {
			return total, err
		}
		view = s.view()
	}
	maps.DeleteFunc(s.pipelines, func(policy Policy, _ *pipeline) bool {
		return !slices.ContainsFunc(assignments, func(a assignment) bool { return a.policy == policy })
	})
	s.reserved.keepOnly(assignments)
	s.order.Store(s.order.Load().keepOnly(assignments))
	for _, a := range assignments {
		if err := s.oversubscribe(ctx, a, force, &total); err != nil {
			return total, err
		}
		if err := s.preemptAfterSharing(ctx, a, &total); err != nil {
			return total, err
		}
	}
	s.publishStrandings()
	if err := s.accrue(ctx, view, &total); err != nil {
		return total, err
	}
	return total, s.storeReservations(ctx, view, due, &total)
}

// inheritClaims makes the stored reservations of the later policies bind the first pass of a new leader.
func (s *Scheduler) inheritClaims(view *state.View, later []assignment) {
	for _, a := range later {
		p := s.pipelineOf(a.policy)
		p.loadReservations(s.reserved.all)
		p.selectJobs(s.scopeOf(a, view, s.clock()), s.config.MaxJobs)
		p.claims = p.claimsOf(s.reserved.all)
	}
}

// assignment is a policy with the partitions that it schedules.
type assignment struct {
	policy       Policy
	partitions   []string // nil: all
	splits       bool     // the policy can give jobs unequal shares
	components   bool     // it can schedule heterogeneous jobs
	alternatives bool     // it takes a row for each partition of a job
	hasOthers    bool     // there are other assignments

	substitute  bool                // it has only the substituted jobs
	substituted map[core.JobID]bool // the leaders of the heterogeneous jobs that no active policy can schedule
}

func (a assignment) has(partition string) bool {
	return !a.substitute && (a.partitions == nil || slices.Contains(a.partitions, partition))
}

func assignmentOf(policy Policy) assignment {
	a := assignment{policy: policy}
	if reader, declares := policy.(InputReader); declares {
		inputs := reader.Inputs()
		a.splits = slices.Contains(inputs, abi.InputShares)
		a.components = slices.Contains(inputs, abi.InputComponents)
		a.alternatives = slices.Contains(inputs, abi.InputAlternatives)
	}
	return a
}

// assign returns the active policies, ordered by their partitions' highest tier, and a function that releases them.
func (s *Scheduler) assign(view *state.View) (assignments []assignment, release func()) {
	var releases []func()
	partitions := slices.Clone(view.Rules().Spec().Partitions)
	slices.SortStableFunc(partitions, func(a, b core.Partition) int { return cmp.Compare(b.Tier, a.Tier) })
	for _, partition := range partitions {
		policy, done := s.policies.Take(partition.Name)
		releases = append(releases, done)
		at := slices.IndexFunc(assignments, func(a assignment) bool { return a.policy == policy })
		if at < 0 {
			at = len(assignments)
			assignments = append(assignments, assignmentOf(policy))
		}
		assignments[at].partitions = append(assignments[at].partitions, partition.Name)
	}
	if len(assignments) == 1 {
		assignments[0].partitions = nil
	}
	assignments = s.withSubstitute(view, assignments)
	for i := range assignments {
		assignments[i].hasOthers = len(assignments) > 1
	}
	return assignments, func() {
		for _, done := range releases {
			done()
		}
	}
}

// scopeOf returns the subject of an assignment's cycle.
func (s *Scheduler) scopeOf(a assignment, view *state.View, now time.Time) eligible.Scope {
	return eligible.Scope{
		Source: a.sourceOf(view), Now: s.clusterTime(view, now), Partitions: a.partitions, Splits: a.splits,
		Schedules: a.schedules, SeesAlternatives: a.alternatives, Topology: topology.Of(view),
	}
}

// clusterTime returns the time at which Apply would validate a plan. It is later than now while this controller's clock
// is behind an earlier leader's.
func (s *Scheduler) clusterTime(view *state.View, now time.Time) time.Time {
	stamp := view.Time()
	if s.config.ClusterClock != nil {
		stamp = s.config.ClusterClock.Time()
	}
	if stamp.After(now) {
		return stamp
	}
	return now
}

func (s *Scheduler) pipelineOf(policy Policy) *pipeline {
	return lazymap.Get(&s.pipelines, policy, func() *pipeline { return &pipeline{} })
}

// reservations are the backfill reservations of the last plans.
type reservations struct {
	byPolicy map[Policy][]core.ExpectedStart // nil until a new leader has loaded the stored ones
	all      []core.ExpectedStart            // those with a start time
	stored   commit.Reservations
}

// of returns a policy's own reservations, or all of them for its first cycle.
func (r *reservations) of(policy Policy) []core.ExpectedStart {
	if own, known := r.byPolicy[policy]; known {
		return own
	}
	return r.all
}

func (r *reservations) keepOnly(assignments []assignment) {
	old := r.byPolicy
	r.byPolicy, r.all = make(map[Policy][]core.ExpectedStart, len(assignments)), nil
	for _, a := range assignments {
		r.byPolicy[a.policy] = old[a.policy]
		r.all = append(r.all, old[a.policy]...)
	}
	r.all = earliestStarts(slices.DeleteFunc(r.all, hasNoTime))
}

// storeReservations commits the reservations and then publishes them, so that users see none that a failover would lose.
func (s *Scheduler) storeReservations(ctx context.Context, view *state.View, due bool, out *Outcome) error {
	if !due {
		s.throttle.Deferred = s.throttle.Deferred || !slices.EqualFunc(s.reserved.all, s.Expected(), sameStart)
		return nil
	}
	if changes := s.reserved.stored.Changes(view, s.reserved.all); len(changes) > 0 {
		s.throttle.Written = s.clock()
		if err := s.commit(ctx, core.Plan{Promises: changes}, out); err != nil {
			return err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.expected = s.reserved.all
	return nil
}

func sameStart(a, b core.ExpectedStart) bool {
	return a.Job == b.Job && a.At.Equal(b.At) && a.Partition == b.Partition && slices.Equal(a.Nodes, b.Nodes) &&
		slices.Equal(a.Shares, b.Shares)
}
