package comparison

import "slices"

// Change is what the change does to a group.
type Change struct {
	Seconds      float64 `json:"seconds"`       // of the mean wait from submission of the compared jobs; negative: shorter
	BeyondChance *bool   `json:"beyond_chance"` // the ranges of both sides' runs do not overlap; null: there was one run

	EligibleSeconds   float64 `json:"from_eligibility_seconds"` // likewise of their mean wait from eligibility
	CompletionSeconds float64 `json:"completion_seconds"`       // of the mean time to completion
}

// The values of Group.Outcome.
const (
	gains  = "gains"
	loses  = "loses"
	mixed  = "mixed"
	chance = "chance"
)

// difference compares a figure's runs under the change with those of the baseline.
type difference struct {
	mean float64

	// Every run of the change is above, or below, every run of the baseline. With five runs each, chance alone does one of
	// these for one group in 126.
	above, below bool

	// The mean under the change is above, or below, every run of the baseline.
	meanAbove, meanBelow bool
}

// DefaultRuns is the runs of each side from which a difference is seldom marked by chance.
const DefaultRuns = 5

// falseMarkOdds returns of how many differences by chance one is above or below: two of all orders of the runs are.
func falseMarkOdds(runs int) int {
	orders := 1
	for i := 1; i <= runs; i++ {
		orders = orders * (runs + i) / i
	}
	return orders / 2
}

// certainty is the clause that follows a difference. It is empty if there is none, or after one run.
type certainty string

// certainties has that of each figure of a group.
type certainties struct{ finished, work, lost, wait, completion certainty }

func (d difference) certainty() certainty {
	switch {
	case d.above, d.below:
		return ", which is beyond chance"
	case d.mean != 0:
		return ", which may be chance"
	}
	return ""
}

func (in *Input) certaintiesOf(jobs selection) certainties {
	if len(in.Simulated.Runs) == 1 {
		return certainties{}
	}
	return certainties{
		finished:   in.differenceOfSums(finishedJobs, jobs.all).certainty(),
		work:       in.differenceOfSums(finishedCPUHours, jobs.all).certainty(),
		lost:       in.differenceOfSums(lostCPUHours, jobs.all).certainty(),
		wait:       in.differenceOfMeans(waitFromEligibility, jobs.compared).certainty(),
		completion: in.differenceOfMeans(timeToCompletion, jobs.completed).certainty(),
	}
}

// rounding is the part by which a mean of equal values may differ from them.
const rounding = 1e-12

func differenceOf(before, after []float64) difference {
	return difference{
		mean:  mean(after) - mean(before),
		above: slices.Min(after) > slices.Max(before),
		below: slices.Max(after) < slices.Min(before),

		meanAbove: mean(after) > slices.Max(before)*(1+rounding),
		meanBelow: mean(after) < slices.Min(before)*(1-rounding),
	}
}

func (in *Input) differenceOfSums(of measure, jobs []job) difference {
	return differenceOf(in.Simulated.sums(of, jobs), in.Changed.sums(of, jobs))
}

func (in *Input) differenceOfMeans(of measure, jobs []job) difference {
	if len(jobs) == 0 {
		return difference{}
	}
	return differenceOf(in.Simulated.means(of, jobs), in.Changed.means(of, jobs))
}

// changeOf returns nil if no job is compared.
func (in *Input) changeOf(jobs selection) *Change {
	if len(jobs.compared) == 0 {
		return nil
	}
	wait := in.differenceOfMeans(waitFromSubmission, jobs.compared)
	c := &Change{
		Seconds:           wait.mean,
		EligibleSeconds:   in.differenceOfMeans(waitFromEligibility, jobs.compared).mean,
		CompletionSeconds: in.differenceOfMeans(timeToCompletion, jobs.completed).mean,
	}
	if len(in.Simulated.Runs) > 1 {
		c.BeyondChance = new(wait.above || wait.below)
	}
	return c
}

// outcomeOf judges a group by its finished jobs, its lost work and its time to completion, which unlike the wait includes
// suspensions. A group does not gain if it loses more work on average than in any run of the baseline.
func (in *Input) outcomeOf(jobs selection) string {
	finished, lost := in.differenceOfSums(finishedJobs, jobs.all), in.differenceOfSums(lostCPUHours, jobs.all)
	delay := in.differenceOfMeans(timeToCompletion, jobs.completed)
	if len(jobs.completed) == 0 {
		delay = in.differenceOfMeans(waitFromEligibility, jobs.compared)
	}
	work := in.differenceOfSums(finishedCPUHours, jobs.all)
	better := finished.above || work.above || lost.below || delay.below
	worse := lost.above || delay.above
	losesWork := finished.meanBelow || work.meanBelow || lost.meanAbove
	switch {
	case len(in.Simulated.Runs) == 1:
		return ""
	case finished.below, work.below, worse && !better:
		return loses
	case better && (worse || losesWork):
		return mixed
	case better:
		return gains
	case finished.mean != 0, work.mean != 0, lost.mean != 0, delay.mean != 0:
		return chance
	}
	return ""
}
