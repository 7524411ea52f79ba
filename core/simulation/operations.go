package simulation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
)

// Operations adds automations, node faults and restarts to a simulation.
type Operations struct {
	Automations []Automation // with the grants that they request

	Faults []Fault
	// Crash takes a faulty node down, and requeues its jobs. Otherwise the node fails a health check, and its jobs hang
	// until they are requeued: by an automation, at their time limit, or at the end of the fault.
	Crash bool

	// Outages is the number of shared outages, at random times. In each, OutageNodes consecutive nodes (0: all) fail one
	// health check for OutageTime, although they and their jobs are sound.
	Outages, OutageNodes int
	OutageTime           time.Duration

	FailingJobs int    // further jobs, which fail within seconds on any node
	Seed        uint64 // of Outages and FailingJobs

	Checkpoint time.Duration // a job saves its work at this interval; 0: it restarts from the beginning
	Restart    time.Duration // without progress at the start of each attempt but the first
	Boot       time.Duration // of a node that is powered up or rebooted

	// PreemptingUsers have their jobs in a partition of a higher tier, which preempts all other jobs.
	PreemptingUsers []string
}

// OperationsResult is the outcome of Operations, up to the end of the last job.
type OperationsResult struct {
	Allocated float64 // CPU seconds; Result.Busy is the useful part
	Powered   float64 // node seconds in any state but powered down
	Idle      float64 // the part of Powered without a job

	Faults, Boots       int
	Restarts, Cancelled int // of jobs; restarts include those after a preemption
	Actions, Refused    int // of automations

	Outages, Failed int // shared outages, and Operations.FailingJobs that have ended

	// HealthyDrained counts the nodes that an automation has kept drained for an hour without a fault, an outage or a job.
	HealthyDrained int
	// Interrupted counts how often an automation requeued a job that was making progress, and InterruptedWork the CPU
	// seconds that this lost since the last checkpoints and for the restarts.
	Interrupted     int
	InterruptedWork float64

	// UsefulTime is, by user, the fraction of the time from submission to end in which jobs did work that they kept.
	// Jobs are weighted by their CPUs.
	UsefulTime map[string]float64
}

const (
	// maxRounds bounds the calls of an automation at one instant.
	maxRounds = 10_000

	highPartition = "high"
)

// operations is the part of a simulation that Operations describes.
type operations struct {
	*Operations
	s *simulation

	runners []runner
	nodes   nodeFaults
	jobs    map[core.JobID]*progress // of those that have started and are not over
	held    []core.JobID             // those whose end is held open
	users   map[string]*userTime

	next      time.Duration // of the next event here, or none
	recovery  time.Duration // when a requeued job next stops keeping its nodes, or none
	scheduled uint64        // the state's index after the last cycle

	measured            time.Duration // totals is complete up to here
	busy, powered, idle float64       // CPUs and nodes since then
	totals, result      OperationsResult
	backfilled          int // without the planned starts that wait for power, which are planned again
}

// automations returns those of the specification, and then those of the operations.
func (s *simulation) automations() []Automation {
	if s.config.Operations == nil {
		return s.config.Automations
	}
	return slices.Concat(s.config.Automations, s.config.Operations.Automations)
}

// beginOperations sets up Config.Operations and the automations, if there are any.
func (s *simulation) beginOperations() error {
	if s.config.Operations == nil && len(s.config.Automations) == 0 {
		return nil
	}
	o := &operations{
		Operations: cmp.Or(s.config.Operations, &Operations{}), s: s, jobs: map[core.JobID]*progress{}, users: map[string]*userTime{},
		next: none, recovery: none, measured: s.opens,
	}
	if s.ops = o; min(o.Checkpoint, o.Restart, o.Boot) < 0 {
		return core.Errorf(core.Invalid, "the checkpoint interval, the restart time and the boot time must not be negative")
	}
	if err := o.beginFaults(); err != nil {
		return err
	}
	if err := o.beginOutages(); err != nil {
		return err
	}
	return o.beginAutomations()
}

