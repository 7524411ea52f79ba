package simulation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/activation"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// simulation is a cluster that lives through a workload. It is the scheduler's way to the state. Its durations count
// from epoch.
type simulation struct {
	config   Config
	workload *Workload
	store    *state.Scratch
	sched    *scheduler.Scheduler
	policies *policies
	registry *activation.Registry // of the admission rules

	epoch, now time.Time
	opens      time.Duration // Workload.Start

	twins    twins          // for the exempt requests
	change   *awaitedChange // nil: the warm-up is over, or there is none
	defaults map[cluster.Key]defaultsPair

	arrivals arrivals
	backlog  backlog
	tracker
	timeline timeline

	cancellations map[time.Duration][]core.JobRef // that are on the timeline

	timers  timers
	account account
	ops     *operations // nil: there are neither Config.Operations nor automations

	again        bool            // the last plan has effects that only another cycle finds
	classes      cluster.Classes // of the jobs that have started
	ruleFailures ruleFailures
}

// Run is Replay for a trace.
func Run(ctx context.Context, trace *Trace, config Config) (*Result, error) {
	replayed, err := Replay(ctx, trace.Workload(config.Nodes, nil), config)
	if err != nil {
		return nil, err
	}
	return &replayed.Result, nil
}

// Replay lets a workload happen on a cluster. The scheduler runs once for all events of an instant. An error means that
// the simulation itself failed, or that ctx is done.
func Replay(ctx context.Context, workload *Workload, config Config) (*Replayed, error) {
	s, err := begin(workload, config)
	if err != nil {
		return nil, err
	}
	if err := s.beginWarmUp(); err != nil {
		return nil, err
	}
	for s.unfinished() {
		next := s.nextEvent()
		if next == none || next == hanging {
			break
		}
		err := s.advance(ctx, next)
		if err == nil && next >= s.opens {
			err = s.settle(ctx)
			s.account.note(s)
		}
		switch {
		case ctx.Err() != nil:
			return nil, context.Cause(ctx)
		case err != nil && workload.Dated:
			return nil, fmt.Errorf("at %s: %w", s.now.Format(time.DateTime), err)
		case err != nil:
			return nil, fmt.Errorf("at %v of the trace: %w", s.elapsed(), err)
		}
	}
	replayed := s.replayed(ctx)
	if err := errors.Join(s.account.inconsistent, replayed.Check(workload)); err != nil {
		return nil, fmt.Errorf("the replay does not account for its jobs, which is a fault of Rowel: %w", err)
	}
	return replayed, nil
}

// begin makes the cluster and its scheduler.
func begin(workload *Workload, config Config) (*simulation, error) {
	s := &simulation{
		config: config, workload: config.Operations.withFailingJobs(workload), store: state.NewScratch(),
		policies: newPolicies(&config), tracker: newTracker(), cancellations: map[time.Duration][]core.JobRef{},
		defaults: map[cluster.Key]defaultsPair{},
	}
	s.addRemovedNodes()
	s.config.Pace = config.Pace.inSteps(config.TimeStep)
	s.arrivals.plan(s)
	s.now, s.opens = s.epoch, workload.Start.Sub(s.epoch)
	s.registry = activation.ForSimulation(s.store.View, s.clock, config.Admissions)
	s.sched = s.newScheduler(s, true)
	s.account.begin(s)
	return s, s.setUp()
}

func (s *simulation) newScheduler(proposer scheduler.Proposer, skipReasons bool) *scheduler.Scheduler {
	config := scheduler.Config{SkipReasons: skipReasons, Gates: s, TimeZone: string(s.workload.Zone)}
	fallback := &observed{Plugin: s.config.Fallback, calls: &calls{}}
	return scheduler.New(config, s.store.View, proposer, s.policies, fallback, s.clock, hclog.NewNullLogger())
}

func (s *simulation) clock() time.Time { return s.now }

func (s *simulation) elapsed() time.Duration { return s.now.Sub(s.epoch) }

// unfinished reports whether an event is left that matters.
func (s *simulation) unfinished() bool {
	switch {
	case s.arrivals.next() != none, len(s.ends) > 0, s.backlogIsDue():
		return true
	case s.waiting() == 0:
		return false
	}
	awaitsEvent := len(s.timeline.events) > 0 || s.timers.due != none || (s.ops != nil && len(s.ops.nodes.events) > 0)
	return awaitsEvent || s.elapsed() < s.active+giveUpAfter
}

