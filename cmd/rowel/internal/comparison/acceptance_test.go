package comparison

import "testing"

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
