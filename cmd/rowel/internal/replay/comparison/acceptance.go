package comparison

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/rowelhq/rowel/core/simulation"
)

// Acceptance says which submissions Rowel would accept.
type Acceptance struct {
	Submissions  int       `json:"submissions"`   // an array or a heterogeneous job is one
	Accepted     int       `json:"accepted"`      // by the command and the controller, as far as they were seen
	Refusals     []Refusal `json:"refusals"`      // the others, by cause
	NeverStarted []Count   `json:"never_started"` // accepted jobs that were still pending at the end, by reason

	SeenWhole     int `json:"seen_whole"`     // submissions of which all options are known
	AcceptedWhole int `json:"accepted_whole"` // those of them that are accepted, also by the admission rules
	RefusedUnseen int `json:"refused_unseen"` // the others that an admission rule refuses in the replay, by what is known of them
}

// Refusal is a cause for which submissions are refused.
type Refusal struct {
	Message     string `json:"message"`     // for the first of them
	Submissions int    `json:"submissions"` // how many
	FirstJob    string `json:"first_job"`   // recorded ID of the first
	Replayed    bool   `json:"replayed"`    // they were replayed all the same: without a refused option, or as exempt
}

// acceptanceOf joins the refusals of an idle cluster with those of all runs, of which there may be none yet.
func acceptanceOf(w *simulation.Workload, side *Side) Acceptance {
	a := Acceptance{Submissions: len(w.Requests), Refusals: []Refusal{}, NeverStarted: []Count{}}
	type cause struct {
		message  string
		replayed bool
	}
	positions := map[cause]int{}
	for i := range w.Requests {
		r, inRuns := &w.Requests[i], ""
		byRule := false // in a replay, whose requests are rebuilt: the idle cluster's verdict counts, if there is one
		for _, run := range side.Runs {
			if side.Refusals != nil && run.RefusedByRules[i] {
				byRule = true
			} else {
				inRuns = cmp.Or(inRuns, run.Refusals[i])
			}
		}
		c := cause{message: cmp.Or(inRuns, side.Refusals[i], r.Unsupported), replayed: inRuns == "" && !byRule}
		a.count(r.Submitted != nil || r.RefusedScript, c.message == "")
		isMeasured := slices.ContainsFunc(r.Jobs(), func(run simulation.Execution) bool { return !run.Background })
		if byRule && isMeasured && r.Submitted == nil {
			a.RefusedUnseen++
		}
		if c.message == "" {
			continue
		}
		if _, known := positions[c]; !known {
			positions[c] = len(a.Refusals)
			a.Refusals = append(a.Refusals, Refusal{Message: c.message, FirstJob: r.Runs[0].ID.String(), Replayed: c.replayed})
		}
		a.Refusals[positions[c]].Submissions++
	}
	slices.SortStableFunc(a.Refusals, func(a, b Refusal) int { return cmp.Compare(b.Submissions, a.Submissions) })
	if len(side.Runs) > 0 {
		a.NeverStarted = countsOf(slices.MaxFunc(side.Runs, func(a, b *simulation.Replayed) int { return cmp.Compare(stuck(a), stuck(b)) }).Stuck)
	}
	return a
}

func (a *Acceptance) count(whole, accepted bool) {
	if whole {
		a.SeenWhole++
	}
	if accepted {
		a.Accepted++
	}
	if whole && accepted {
		a.AcceptedWhole++
	}
}

func stuck(run *simulation.Replayed) (jobs int) {
	for _, c := range run.Stuck {
		jobs += c.Jobs
	}
	return jobs
}

// Unchecked returns how many of the accepted submissions were not seen whole.
func (a Acceptance) Unchecked() int { return a.Accepted - a.AcceptedWhole }

// Sentence says how many submissions Rowel would accept, and how many of them that is known of.
func (a Acceptance) Sentence() string {
	all := counted(a.Submissions, "submission")
	switch {
	case a.Unchecked() == 0:
		return fmt.Sprintf("Rowel would accept %d of %s.", a.Accepted, all)
	case a.SeenWhole == 0:
		return fmt.Sprintf("Rowel would accept at most %d of %s. None was seen with all its options, so no admission rule has checked them.",
			a.Accepted, all)
	}
	return fmt.Sprintf("Rowel would accept at most %d of %s, and %d of the %d that were seen with all their options. "+
		"No admission rule has checked the others.", a.Accepted, all, a.AcceptedWhole, a.SeenWhole)
}