// nextEvent returns its time, or none.
func (s *simulation) nextEvent() time.Duration {
	if s.backlogIsDue() {
		return s.elapsed()
	}
	next := earlier(s.arrivals.next(), s.timeline.next())
	next = earlier(next, earlier(s.ends.next(), s.componentEnds.next()))
	if s.ops != nil {
		next = earlier(next, s.ops.next)
	}
	return earlier(next, s.timers.next())
}

// advance moves the clock, and applies all events of that instant.
func (s *simulation) advance(ctx context.Context, to time.Duration) error {
	s.now = s.epoch.Add(to)
	s.timers.advance(to)
	if s.change != nil && to >= s.opens {
		if err := s.applyChange(ctx); err != nil {
			return err
		}
	}
	if err := s.endComponents(to); err != nil {
		return err
	}
	if err := s.end(to); err != nil {
		return err
	}
	if err := s.submitBacklog(ctx); err != nil {
		return err
	}
	for s.arrivals.next() == to {
		if err := s.submit(ctx, s.arrivals.pop()); err != nil {
			return err
		}
	}
	if err := s.timeline.run(to); err != nil {
		return err
	}
	return s.follow()
}

// schedule runs a cycle if jobs are pending. A controller runs another after each plan that changes the state. To save
// time, this does so only if the plan has ended jobs, or has other effects; see startMatters.
func (s *simulation) schedule(ctx context.Context) error {
	calls := s.policies.calls
	calls.deferred, calls.standIn = false, s.config.Pace.standIn(s.elapsed())
	for s.waiting() > 0 || s.inGrace() {
		calls.overtook, s.again = 0, false
		if _, err := s.sched.Cycle(ctx); err != nil || s.ruleFailures.fatal != nil {
			return cmp.Or(err, s.ruleFailures.fatal)
		}
		calls.deferred = calls.deferred || s.sched.Gated()
		s.account.backfilled += calls.overtook
		before := s.stops
		if err := s.follow(); err != nil {
			return err
		}
		if s.stops == before && !s.again {
			break
		}
	}
	s.timers.plan(s)
	return nil
}

// Propose implements scheduler.Proposer.
func (s *simulation) Propose(_ context.Context, command core.Command) (core.Result, error) {
	plan, planned := command.(core.ApplyPlan)
	if planned && s.change != nil && s.change.isPlacing {
		plan.Plan = s.onlyEarlierStarts(plan.Plan)
		command = plan
	}
	if plan.Plan.Waits = nil; planned && plan.Plan.Empty() {
		return core.Planned{}, nil
	}
	result, err := s.apply(command)
	if err != nil || !planned {
		return result, err
	}
	victims := s.leaders(result.(core.Planned).Preempted)
	s.account.preemptions, s.victims = s.account.preemptions+len(victims), append(s.victims, victims...)
	for _, id := range result.(core.Planned).Started {
		if j := s.jobOf(s.store.View().Job(id)); j != nil && j.id == id {
			s.start(j)
			s.again = s.again || s.policies.limited || s.startMatters(j)
		} else { // a component, whose reservation may have kept other jobs from a policy that does not schedule it
			s.again = true
		}
	}
	s.again = s.again || len(victims) > 0 // the next cycle finds the end of their grace time
	return result, nil
}

// startMatters reports whether another job depends on a job's start, or may preempt it from a later time.
func (s *simulation) startMatters(j *job) bool {
	view := s.store.View()
	_, protectedUntil := s.classes.AsVictim(view.Rules(), view.Job(j.id), view.Job)
	return j.arrival.awaited || protectedUntil.After(s.now)
}

// apply applies a command as a controller does. One with the user's input also passes through the log's encoding,
// which normalizes it.
func (s *simulation) apply(command core.Command) (core.Result, error) {
	switch command.(type) {
	case core.ApplyPlan, core.ReportJobs, core.CancelJobs:
	default:
		data, err := wire.EncodeCommand(command)
		if err != nil {
			return nil, err
		}
		if command, err = wire.DecodeCommand(data); err != nil {
			return nil, err
		}
	}
	result, err := s.store.Apply(s.now, command)
	s.waiveLimits()
	if refused, ok := result.(error); ok {
		return nil, refused
	}
	return result, err
}
