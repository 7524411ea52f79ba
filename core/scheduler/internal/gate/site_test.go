package gate

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
	"github.com/rowelhq/rowel/core/scheduler/internal/window"
	"github.com/rowelhq/rowel/sdk/abi"
)

// site runs the stage on a real state, without a policy.
type site struct {
	*sitetest.Site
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

var epoch = sitetest.Epoch

func newSite(t *testing.T, nodes int) *site {
	return &site{Site: sitetest.New(t, nodes), size: 100}
}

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
		Source: s.View(), Now: s.Now, SeesAlternatives: s.seesAlternatives, Preemptions: s.preemptions,
		Schedules: func(core.JobID) bool { return true },
	}
}

func (s *site) cycle() Cycle {
	c := Cycle{Gates: s.gates, View: s.View(), Failures: &s.failures}
	c.Counts = s.counter.Update(s.T.Context(), c, s.scope())
	c.Forecast = s.isForecast
	return c
}

// pass runs Select, and returns the window, such as "2@n1,n2 3/debug@n1". A job with several starts is "4x3@n1".
func (s *site) pass() string {
	s.T.Helper()
	c := s.cycle()
	s.requests = nil
	s.queue.Update(s.scope())
	var err error
	s.changes, err = s.stage.Select(s.T.Context(), c, &s.queue, &s.window, window.Options{Size: s.size})
	if err != nil {
		s.T.Fatal(err)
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
	s.T.Helper()
	if got := s.pass(); got != want {
		s.T.Errorf("the window has %q, want %q; deferred: %q", got, want, s.deferred())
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
	s.T.Helper()
	sitetest.Equal(s.T, "deferrals", s.deferred(), want)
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
	s.stage.Review(s.T.Context(), s.cycle(), &s.queue, &plan)
	return describePlan(&plan)
}

func planOf(starts ...core.Start) core.Plan { return core.Plan{Starts: starts} }
