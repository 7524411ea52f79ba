package state

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// budgeted returns a cluster in which ann's jobs go to the account lab and the QOS normal.
func budgeted(t *testing.T, change func(qos *core.QOS, account, member *core.Limits)) *replica {
	r := newReplica(t)
	r.addNode("n1", 8, 8000)
	r.automate("bank")
	r.bill(func(s *core.ClusterSpec) {
		s.Licenses, s.QOS = "matlab:4", []core.QOS{{Name: "normal"}}
		s.Accounts = []core.Account{{Name: "lab", Parent: "science", DefaultQOS: "normal"}, {Name: "science"}}
		s.Users = []core.User{{Name: "ann", Accounts: []core.Membership{{Account: "lab"}}}}
		change(&s.QOS[0], &s.Accounts[1].Limits, &s.Users[0].Accounts[0].Limits)
	})
	return r
}

// fund gives every budget its allowance.
func (r *replica) fund() {
	for h := range r.View().Rules().Budgeted() {
		for resource := range h.Minutes.Amounts() {
			r.accepted(actions(r.View(), "bank", core.Action{Kind: core.ActionAllow, Holder: h.Name, Resource: resource}))
		}
	}
}

// startReason starts a job of one hour, 1 CPU, 100 MiB and a license, or returns its pending reason.
func (r *replica) startReason() core.Reason {
	r.t.Helper()
	id := r.submit(job(func(s *core.JobSpec) { s.MemPerCPU, s.Terms = 100, &core.Terms{Licenses: "matlab:1"} }))[0]
	spec := r.View().Job(id).Spec
	size := cluster.Asked(spec, 1)
	_, why := r.View().Rules().Affords(spec, &size, r.View().AllowancesFor(spec))
	if planned := r.plan(core.Start{Job: id, Nodes: []string{"n1"}}); (len(planned.Started) == 1) != (why.Reason == "") {
		r.t.Fatalf("the reason is %q, but Apply says %v", why.Reason, planned.Refused)
	}
	return why.Reason
}

func TestBudgetsOfEveryResourceAndHolder(t *testing.T) {
	for budget, reason := range map[core.Budget]string{
		"cpu=119": "GrpCPUMinutesLimit", "mem=11999": "GrpMemMinutes", "node=60": "GrpNodeMinutes", "billing=60": "GrpBillingMinutes",
		"license/matlab=60,gres/gpu=0": "GrpLicenseMinutes",
	} {
		for holder, prefix := range []string{"QOS", "Assoc", "Assoc"} {
			r := budgeted(t, func(qos *core.QOS, account, member *core.Limits) {
				[]*core.Limits{&qos.Limits, account, member}[holder].Budget = budget
			})
			wanted := core.Reason(strings.Replace(prefix+reason, "QOSGrpMem", "QOSGrpMemory", 1))
			want(t, "before it is counted", r.startReason(), wanted)
			r.fund()
			want(t, "the first job", r.startReason(), "")
			want(t, "the second job", r.startReason(), wanted)
		}
	}
}

func TestChangedBudgetHoldsWithoutItsAutomation(t *testing.T) {
	r := budgeted(t, func(qos *core.QOS, _, _ *core.Limits) { qos.Limits.Budget = "cpu=600" })
	r.fund()
	for _, step := range []struct {
		budget core.Budget
		reason core.Reason
	}{{"cpu=0", "QOSGrpCPUMinutesLimit"}, {"cpu=60", ""}, {"cpu=119", "QOSGrpCPUMinutesLimit"}, {"cpu=120", ""}, {"", ""}} {
		r.bill(func(s *core.ClusterSpec) {
			s.QOS = []core.QOS{{Name: "normal", Limits: core.Limits{Budget: step.budget}}}
		})
		want(t, string(step.budget), r.startReason(), step.reason)
	}
}

