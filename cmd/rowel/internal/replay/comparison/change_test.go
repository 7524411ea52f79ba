package comparison

import (
	"strings"
	"testing"
)

func TestOddsOfAFalseMark(t *testing.T) {
	expect(t, "with 2 to 5 runs", []int{falseMarkOdds(2), falseMarkOdds(3), falseMarkOdds(4), falseMarkOdds(5)}, []int{3, 10, 35, 126})
}

func TestOutcomes(t *testing.T) {
	for _, c := range []struct{ before, after, want, notes string }{
		{before: "5 5, 7 7", after: "5 5, 7 7"},
		{before: "5 5, 7 7", after: "2 2, 4 4", want: gains},
		{before: "5 5, 7 7", after: "8 8, 9 9", want: loses},
		{before: "5 5, 7 7", after: "2 2, 5 5", want: chance},
		{before: "5 5, 7 7", after: "7 7, 9 9", want: chance},
		{before: "5 5", after: "2 2k", notes: "1 fewer job finishes; 96 fewer CPU hours of work finish; 8 more CPU hours are lost"},
		{before: "5 5, 7 7", after: "2 2k, 2 2k", want: loses, notes: "1 fewer job finishes; 96 fewer CPU hours of work finish; 8 more CPU hours are lost"},
		{before: "5 5, 7 7", after: "2 2k, 2 2", want: mixed, notes: "0.5 fewer jobs finish; 48 fewer CPU hours of work finish; 4 more CPU hours are lost"},
		{before: "5 5, 7 7", after: "r r, r r", want: loses, notes: "2 fewer jobs finish; 192 fewer CPU hours of work finish"},
		{before: "5 5, 7 7", after: "2 2-9, 2 2-9", want: mixed, notes: "9 more CPU hours are lost"},
		{before: "5 5, 7 7", after: "2 2, 2 2-9", want: mixed, notes: "4.5 more CPU hours are lost"},
		{before: "5 5-9, 7 7", after: "2 2-9, 2 2-1", want: gains, notes: "0.5 more CPU hours are lost"},
		{before: "5 5, 7 7", after: "5 5-9, 7 7-9", want: loses, notes: "9 more CPU hours are lost"},
		{before: "5 5-9, 7 7-9", after: "5 5, 7 7", want: gains, notes: "9 fewer CPU hours are lost"},
		{before: "5 5, 7 7", after: "2 2+40, 2 2+40", want: loses, notes: "completion +16.0 h"},
		{before: "5 r, 7 r", after: "5 9, 7 9", want: gains, notes: "1 more job finishes; 96 more CPU hours of work finish"},
		{before: "5 r, 7 r", after: "8 9, 9 9", want: mixed, notes: "1 more job finishes; 96 more CPU hours of work finish"},
		{before: "5k 5k, 7k 7k", after: "2k 2k, 2k 2k", want: gains},
	} {
		all := New(&Input{Workload: weekly("ann ann"), Simulated: *sideOf("old", c.before), Changed: sideOf("new", c.after)}).All
		expect(t, c.before+" to "+c.after, [2]string{all.Outcome, strings.Join(all.Notes(), "; ")}, [2]string{c.want, c.notes})
	}
}

// The third job is as large as the first two together, so the finished jobs and their work can change independently.
func TestOutcomeWeighsFinishedJobsAndTheirWork(t *testing.T) {
	w := weekly("ann ann ann ann")
	w.Requests[2].Runs[0].CPUs = 8
	for name, c := range map[string]struct{ before, after, want string }{
		"more jobs":              {before: "r r 5 9, r r 5 9", after: "5 5 r 9, 5 5 r 9", want: gains},
		"more work":              {before: "5 r r 9, 5 r r 9", after: "r r 5 9, r r 5 9", want: gains},
		"sooner, fewer jobs":     {before: "5 5 r 9, 5 5 r 9", after: "r r 5 2, r r 5 2", want: loses},
		"sooner, less work":      {before: "r r 5 9, r r 5 9", after: "5 r r 2, 5 r r 2", want: loses},
		"sooner, once fewer":     {before: "5 5 r 9, 5 5 r 9", after: "5 5 r 2, r r 5 2", want: mixed},
		"sooner, once less work": {before: "r r 5 9, r r 5 9", after: "r r 5 2, 5 r r 2", want: mixed},
		"once fewer jobs":        {before: "5 5 r 9, 5 5 r 9", after: "5 5 r 9, r r 5 9", want: chance},
		"once less work":         {before: "r r 5 9, r r 5 9", after: "r r 5 9, 5 r r 9", want: chance},
		"once lost work":         {before: "5 5 5 9, 5 5 5 9", after: "5 5 5 9, 5 5 5 9-1", want: chance},
		"no job ever starts":     {before: "r r r r, r r r r", after: "w w w w, w w w w"},
	} {
		expect(t, name, compare(w, c.before, c.after).All.Outcome, c.want)
	}
}

func TestChangeIsBeyondChanceIfTheRunsDoNotOverlap(t *testing.T) {
	for _, c := range []struct {
		before, after string
		want          *bool
	}{
		{before: "200, 400", after: "100, 199", want: new(true)},
		{before: "200, 400", after: "401, 500", want: new(true)},
		{before: "200, 400", after: "100, 200", want: new(false)},
		{before: "200, 400", after: "400, 500", want: new(false)},
		{before: "200", after: "500"},
	} {
		expect(t, c.before+" to "+c.after, compare(weekly("ann"), c.before, c.after).All.Change.BeyondChance, c.want)
	}
}

// The mean of three times 0.1 is above 0.1 in floating point, and that of three times 0.7 is below 0.7.
func TestRoundingOfAMeanIsNoDifference(t *testing.T) {
	for _, value := range []float64{0, 0.1, 0.7} {
		runs := []float64{value, value, value}
		if got := differenceOf(runs, runs); got != (difference{}) {
			t.Errorf("equal runs of %v differ: %+v", value, got)
		}
	}
}
