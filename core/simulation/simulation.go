package simulation

import (
	"cmp"
	"container/heap"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// Nodes are so many equal nodes.
type Nodes struct {
	Count    int
	Capacity core.Resources
}

// Identity is the name and the labels of a node.
type Identity struct {
	Name   string // empty: n000001, n000002 and so on
	Labels map[string]string
}

// Config is what a simulation needs beside the trace.
type Config struct {
	Identities []Identity // optional, one for each node in order

	Operations *Operations // nil: nodes never fail, and no automation runs

	Nodes    []Nodes
	Policy   *plugin.Plugin
	Fallback *plugin.Plugin // decides a cycle in which the policy fails
	Progress func(jobs int) // hears how many are over; nil: nobody does

	// Feeds holds the content of data feeds by name. They are put when the simulation starts.
	Feeds map[string][]byte

	// Gates run in this order in front of the policy and the fallback.
	Gates []*plugin.Plugin

	Name string // for the result; empty: the policy's
}

// epoch is when every simulation begins: 2000 began on a Saturday, as good as any.
var epoch = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

// forgetEvery is after how many jobs the state forgets those that are over, as the leader has it do.
const forgetEvery = 2000

// simulation is a cluster that lives through a trace. It is the scheduler's way to the state.
type simulation struct {
	config Config
	trace  *Trace
	store  *state.Scratch
	now    time.Time
	widest uint32 // CPUs of the largest node

	submitted int                // jobs of the trace, from its start
	indices   map[core.JobID]int // of the jobs that are not over -> in the trace
	failing   map[int]bool       // by that index: it is one of Operations.FailingJobs
	ends      ends
	forgotten int // jobs that were over when the state last forgot
	account   account
	ops       *operations // nil without Config.Operations

	componentEnds ends // of the components that end before their leaders
	startedWhole  bool // the last cycle has started a heterogeneous job

	preempted []core.JobID    // by the last plan
	retry     time.Duration   // the time until the policy is called without an event; 0: it is not
	delays    []time.Duration // when requeued jobs may start again, ascending
	delayed   bool            // one of those times is now
	gateFault error
}

// Run lets the trace happen on a cluster, and says what came of it. The policy is asked whenever jobs came or ended,
// once for all that did in one second. An error means that the simulation itself failed, or that ctx is done.
func Run(ctx context.Context, trace *Trace, config Config) (*Result, error) {
	policy := &observed{Plugin: config.Policy}
	s, sched, err := begin(trace, config, policy)
	if err != nil {
		return nil, err
	}
	for s.unfinished() {
		if err := s.advance(); err != nil {
			return nil, err
		}
		if err := s.settle(ctx, sched, policy); err != nil {
			return nil, fmt.Errorf("at %v of the trace: %w", s.now.Sub(epoch), err)
		}
		s.account.note(s)
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
	}
	return s.account.result(s, policy, sched.Stats()), nil
}

// A policy that defers jobs may be waiting for a time. It is called again at doubling intervals between these.
const (
	firstRetry = 5 * time.Minute
	lastRetry  = 7 * 24 * time.Hour
)

// schedule runs a cycle if jobs are pending, and another after each that preempts or starts a heterogeneous job.
// The reservation of that job may have kept other jobs from a policy that does not schedule it.
func (s *simulation) schedule(ctx context.Context, sched *scheduler.Scheduler, policy *observed) error {
	policy.deferred = false
	for s.waiting() > 0 {
		policy.overtook, s.startedWhole = 0, false
		if _, err := sched.Cycle(ctx); err != nil || s.gateFault != nil {
			return cmp.Or(err, s.gateFault)
		}
		policy.deferred = policy.deferred || sched.Gated()
		s.account.backfilled += policy.overtook
		if len(s.preempted) == 0 && !s.startedWhole {
			break
		}
		if err := s.requeuePreempted(); err != nil {
			return err
		}
	}
	if s.retry = max(2*s.retry, firstRetry); !policy.deferred || s.retry > lastRetry {
		s.retry = 0
	}
	return nil
}

// begin makes the cluster and its scheduler.
func begin(trace *Trace, config Config, policy *observed) (*simulation, *scheduler.Scheduler, error) {
	s := &simulation{config: config, trace: trace, store: state.NewScratch(), now: epoch, indices: map[core.JobID]int{}}
	if err := s.register(); err != nil {
		return nil, nil, err
	}
	for name, content := range config.Feeds {
		if _, err := s.apply(core.PutFeed{Name: name, SHA256: fmt.Sprintf("%x", sha256.Sum256(content)), Content: content}); err != nil {
			return nil, nil, err
		}
	}
	s.account.begin(s)
	return s, scheduler.New(scheduler.Config{SkipReasons: true, Gates: s}, s.store.View, s, seat{policy}, &observed{Plugin: config.Fallback},
		func() time.Time { return s.now }, hclog.NewNullLogger()), nil
}

// register makes the nodes.
func (s *simulation) register() error {
	number := 0
	for _, nodes := range s.config.Nodes {
		s.widest = max(s.widest, nodes.Capacity.CPUs)
		for range nodes.Count {
			node := core.RegisterNode{Name: fmt.Sprintf("n%06d", number+1), Agent: "simulated", Capacity: nodes.Capacity.Divided()}
			if given := s.config.Identities; number < len(given) {
				node.Name, node.Labels = cmp.Or(given[number].Name, node.Name), given[number].Labels
			}
			number++
			if _, err := s.apply(node); err != nil {
				return err
			}
		}
	}
	if err := s.setPeerPreemption(true); err != nil {
		return err
	}
	return s.beginOperations()
}

// advance moves the clock to the next event and applies all events of that second.
func (s *simulation) advance() error {
	next := time.Duration(-1)
	if s.submitted < len(s.trace.Jobs) {
		next = s.trace.Jobs[s.submitted].Submit
	}
	if len(s.ends) > 0 && (next < 0 || s.ends[0].at < next) {
		next = s.ends[0].at
	}
	if len(s.componentEnds) > 0 {
		next = earlier(next, s.componentEnds[0].at)
	}
	if s.ops != nil {
		next = earlier(next, s.ops.next)
	}
	if len(s.delays) > 0 {
		next = earlier(next, s.delays[0])
	}
	if at := s.now.Sub(epoch) + s.retry; s.retry > 0 && (next < 0 || at < next) {
		next = at
	} else {
		s.retry = 0
	}
	s.now = epoch.Add(next)
	over, _ := slices.BinarySearch(s.delays, next+1)
	s.delays, s.delayed = s.delays[over:], over > 0
	if err := cmp.Or(s.endComponents(next), s.end(next)); err != nil {
		return err
	}
	for s.submitted < len(s.trace.Jobs) && s.trace.Jobs[s.submitted].Submit <= next {
		if err := s.submit(next); err != nil {
			return err
		}
	}
	return nil
}

// end reports the jobs that are over.
func (s *simulation) end(now time.Duration) error {
	var report core.ReportJobs
	for len(s.ends) > 0 && s.ends[0].at <= now {
		id := heap.Pop(&s.ends).(end).job
		exit := s.report(id, core.JobCompleted)
		if s.failing[s.indices[id]] {
			exit.State, exit.ExitCode = core.JobFailed, 1
		}
		report.Reports = append(report.Reports, exit)
	}
	if len(report.Reports) == 0 {
		return nil
	}
	if _, err := s.apply(report); err != nil {
		return err
	}
	for i := range report.Reports {
		id := report.Reports[i].Job
		if err := s.exit(id); err != nil {
			return err
		}
		if s.ops != nil && s.store.View().Job(id).EndHeld() {
			s.ops.hold(id)
		} else {
			s.finish(id)
		}
	}
	if s.config.Progress != nil {
		s.config.Progress(len(s.account.waits))
	}
	if over := len(s.account.waits); over-s.forgotten >= forgetEvery {
		s.forgotten = over
		_, err := s.apply(core.Forget{EndedBefore: s.now, HistoryIndex: s.store.View().ConsumedIndex()})
		return err
	}
	return nil
}

// finish accounts for a job that has exited by itself.
func (s *simulation) finish(id core.JobID) {
	if s.failing[s.indices[id]] {
		s.ops.totals.Failed++
		s.ops.drop(id)
		return
	}
	s.ops.finish(id)
	s.account.end(s, id)
	delete(s.indices, id)
}

func (s *simulation) report(id core.JobID, state core.JobState) core.JobReport {
	return core.JobReport{Job: id, Attempt: s.store.View().Job(id).Attempt, State: state}
}

// submit queues the jobs that come now, as many as one command takes.
func (s *simulation) submit(now time.Duration) error {
	first := s.submitted
	submission := core.SubmitJobs{RequestKey: fmt.Sprint(first)}
	for ; s.submitted < len(s.trace.Jobs) && s.trace.Jobs[s.submitted].Submit <= now; s.submitted++ {
		parts := s.submissionsOf(&s.trace.Jobs[s.submitted])
		if s.submitted > first && len(submission.Jobs)+len(parts) > core.MaxSubmissions {
			break
		}
		submission.Jobs = append(submission.Jobs, parts...)
	}
	result, err := s.apply(submission)
	if err != nil {
		return fmt.Errorf("job %d of the trace or one after it: %w", first+1, err)
	}
	for i, id := range result.(core.Submitted).Jobs {
		if submission.Jobs[i].Spec.On().HetOffset == 0 {
			s.indices[id] = first
			first++
		}
	}
	return nil
}

// waiting returns how many jobs wait.
func (s *simulation) waiting() int { return len(s.indices) - len(s.ends) }

// Propose implements scheduler.Proposer.
func (s *simulation) Propose(_ context.Context, command core.Command) (core.Result, error) {
	plan, planned := command.(core.ApplyPlan)
	if planned && len(plan.Plan.Starts)+len(plan.Plan.Preempts)+len(plan.Plan.State) == 0 {
		return core.Planned{}, nil
	}
	result, err := s.apply(command)
	if err != nil {
		return nil, err
	}
	if planned {
		s.preempted = s.leaders(append(s.preempted, result.(core.Planned).Preempted...))
		for _, id := range result.(core.Planned).Started {
			index, leads := s.indices[id]
			if !leads {
				s.startedWhole = true
				continue
			}
			job := &s.trace.Jobs[index]
			run := job.duration()
			at := s.now.Sub(epoch) + run
			if s.ops != nil {
				at = s.ops.start(id, run)
			}
			s.account.start(s, id, at-run-job.Submit, run)
			heap.Push(&s.ends, end{at, id})
			s.planComponentEnds(id, at)
		}
	}
	return result, nil
}

// apply applies a command as a controller does. One with the user's input also passes through the log's encoding,
// which normalizes it.
func (s *simulation) apply(command core.Command) (core.Result, error) {
	switch command.(type) {
	case core.ApplyPlan, core.ReportJobs:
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
	if refused, ok := result.(error); ok {
		return nil, refused
	}
	return result, err
}

// ends is a heap of the jobs that run by when they will be over.
type ends []end

type end struct {
	at  time.Duration
	job core.JobID
}

func (e ends) Len() int { return len(e) }

func (e ends) Less(a, b int) bool {
	return e[a].at < e[b].at || e[a].at == e[b].at && e[a].job < e[b].job
}

func (e ends) Swap(a, b int) { e[a], e[b] = e[b], e[a] }

// Push implements heap.Interface.
func (e *ends) Push(x any) { *e = append(*e, x.(end)) }

// Pop implements heap.Interface.
func (e *ends) Pop() any {
	last := (*e)[len(*e)-1]
	*e = (*e)[:len(*e)-1]
	return last
}
