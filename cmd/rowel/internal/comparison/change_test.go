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
		{before: "5 5", after: "2 2k", notes: "1 fewer job finishes; 8 more CPU hours are lost"},
		{before: "5 5, 7 7", after: "2 2k, 2 2k", want: loses, notes: "1 fewer job finishes; 8 more CPU hours are lost"},
		{before: "5 5, 7 7", after: "2 2k, 2 2", want: mixed, notes: "0.5 fewer jobs finish; 4 more CPU hours are lost"},
		{before: "5 5, 7 7", after: "r r, r r", want: loses, notes: "2 fewer jobs finish"},
		{before: "5 5, 7 7", after: "2 2-9, 2 2-9", want: mixed, notes: "9 more CPU hours are lost"},
		{before: "5 5, 7 7", after: "2 2, 2 2-9", want: mixed, notes: "4.5 more CPU hours are lost"},
		{before: "5 5-9, 7 7", after: "2 2-9, 2 2-1", want: gains, notes: "0.5 more CPU hours are lost"},
		{before: "5 5, 7 7", after: "5 5-9, 7 7-9", want: loses, notes: "9 more CPU hours are lost"},
		{before: "5 5-9, 7 7-9", after: "5 5, 7 7", want: gains, notes: "9 fewer CPU hours are lost"},
		{before: "5 5, 7 7", after: "2 2+40, 2 2+40", want: loses, notes: "completion +16.0 h"},
		{before: "5 r, 7 r", after: "5 9, 7 9", want: gains, notes: "1 more job finishes"},
		{before: "5 r, 7 r", after: "8 9, 9 9", want: mixed, notes: "1 more job finishes"},
		{before: "5k 5k, 7k 7k", after: "2k 2k, 2k 2k", want: gains},
	} {
		all := New(&Input{Workload: weekly("ann ann"), Simulated: *sideOf("old", c.before), Changed: sideOf("new", c.after)}).All
		expect(t, c.before+" to "+c.after, [2]string{all.Outcome, strings.Join(all.Notes(), "; ")}, [2]string{c.want, c.notes})
	}
}