func TestWallBudgetReservesNothing(t *testing.T) {
	for budget, reason := range map[core.Budget]core.Reason{"wall=60": "", "wall=59": "AssocGrpWallLimit"} {
		r := budgeted(t, func(_ *core.QOS, account, _ *core.Limits) { account.Budget = budget })
		r.fund()
		want(t, string(budget), []core.Reason{r.startReason(), r.startReason()}, []core.Reason{reason, reason})
	}
}

func TestBudgetOfAQOSReplacesTheAccountsAndScalesUsage(t *testing.T) {
	r := budgeted(t, func(qos *core.QOS, account, _ *core.Limits) {
		qos.OverridesAccounts, qos.UsageFactor, qos.Limits.Budget, account.Budget = true, 200, "cpu=179", "cpu=0"
	})
	r.fund()
	want(t, "reasons", []core.Reason{r.startReason(), r.startReason()}, []core.Reason{"", "QOSGrpCPUMinutesLimit"})
	want(t, "the account's allowance", r.View().Allowance("account:science", "cpu").Left, -7200)
}

func TestFairShareUsageIsTheSumOfElapsedTimes(t *testing.T) {
	r, random := newReplica(t), rand.New(rand.NewPCG(1, 2))
	r.addNode("n1", 8, 8000)
	r.bill(func(s *core.ClusterSpec) {
		s.Priority = core.PriorityRules{HalfLife: core.Duration(core.MaxTimeLimit), Billing: core.Billing{CPU: 1000, GiB: 2000}}
	})
	pause := func() { r.now = r.now.Add(time.Duration(random.Int64N(int64(3 * time.Second)))) }
	var billed uint64
	for i := range 200 {
		id := r.mustStart(r.submit(job(func(s *core.JobSpec) { s.MemPerCPU = 1024 }))[0], "n1")
		selection := core.JobSelection{Refs: []core.JobRef{whole(id)}}
		for _, command := range []core.Command{core.SuspendJobs{JobSelection: selection}, core.ResumeJobs{JobSelection: selection}}[:i%3] {
			pause()
			r.apply(command)
		}
		pause()
		report := core.JobReport{Job: id, Attempt: 1, State: core.JobCompleted}
		if i%2 == 0 { // it has ended some time before its report
			report.EndedAt = r.now.Add(-time.Duration(random.Int64N(int64(2 * time.Second))))
		}
		r.apply(core.ReportJobs{Reports: []core.JobReport{report}})
		ended := r.View().Job(id)
		if i%3 == 0 {
			want(t, "elapsed seconds", int64(ended.Elapsed(r.now)/time.Second), ended.EndedAt.Unix()-ended.StartedAt.Unix())
		}
		billed += 3 * uint64(ended.Elapsed(r.now)/time.Second)
		if got := r.costs()[cluster.Payer{User: "ann"}]; got != billed {
			t.Fatalf("after job %d the usage is %d, and the sum %d", i, got, billed)
		}
	}
}

func TestDenyOnLimitRefusesAJobThatExceedsAWholeBudget(t *testing.T) {
	r := budgeted(t, func(qos *core.QOS, account, _ *core.Limits) { qos.DenyOnLimit, account.Budget = new(true), "cpu=59" })
	r.refused(core.Denied, submission("large", job()))
	id := r.submit(job(func(s *core.JobSpec) { s.TimeLimit = core.Unlimited }))[0]
	want(t, "default time limit", r.View().Job(id).Spec.TimeLimit, 59*time.Minute)
}

func TestWallBudgetOfAnyHolderBoundsTheTimeLimit(t *testing.T) {
	for holder := range 3 {
		r := budgeted(t, func(qos *core.QOS, account, member *core.Limits) {
			qos.DenyOnLimit = new(true)
			[]*core.Limits{&qos.Limits, account, member}[holder].Budget = "wall=50"
		})
		id := r.submit(job(func(s *core.JobSpec) { s.TimeLimit = core.Unlimited }))[0]
		spec := *r.View().Job(id).Spec
		want(t, "the default", spec.TimeLimit, 50*time.Minute)
		spec.TimeLimit = time.Hour
		spec.SetOmitted(0)
		want(t, "a longer job", core.KindOf(r.View().Rules().Class(cluster.KeyOf(&spec)).Admit(&spec)), core.Denied)
	}
}

