package simulation

import (
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestDependentSharesTheFateThatAChangeGivesItsPrerequisite(t *testing.T) {
	const long, short = `partition "main" { time_limit = "2h" }`, `partition "main" { time_limit = "30m" }`
	for name, c := range map[string]struct {
		dependent testJob
		want      Fate
	}{
		"success":             {dependent: testJob{after: dependsOn(core.AfterOK, 0)}, want: FateWaiting},
		"success, when later": {dependent: testJob{submit: 40 * time.Minute, after: dependsOn(core.AfterOK, 0)}, want: FateRefused},
		"any end":             {dependent: testJob{submit: 40 * time.Minute, after: dependsOn(core.AfterAny, 0)}, want: FateFinished},
		"recorded failure":    {dependent: testJob{after: dependsOn(core.AfterNotOK, 0)}, want: FateFinished},
	} {
		w := exempted(t, workloadOf(testJob{run: time.Hour}, c.dependent), siteOf(t, long))
		expect(t, name+" in the baseline", replay(t, w, siteOf(t, long)).Outcomes[1].Fate, FateFinished)
		expect(t, name, replay(t, w, siteOf(t, short)).Outcomes[1].Fate, c.want)
	}
}

// onElement returns a dependency on one element of the first request.
func onElement(kind string, index uint32) []Prerequisite {
	return []Prerequisite{{Dependency: core.Dependency{Kind: kind, On: core.JobRef{Index: &index}}}}
}

func fatesOf(outcomes []Outcome) (fates []Fate) {
	for _, outcome := range outcomes {
		fates = append(fates, outcome.Fate)
	}
	return fates
}

func TestDependentOfAnArrayLosesOnlyWhatItsElementsLose(t *testing.T) {
	const long, short = `partition "main" { time_limit = "2h" }`, `partition "main" { time_limit = "30m" }`
	both, corresponding := []uint32{0, 1}, dependsOn(core.AfterCorr, 0)
	for name, c := range map[string]struct {
		dependent testJob
		want      []Fate
	}{
		"whole":                {dependent: testJob{after: dependsOn(core.AfterOK, 0)}, want: []Fate{FateWaiting}},
		"short element":        {dependent: testJob{after: onElement(core.AfterOK, 0)}, want: []Fate{FateFinished}},
		"long element":         {dependent: testJob{after: onElement(core.AfterOK, 1)}, want: []Fate{FateWaiting}},
		"short element, later": {dependent: testJob{submit: day, after: onElement(core.AfterOK, 0)}, want: []Fate{FateFinished}},
		"long element, later":  {dependent: testJob{submit: day, after: onElement(core.AfterOK, 1)}, want: []Fate{FateRefused}},
		"corresponding":        {dependent: testJob{indices: both, after: corresponding}, want: []Fate{FateFinished, FateWaiting}},
		"corresponding, soon": {
			dependent: testJob{submit: 31 * time.Minute, indices: both, after: corresponding},
			want:      []Fate{FateFinished, FateWaiting},
		},
		"corresponding, later": {
			dependent: testJob{submit: day, indices: both, after: corresponding},
			want:      []Fate{FateFinished, FateWaiting},
		},
	} {
		w := workloadOf(testJob{indices: both, run: time.Hour}, c.dependent)
		w.Requests[0].Runs[0].Time = time.Minute
		exempted(t, w, siteOf(t, long))
		finished := slices.Repeat([]Fate{FateFinished}, len(c.want))
		expect(t, name+" in the baseline", fatesOf(replay(t, w, siteOf(t, long)).Outcomes[2:]), finished)
		expect(t, name, fatesOf(replay(t, w, siteOf(t, short)).Outcomes[2:]), c.want)
	}
}

func TestElementThatRanRunsInTheBaselineAfterItsCorrespondingOne(t *testing.T) {
	both := []uint32{0, 1}
	w := workloadOf(
		testJob{indices: both, run: time.Hour, fails: true}, // as after a requeue that the record lacks
		testJob{indices: both, run: time.Hour, after: dependsOn(core.AfterCorr, 0)},
	)
	site := siteOf(t, mainPartition(""))
	exempted(t, w, site)
	expect(t, "the fates", fatesOf(replay(t, w, site).Outcomes[2:]), []Fate{FateFinished, FateFinished})
}

func TestDependentOfComponentsSharesTheirFate(t *testing.T) {
	const long, short = `partition "main" { time_limit = "2h" }`, `partition "main" { time_limit = "30m" }`
	components := []testJob{{run: time.Hour}}
	for name, c := range map[string]struct {
		dependent testJob
		want      Fate
	}{
		"job":             {dependent: testJob{after: dependsOn(core.AfterOK, 0)}, want: FateWaiting},
		"job, when later": {dependent: testJob{submit: day, after: dependsOn(core.AfterOK, 0)}, want: FateRefused},
		"any end":         {dependent: testJob{after: dependsOn(core.AfterAny, 0)}, want: FateFinished},
		"components":      {dependent: testJob{components: []testJob{{}}, after: dependsOn(core.AfterOK, 0)}, want: FateWaiting},
	} {
		w := exempted(t, workloadOf(testJob{run: time.Hour, components: components}, c.dependent), siteOf(t, long))
		expect(t, name+" in the baseline", replay(t, w, siteOf(t, long)).Outcomes[1].Fate, FateFinished)
		expect(t, name, replay(t, w, siteOf(t, short)).Outcomes[1].Fate, c.want)
	}
}

func TestCorrespondingElementDoesNotWaitForOthersThatFailedInTheRecord(t *testing.T) {
	both := []uint32{0, 1}
	w := workloadOf(testJob{indices: both, run: week}, testJob{indices: both, after: dependsOn(core.AfterCorr, 0)})
	w.Requests[0].Runs[0].Time = hour
	w.Requests[0].Runs[1].Fails = true
	w.Requests[1].Runs[1].Background = true // it never started
	site := siteOf(t, mainPartition(""))
	exempted(t, w, site)
	expect(t, "the eligibility of the first", replay(t, w, site).Outcomes[2].Eligible, hour)
}

func TestCorrespondingElementsOfAnArrayWhoseRequestsDiffer(t *testing.T) {
	usual, other := testJob{}.submission(), testJob{limit: hour}.submission()
	order := &Order{Dependencies: []core.Dependency{{Kind: core.AfterCorr, On: core.JobRef{ID: 1}}}}
	var h History
	add := func(id core.JobID, index uint32, request *core.Submission, order *Order) {
		h.Records = append(h.Records, &Record{
			ID: id, Index: index, Kind: OfElement, Request: request, Order: order,
			Submit: epoch, Started: epoch, Ran: true, State: core.JobCompleted,
		})
	}
	add(1, 0, usual, nil)
	add(1, 1, other, nil)
	add(1, 2, usual, nil)
	for index := range uint32(4) {
		add(2, index, usual, order)
	}
	awaited := map[uint32][]int{}
	for _, r := range h.Rebuild(nil).Requests[2:] {
		for _, run := range r.Runs {
			for _, p := range r.After {
				awaited[run.Index] = append(awaited[run.Index], p.Request)
			}
		}
	}
	expect(t, "the requests that each element awaits", awaited, map[uint32][]int{0: {0}, 1: {1}, 2: {0}, 3: {0, 1}})
}

func TestDelayOfADependencyIsNoWait(t *testing.T) {
	delayed := []Prerequisite{{Dependency: core.Dependency{Kind: core.After, Delay: hour}}}
	w := workloadOf(testJob{run: day}, testJob{submit: time.Minute, after: delayed})
	expect(t, "its eligibility", replay(t, w, siteOf(t, mainPartition(""))).Outcomes[1].Eligible, hour-time.Minute)
}

func TestDependentOfAComponentFollowsItsOwnEnd(t *testing.T) {
	request := testJob{}.submission()
	order := &Order{Dependencies: []core.Dependency{{Kind: core.AfterAny, On: core.JobRef{ID: 2}}}}
	h := History{Records: []*Record{
		{ID: 1, OwnID: 1, Kind: OfComponent, Elapsed: day},
		{ID: 1, OwnID: 2, Kind: OfComponent, Index: 1, Elapsed: hour},
		{ID: 3, Kind: OfJob, Order: order},
	}}
	for _, r := range h.Records {
		r.Request, r.Submit, r.Started, r.Ran, r.State = request, epoch, epoch, true, core.JobCompleted
	}
	expect(t, "the waits", replay(t, h.Rebuild(nil), siteOf(t, mainPartition(""))).Waits, waits{0, hour})
}
