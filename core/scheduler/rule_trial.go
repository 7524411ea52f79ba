package scheduler

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/gate"
	"github.com/rowelhq/rowel/core/state"
)

// maxTrialJobs bounds the jobs of each kind in TryRule.
const maxTrialJobs = 50

// shortTrial is the time limit of most trial jobs.
const shortTrial = 10 * time.Minute

// TryRule calls a rule that is not active yet: with a job for each partition, QOS and account of a specification, which
// is the cluster's if nil, and with recent jobs. It has no effect. An error means that the rule fails for all of them,
// or has a mistake in its text; other failures are warnings. Any goroutine may call it.
func (s *Scheduler) TryRule(ctx context.Context, rule Gate, spec *core.ClusterSpec) (warnings []string, _ error) {
	view := s.view()
	rules, scope := view.Rules(), s.scopeOf(assignment{}, view, s.clock())
	if spec != nil {
		rules = cluster.New(spec)
	}
	jobs := recentJobs(view)
	firstMadeUp := core.JobID(1)
	for _, job := range jobs {
		firstMadeUp = max(firstMadeUp, job.ID+1)
	}
	for i, request := range trialRequests(rules) {
		jobs = append(jobs, &core.Job{
			ID: firstMadeUp + core.JobID(i), Spec: request, State: core.JobPending, Priority: request.Priority(),
			SubmittedAt: scope.Now.Add(-time.Minute),
		})
	}
	describe := func(job *core.Job) string {
		name := "a job"
		if job.ID < firstMadeUp {
			name = "job " + job.ID.String()
		}
		r := job.Spec
		return fmt.Sprintf("%s with user %q, account %q, QOS %q, partition %q and GRES %q", name, r.User, r.Account, r.QOS, r.Partition, r.Gres)
	}
	return gate.Try(ctx, s.newCycle(view), gate.Gate(rule), scope, jobs, describe)
}

// recentJobs returns the newest jobs of the state as if they were pending.
func recentJobs(view *state.View) (jobs []*core.Job) {
	for _, phase := range []iter.Seq[*core.Job]{view.Pending(), view.Allocated(), finishedJobs(view)} {
		var last []*core.Job
		for job := range phase {
			if last = append(last, job); len(last) > maxTrialJobs {
				last = last[1:]
			}
		}
		for _, job := range last {
			jobs = append(jobs, &core.Job{ID: job.ID, Spec: job.Spec, State: core.JobPending, Priority: job.Spec.Priority(), SubmittedAt: job.SubmittedAt})
		}
	}
	return jobs
}

func finishedJobs(view *state.View) iter.Seq[*core.Job] {
	return func(yield func(*core.Job) bool) {
		for job := range view.Jobs() {
			if job.State.Terminal() && !yield(job) {
				return
			}
		}
	}
}

// trialRequests returns small, large and unlimited requests for each partition, and a small one for each QOS and account. What
// one does not name is its user's default.
func trialRequests(rules *cluster.Rules) (requests []*core.JobSpec) {
	spec, user := rules.Spec(), trialUser(rules, nil)
	add := func(r core.JobSpec) {
		r.MemoryMiB = 1024
		requests = append(requests, trialRequest(rules, user, r))
	}
	for _, p := range firstOf(spec.Partitions) {
		if p.MaxTime == 0 && p.TimeLimit == 0 {
			add(core.JobSpec{Partition: p.Name, TimeLimit: core.Unlimited})
		}
		add(core.JobSpec{Partition: p.Name, TimeLimit: shortTrial})
		add(core.JobSpec{Partition: p.Name, Nodes: 2, Gres: "gpu:1", TimeLimit: 48 * time.Hour})
	}
	for _, q := range firstOf(spec.QOS) {
		add(core.JobSpec{QOS: q.Name, TimeLimit: shortTrial})
	}
	for _, a := range firstOf(spec.Accounts) {
		add(core.JobSpec{Account: a.Name, TimeLimit: shortTrial})
	}
	return requests
}

// trialUser returns a user of the specification other than root and some others, or else a synthetic one.
func trialUser(rules *cluster.Rules, except []string) string {
	for _, user := range rules.Spec().Users {
		if user.Name != "root" && !slices.Contains(except, user.Name) {
			return user.Name
		}
	}
	return "trial"
}

// trialRequest completes a request with one CPU for each node, and with its user's defaults.
func trialRequest(rules *cluster.Rules, user string, r core.JobSpec) *core.JobSpec {
	r.Name, r.User, r.UID, r.GID = "trial", user, 60000, 60000
	r.Nodes, r.CPUsPerTask = cmp.Or(r.Nodes, 1), 1
	r.Tasks = r.Nodes
	rules.Assign(&r)
	if accounts := rules.Spec().Accounts; r.Account == "" && len(accounts) > 0 {
		r.Account = accounts[0].Name
	}
	return &r
}

func firstOf[T any](list []T) []T { return list[:min(len(list), maxTrialJobs)] }