func TestChangedTimeLimitChangesWhatAJobHasReserved(t *testing.T) {
	for limit, reason := range map[time.Duration]core.Reason{time.Hour: "", time.Hour + time.Minute: "QOSGrpCPUMinutesLimit"} {
		r := budgeted(t, func(qos *core.QOS, _, _ *core.Limits) { qos.Limits.Budget = "cpu=120" })
		r.fund()
		id := r.submit(job(func(s *core.JobSpec) { s.TimeLimit = 30 * time.Minute }))[0]
		r.mustStart(id, "n1")
		for _, next := range []time.Duration{100 * time.Minute, limit} {
			must(one[core.Controlled](r, core.UpdateJobs{
				JobSelection: core.JobSelection{Refs: []core.JobRef{whole(id)}},
				Changes:      core.JobChanges{TimeLimit: &next}, Running: true, By: "root",
			}).Errors[0])
		}
		want(t, "the second job", r.startReason(), reason)
	}
}

func TestRequestHasItsWeightedSize(t *testing.T) {
	for level, sizes := range map[uint32][2]uint64{feature.RequestedBilling - 1: {0, 0}, feature.RequestedBilling: {10, 4}} {
		r := atLevel(level, newReplica(t))
		r.specify(func(s *core.ClusterSpec) {
			s.Partitions = []core.Partition{
				{Name: "main", Default: true, Billing: core.Billing{CPU: 1000, GiB: 2000}},
				{Name: "cheap", Billing: core.Billing{GiB: 1000}},
			}
		})
		id := r.submit(job(func(s *core.JobSpec) { s.CPUsPerTask, s.MemoryMiB, s.MemPerCPU = 2, 4096, 0 }))[0]
		want(t, "as submitted", r.View().Job(id).Spec.From().Billing, sizes[0])
		want(t, "the update", r.updateAs(nil, id, core.JobChanges{Partition: new("cheap")}), "")
		want(t, "in another partition", r.View().Job(id).Spec.From().Billing, sizes[1])
	}
}

func TestOnlyAStartedJobWithTwoLimitsDrawsAgain(t *testing.T) {
	const hour = time.Hour
	for name, c := range map[string]struct {
		level       uint32
		state       core.JobState
		limit, left time.Duration
	}{
		"running":      {level: feature.ChangedDraws, state: core.JobRunning, limit: 3 * hour, left: 7 * hour},
		"pending":      {level: feature.ChangedDraws, state: core.JobPending, limit: 3 * hour, left: 10 * hour},
		"no limit":     {level: feature.ChangedDraws, state: core.JobRunning, limit: core.Unlimited, left: 9 * hour},
		"older levels": {level: feature.ChangedDraws - 1, state: core.JobRunning, limit: 3 * hour, left: 9 * hour},
	} {
		r := atLevel(c.level, budgeted(t, func(qos *core.QOS, _, _ *core.Limits) { qos.Limits.Budget = "cpu=600" }))
		r.fund()
		id := r.submit(job())[0]
		if c.state == core.JobRunning {
			r.mustStart(id, "n1")
		}
		must(one[core.Controlled](r, core.UpdateJobs{
			JobSelection: core.JobSelection{Refs: []core.JobRef{whole(id)}},
			Changes:      core.JobChanges{TimeLimit: &c.limit}, Running: true, By: "root",
		}).Errors[0])
		budget := r.View().AllowancesFor(r.View().Job(id).Spec)[0]
		want(t, name, time.Duration(budget.Budget+budget.Left)*time.Second, c.left)
	}
}