// addHighPartition adds the partition of the preempting users, if there are any.
func (o *Operations) addHighPartition(s *simulation, spec *core.ClusterSpec) error {
	if o == nil || len(o.PreemptingUsers) == 0 {
		return nil
	}
	if s.config.Spec != nil {
		return core.Errorf(core.Invalid, "preempting users cannot be added to a specification: give it a partition of a higher tier")
	}
	for _, user := range o.PreemptingUsers {
		if !slices.ContainsFunc(s.workload.Requests, func(r Request) bool { return r.Parts[0].Spec.User == user }) {
			return core.Errorf(core.Invalid, "the preempting user %.80q has no job in the workload", user)
		}
	}
	spec.Partitions = slices.DeleteFunc(spec.Partitions, func(p core.Partition) bool { return p.Name == highPartition })
	spec.Partitions = append([]core.Partition{{Name: highPartition, Tier: 1}}, spec.Partitions...)
	return nil
}

// amend makes a job restart after a fault, and gives it the partition of its user.
func (o *Operations) amend(spec *core.JobSpec) {
	if o == nil {
		return
	}
	if spec.Requeue = !spec.NoRequeue; slices.Contains(o.PreemptingUsers, spec.User) {
		spec.Partition = highPartition
		if spec.Terms != nil {
			spec.Terms.Partitions = ""
		}
	}
}

// settle lets the nodes, the automations and the scheduler react to each other until they have no more to do now.
func (s *simulation) settle(ctx context.Context) error {
	o := s.ops
	if o == nil {
		return s.schedule(ctx)
	}
	o.measure()
	due := s.policies.deferred || s.timers.rang || (o.recovery != none && o.recovery <= o.now()) // time alone can change the plan
	if err := errors.Join(o.replayFaults(), o.expireHung()); err != nil {
		return err
	}
	for range maxRounds {
		index := s.store.View().Index()
		if err := o.react(ctx); err != nil {
			return err
		}
		if due || s.store.View().Index() != o.scheduled {
			if err := s.schedule(ctx); err != nil {
				return err
			}
			due, o.scheduled = false, s.store.View().Index()
		}
		if s.store.View().Index() == index && !o.runnerDue() {
			o.survey()
			return nil
		}
	}
	return fmt.Errorf("the automations are still acting after %d calls at the same instant", maxRounds)
}

func (o *operations) now() time.Duration { return o.s.elapsed() }

// measure adds the time since the last event to the totals.
func (o *operations) measure() {
	seconds := (o.now() - o.measured).Seconds()
	o.measured = o.now()
	o.totals.Allocated += o.busy * seconds
	o.totals.Powered += o.powered * seconds
	o.totals.Idle += o.idle * seconds
	o.countNeedlessDrains()
}

// survey notes what holds until the next event, and finds that event.
func (o *operations) survey() {
	o.busy, o.powered, o.idle, o.next = float64(o.s.account.busy), 0, 0, none
	for node := range o.s.store.View().Nodes() {
		o.noteDrain(node)
		if o.next = earlier(o.next, o.bootEnd(node)); node.Power.State == core.PoweredDown {
			continue
		}
		if o.powered++; node.Jobs == 0 {
			o.idle++
		}
	}
	if len(o.nodes.events) > 0 {
		o.next = earlier(o.next, o.nodes.events[0].at)
	}
	for i := range o.runners {
		o.next = earlier(o.next, o.runners[i].due)
	}
	for call := range o.s.store.View().CommandCalls() {
		o.next = earlier(o.next, o.dueTime(call))
	}
	o.surveyJobs()
	if o.s.opens+o.s.account.last == o.now() {
		o.result = o.totals
	}
}

func (o *operations) outcome() *OperationsResult {
	o.result.UsefulTime = map[string]float64{}
	for name, user := range o.users {
		if o.result.UsefulTime[name] = 1; user.total > 0 {
			o.result.UsefulTime[name] = user.useful / user.total
		}
	}
	return &o.result
}
