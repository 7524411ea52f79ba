package comparison

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/rowelhq/rowel/core/simulation"
)

func TestAcceptanceCountsWhatWasSeen(t *testing.T) {
	for _, c := range []struct{ seen, want string }{
		{seen: "yyn", want: "Rowel would accept 1 of 3 submissions."},
		{seen: "nnn", want: "Rowel would accept at most 1 of 3 submissions. None was seen with all its options, so no admission rule has checked them."},
		{
			seen: "nyn",
			want: "Rowel would accept at most 1 of 3 submissions, and 0 of the 1 that were seen with all their options. No admission rule has checked the others.",
		},
	} {
		w := weekly("ann ann ann")
		for i, seen := range c.seen {
			if seen == 'y' {
				w.Requests[i].Submitted = w.Requests[i].Parts
			}
		}
		w.Requests[2].Unsupported = "no such option"
		a := BeforeReplay(&Input{Workload: w, Simulated: Side{Refusals: map[int]string{1: "no such user"}}}).Acceptance
		expect(t, c.seen, a.Sentence(), c.want)
		expect(t, "the refusals", a.Refusals, []Refusal{
			{Message: "no such user", Submissions: 1, FirstJob: "2", Replayed: true},
			{Message: "no such option", Submissions: 1, FirstJob: "3", Replayed: true},
		})
	}
}

func TestRefusalsAreGroupedByCauseWithTheMostFrequentFirst(t *testing.T) {
	side := sideOf("old", "5 5 r 5 5 5, 5 5 5 r r 5")
	side.Refusals = map[int]string{0: "no such user", 1: "too long", 2: "no such account"}
	expect(t, "the acceptance", acceptanceOf(weekly("a b c d e f"), side), Acceptance{
		Submissions: 6,
		Accepted:    1,
		Refusals: []Refusal{
			{Message: "too long", Submissions: 3, FirstJob: "3"},
			{Message: "no such user", Submissions: 1, FirstJob: "1", Replayed: true},
			{Message: "too long", Submissions: 1, FirstJob: "2", Replayed: true},
		},
		NeverStarted: []Count{},
	})
}

func TestIdleClusterDecidesOnWhatARuleRefusesInTheReplay(t *testing.T) {
	for name, c := range map[string]struct {
		idle              map[int]string
		whole, background bool
		want              Acceptance
	}{
		"no check on an idle cluster": {
			want: Acceptance{Refusals: []Refusal{{Message: "too long", Submissions: 1, FirstJob: "1"}}},
		},
		"refused there too": {
			idle:  map[int]string{0: "no comment"},
			whole: true,
			want:  Acceptance{SeenWhole: 1, Refusals: []Refusal{{Message: "no comment", Submissions: 1, FirstJob: "1"}}},
		},
		"seen whole": {
			idle:  map[int]string{},
			whole: true,
			want:  Acceptance{Accepted: 1, SeenWhole: 1, AcceptedWhole: 1},
		},
		"seen in part":   {idle: map[int]string{}, want: Acceptance{Accepted: 1, RefusedUnseen: 1}},
		"background job": {idle: map[int]string{}, background: true, want: Acceptance{Accepted: 1}},
	} {
		w := weekly("ann")
		w.Requests[0].Runs[0].Background = c.background
		if c.whole {
			w.Requests[0].Submitted = w.Requests[0].Parts
		}
		side := sideOf("old", "r")
		side.Refusals = c.idle
		side.Runs[0].RefusedByRules = map[int]bool{0: true}
		c.want.Submissions = 1
		if diff := cmp.Diff(c.want, acceptanceOf(w, side), cmpopts.EquateEmpty()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestRefusedScriptWasSeenWhole(t *testing.T) {
	w := weekly("ann")
	w.Requests[0].Unsupported = "no such option"
	w.Requests[0].RefusedScript = true
	expect(t, "the submissions seen whole", acceptanceOf(w, &Side{}).SeenWhole, 1)
}

func TestNeverStartedJobsAreThoseOfTheWorstRun(t *testing.T) {
	side := sideOf("old", "w 5 5, w w w, 5 5 5")
	side.Runs[1].Stuck = []simulation.Count{{Text: "Licenses", Jobs: 2}, {Text: "Dependency", Jobs: 1}}
	got := acceptanceOf(weekly("a b c"), side).NeverStarted
	expect(t, "the reasons", got, []Count{{Text: "Licenses", Jobs: 2}, {Text: "Dependency", Jobs: 1}})
}
