package simulation

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/sdk/abi"
)

const noBackfill = `{"backfill": "none"}`

// backfillable has a job that waits a week for both nodes, and two short ones that could pass it.
func backfillable() *Workload {
	return workloadOf(
		testJob{cpus: 4, run: week, limit: week},
		testJob{cpus: 8, submit: hour, run: day, limit: day},
		testJob{submit: hour, run: hour, limit: hour},
		testJob{user: "bob", submit: hour, run: hour, limit: hour},
	)
}

func TestPaceDelaysBackfill(t *testing.T) {
	const late = 8*day - hour
	between := directPolicy(t, noBackfill)
	for name, c := range map[string]struct {
		pace     Pace
		step     time.Duration
		ann, bob time.Duration
	}{
		"not at all":         {},
		"interval":           {pace: Pace{Interval: day, Between: between}, ann: day - hour, bob: day - hour},
		"interval in steps":  {pace: Pace{Interval: 130 * time.Minute, Between: between}, step: hour, ann: hour, bob: hour},
		"first job":          {pace: Pace{Jobs: 1}, ann: late, bob: late},
		"first of each user": {pace: Pace{JobsPerUser: 1}, ann: late},
		"first two jobs":     {pace: Pace{Jobs: 2}},
	} {
		site := siteOf(t, "")
		site.Pace, site.TimeStep = &c.pace, c.step
		expect(t, name, replay(t, backfillable(), site).Waits, waits{0, week - hour, c.ann, c.bob})
	}
}

func TestPaceShowsOnlyTheFirstJobs(t *testing.T) {
	for name, c := range map[string]struct {
		pace    Pace
		want    []uint32
		limited bool
	}{
		"all fit":  {pace: Pace{Jobs: 4, JobsPerUser: 2}, want: []uint32{5, 6, 7, 8}},
		"in all":   {pace: Pace{Jobs: 3}, want: []uint32{5, 6, 7, 0}, limited: true},
		"per user": {pace: Pace{JobsPerUser: 1}, want: []uint32{5, 0, 7, 0}, limited: true},
	} {
		var picture abi.Picture
		picture.Jobs.User, picture.Jobs.Count = []uint32{1, 1, 2, 2}, []uint32{5, 6, 7, 8}
		got, limited := c.pace.limit(&picture)
		expect(t, name, got.Jobs.Count, c.want)
		expect(t, name+": limited", limited, c.limited)
		expect(t, name+": the original", picture.Jobs.Count, []uint32{5, 6, 7, 8})
	}
}

func TestPaceDelaysARequeuedJob(t *testing.T) {
	site := siteOf(t, preemption("requeue", "requeue = true"))
	site.Pace = &Pace{RequeueDelay: week}
	w := workloadOf(testJob{partition: "spare", cpus: 8, run: 2 * week}, testJob{cpus: 8, submit: week, run: day})
	got := replay(t, w, site)
	expect(t, "the waits", got.Waits, waits{2 * week, 0})
	expect(t, "its first eligibility", got.Outcomes[0].Eligible, 0)
}

func TestPartitionHasItsOwnPolicy(t *testing.T) {
	site := siteOf(t, "")
	expect(t, "backfilled under the cluster's", replay(t, backfillable(), site).Backfilled, 2)
	site.PartitionPolicies = map[string]*plugin.Plugin{"main": directPolicy(t, noBackfill)}
	expect(t, "backfilled under its own", replay(t, backfillable(), site).Backfilled, 0)

	s := exemptSimulation(t, workloadOf(testJob{}), "", fromLimits)
	s.policies.own["main"] = &observed{}
	got, _ := s.policies.Take("main-exempt")
	expect(t, "its twin has it too", got == s.policies.own["main"], true)
}

func TestOvertakersStartPastAPendingJob(t *testing.T) {
	var picture abi.Picture
	picture.Jobs.ID, picture.Jobs.Count = []uint64{10, 11, 12, 13, 14}, []uint32{1, 2, 2, 1, 1}
	picture.Components.Job, picture.Components.Leader = []uint32{3, 4}, []uint32{3, 3}
	var plan abi.Plan
	for _, row := range []uint32{0, 1, 2, 2, 3, 4, 5} {
		plan.Proposals = append(plan.Proposals, abi.Proposal{Kind: abi.Start, Job: row})
	}
	plan.Proposals = append(plan.Proposals, abi.Proposal{Kind: abi.Reserve, Job: 1})
	expect(t, "the jobs", overtakers(&picture, &plan), []core.JobID{12, 12, 13})
}

func TestPaceWithoutAnIntervalHasNoTurns(t *testing.T) {
	for _, pace := range []*Pace{nil, {}} {
		expect(t, "the next turn", pace.nextTurn(week), none)
		expect(t, "the pace in steps", pace.inSteps(hour), pace)
	}
	expect(t, "an interval below the step", (&Pace{Interval: time.Minute}).inSteps(hour), &Pace{Interval: hour})
}
