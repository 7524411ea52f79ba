package gate

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/window"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/sdk/abi"
)

// site runs the stage on a real state, without a policy. Its nodes are n1, n2 and so on, with 4 CPUs and 400 MiB each.
type site struct {
	t     *testing.T
	store *state.Store
	now   time.Time
	gates []Gate

	size             int // of the window
	isForecast       bool
	seesAlternatives bool
	preemptions      []eligible.Preemption

	stage    Stage
	queue    eligible.Queue
	window   window.Window
	counter  Counter
	failures Failures
	changes  []core.StateChange // of the last pass
	requests []abi.GateRequest  // since the last pass began
}

var epoch = time.Unix(1_000_000, 0).UTC()

func newSite(t *testing.T, nodes int) *site {
	s := &site{t: t, store: state.New(), now: epoch, size: 100}
	for i := range nodes {
		s.register(fmt.Sprint("n", i+1), core.Resources{CPUs: 4, MemoryMiB: 400})
	}
	return s
}

func equal[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got, cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

func (s *site) apply(command core.Command) core.Result {
	s.t.Helper()
	data, err := wire.EncodeCommand(command)
	if err != nil {
		s.t.Fatal(err)
	}
	results, err := s.store.Apply(s.store.View().Index()+1, s.now, [][]byte{data})
	if _, refused := results[0].(error); err != nil || refused {
		s.t.Fatal(results, err)
	}
	return results[0]
}

func (s *site) register(name string, capacity core.Resources) {
	s.apply(core.RegisterNode{Name: name, Agent: name, Capacity: capacity})
}

func (s *site) specify(change func(*core.ClusterSpec)) {
	s.t.Helper()
	spec, index := s.store.View().Spec()
	change(&spec)
	s.apply(core.ReplaceSpec{Spec: spec, Seen: index, By: "root"})
}

// partitions replaces them. The first is the default.
func (s *site) partitions(all ...core.Partition) {
	s.t.Helper()
	all[0].Default = true
	s.specify(func(spec *core.ClusterSpec) { spec.Partitions = all })
}

type edit = func(*core.JobSpec)

func by(user string) edit        { return func(s *core.JobSpec) { s.User = user } }
func cpus(n uint32) edit         { return func(s *core.JobSpec) { s.CPUsPerTask = n } }
func wide(nodes uint32) edit     { return func(s *core.JobSpec) { s.Nodes, s.Tasks = nodes, nodes } }
func lasts(d time.Duration) edit { return func(s *core.JobSpec) { s.TimeLimit = d } }

// in names one partition, or a list.
func in(partitions string) edit {
	return func(s *core.JobSpec) {
		s.Partition, _, _ = strings.Cut(partitions, ",")
		if s.Partition != partitions {
			s.Terms = &core.Terms{Partitions: partitions}
		}
	}
}

func array(text string) edit {
	return func(s *core.JobSpec) { s.Array, _ = core.ParseArray(text) }
}

// submission asks for one CPU for an hour, for ann.
func submission(edits ...edit) core.Submission {
	spec := core.JobSpec{Name: "job", User: "ann", Partition: core.DefaultPartition, Nodes: 1, Tasks: 1, CPUsPerTask: 1, TimeLimit: time.Hour}
	for _, change := range edits {
		change(&spec)
	}
	return core.Submission{Spec: spec, Payload: core.Payload{Argv: []string{"true"}}}
}

func (s *site) submitAll(jobs []core.Submission) core.JobID {
	s.t.Helper()
	return s.apply(core.SubmitJobs{RequestKey: fmt.Sprint(s.store.View().Index()), Jobs: jobs}).(core.Submitted).Jobs[0]
}

func (s *site) submit(edits ...edit) core.JobID {
	s.t.Helper()
	return s.submitAll([]core.Submission{submission(edits...)})
}

func (s *site) submitMany(n int, edits ...edit) {
	s.t.Helper()
	s.submitAll(slices.Repeat([]core.Submission{submission(edits...)}, n))
}

func (s *site) submitHet(components ...core.Submission) core.JobID {
	s.t.Helper()
	core.JoinComponents(components)
	return s.submitAll(components)
}

func startOn(id core.JobID, nodes ...string) core.Start { return core.Start{Job: id, Nodes: nodes} }

func (s *site) start(id core.JobID, nodes ...string) {
	s.t.Helper()
	s.apply(core.ApplyPlan{Plan: core.Plan{Policy: "test@1", Starts: []core.Start{startOn(id, nodes...)}}})
	if job := s.job(id); job.State != core.JobRunning {
		s.t.Fatalf("job %d is %s", id, job.State)
	}
}

// run submits a job and starts it on a node.
func (s *site) run(node string, edits ...edit) core.JobID {
	s.t.Helper()
	id := s.submit(edits...)
	s.start(id, node)
	return id
}

func (s *site) finish(id core.JobID) {
	s.apply(core.ReportJobs{Reports: []core.JobReport{{Job: id, Attempt: s.job(id).Attempt, State: core.JobCompleted}}})
}

func selecting(id core.JobID) core.JobSelection {
	return core.JobSelection{Refs: []core.JobRef{{ID: id}}}
}

func (s *site) cancel(id core.JobID) {
	s.apply(core.CancelJobs{JobSelection: selecting(id), By: "root"})
}

// requeue makes a running job pending again.
func (s *site) requeue(id core.JobID) {
	s.apply(core.RequeueJobs{JobSelection: selecting(id), By: "root"})
	s.apply(core.ReportJobs{Reports: []core.JobReport{{Job: id, Attempt: s.job(id).Attempt, State: core.JobCancelled}}})
}

func (s *site) job(id core.JobID) *core.Job { return s.store.View().Job(id) }

type answerer = func(*abi.GateRequest, *abi.GateAnswer) error

// rule adds one, and returns it until the next is added.
func (s *site) rule(name string, answer answerer, inputs ...string) *Gate {
	s.gates = append(s.gates, Gate{Name: name, Inputs: inputs, Call: func(_ context.Context, r *abi.GateRequest) (a abi.GateAnswer, err error) {
		s.requests = append(s.requests, *r)
		if err = answer(r, &a); err != nil {
			return abi.GateAnswer{}, err
		}
		return a, nil
	}})
	return &s.gates[len(s.gates)-1]
}

// each answers about one job at a time.
func each(answer func(abi.GateJob, *abi.GateRequest, *abi.GateAnswer)) answerer {
	return func(r *abi.GateRequest, a *abi.GateAnswer) error {
		for _, job := range r.Jobs {
			answer(job, r, a)
		}
		return nil
	}
}

// apart is a rule that keeps a job off the nodes of other users' jobs.
func apart(job abi.GateJob, r *abi.GateRequest, a *abi.GateAnswer) {
	for _, other := range r.Running {
		if other.User != job.User {
			a.Exclude(other.Nodes, "another user", job.ID)
		}
	}
}

// limited is a rule that counts CPUs by a key, and lets each key have so many.
func limited(most float64, keyOf func(abi.GateJob) string) answerer {
	return func(r *abi.GateRequest, a *abi.GateAnswer) error {
		planned := map[string]float64{}
		for i, job := range r.Jobs {
			key, amount := keyOf(job), float64(job.CPUs)
			exceeds := r.Counts[key]+planned[key]+amount > most
			switch {
			case r.Counting:
				a.Counted = append(a.Counted, abi.JobAmount{Index: uint32(i), Key: key, Amount: amount})
			case r.Starting && exceeds:
				a.Review = &abi.StartReview{Allowed: uint32(i), Reason: "too many"}
				return nil
			case r.Starting:
				planned[key] += amount
			case exceeds:
				a.Defer(job.ID, "too many")
			}
		}
		return nil
	}
}

func perUser(job abi.GateJob) string { return job.User }
func overall(abi.GateJob) string     { return "all" }

func (s *site) scope() eligible.Scope {
	return eligible.Scope{
		Source: s.store.View(), Now: s.now, SeesAlternatives: s.seesAlternatives, Preemptions: s.preemptions,
		Schedules: func(core.JobID) bool { return true },
	}
}

func (s *site) cycle() Cycle {
	c := Cycle{Gates: s.gates, View: s.store.View(), Failures: &s.failures}
	c.Counts = s.counter.Update(s.t.Context(), c, s.scope())
	c.Forecast = s.isForecast
	return c
}

// pass runs Select, and returns the window, such as "2@n1,n2 3/debug@n1". A job with several starts is "4x3@n1".
func (s *site) pass() string {
	s.t.Helper()
	c := s.cycle()
	s.requests = nil
	s.queue.Update(s.scope())
	var err error
	s.changes, err = s.stage.Select(s.t.Context(), c, &s.queue, &s.window, window.Options{Size: s.size})
	if err != nil {
		s.t.Fatal(err)
	}
	var jobs []string
	for _, job := range s.window.Jobs {
		text := job.ID.String()
		if job.Count > 1 {
			text += fmt.Sprint("x", job.Count)
		}
		if job.Spec.Partition != core.DefaultPartition {
			text += "/" + job.Spec.Partition
		}
		var nodes []string
		for row := range s.queue.Match.Sets.Nodes(job.Set).All() {
			nodes = append(nodes, s.queue.Nodes.List[row].Name)
		}
		jobs = append(jobs, text+"@"+strings.Join(nodes, ","))
	}
	return strings.Join(jobs, " ")
}

func (s *site) offers(want string) {
	s.t.Helper()
	if got := s.pass(); got != want {
		s.t.Errorf("the window has %q, want %q; deferred: %q", got, want, s.deferred())
	}
}

// deferred returns the deferrals of the last pass, such as "2 quota: too many until 1h0m0s".
func (s *site) deferred() (all []string) {
	for _, d := range s.stage.Deferred {
		text := fmt.Sprint(d.Job, " ", d.Reason)
		if !d.Until.IsZero() {
			text += fmt.Sprint(" until ", d.Until.Sub(epoch))
		}
		if d.IsBehindClaim {
			text += " behind a claim"
		}
		all = append(all, text)
	}
	return all
}

func (s *site) defers(want ...string) {
	s.t.Helper()
	equal(s.t, "deferrals", s.deferred(), want)
}

// asked returns the jobs of each request since the last pass began.
func (s *site) asked() string {
	var calls []string
	for _, r := range s.requests {
		var ids []uint64
		for _, job := range r.Jobs {
			ids = append(ids, job.ID)
		}
		calls = append(calls, fmt.Sprint(ids))
	}
	return strings.Join(calls, "")
}

// reason returns the one that the last pass has given a job.
func (s *site) reason(id core.JobID) (text string) {
	for _, wait := range s.queue.Waits {
		if wait.Job == id {
			text = strings.TrimSpace(string(wait.Reason) + " " + wait.Message)
		}
	}
	return text
}

// describePlan returns its starts and preemptions, such as "2 3 4-1,5", where 1 and 5 are the victims of 4.
func describePlan(plan *core.Plan) string {
	var all []string
	for _, start := range plan.Starts {
		all = append(all, start.Job.String())
	}
	for _, preempt := range plan.Preempts {
		var victims []string
		for _, id := range preempt.Victims {
			victims = append(victims, id.String())
		}
		all = append(all, preempt.Job.String()+"-"+strings.Join(victims, ","))
	}
	return strings.Join(all, " ")
}

func (s *site) review(plan core.Plan) string {
	s.stage.Review(s.t.Context(), s.cycle(), &s.queue, &plan)
	return describePlan(&plan)
}

func planOf(starts ...core.Start) core.Plan { return core.Plan{Starts: starts} }
