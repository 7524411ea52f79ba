package simulation

import (
	"math"
	"slices"
	"time"
)

// Result is what came of a trace. Waits are those of jobs that started.
type Result struct {
	Policy     string
	Jobs       int           // that ran
	Unfit      int           // that never started: admission refused them, or they fit no nodes or no limits
	Makespan   time.Duration // from the first submission to the end of the last job
	CPUs       uint64        // of the cluster
	Busy       float64       // CPU seconds in use
	Wait       Spread
	Slowdown   float64 // mean bounded slowdown
	Backfilled int     // started past a job that stood further ahead in the queue and waited on
	Fairness   float64 // of the users, see Jain
	Users      []User  // who used the most first
	Cycles     uint64
	Fallbacks  uint64 // cycles in which the policy failed
	PolicyTime time.Duration
	Fuel       int64
	Curve      Curve

	Preemptions int // the lost work does not count toward Busy, and a job waits until its last start

	// Heterogeneous is how many of Jobs had components, and HeterogeneousWait their part of Wait.
	Heterogeneous     int
	HeterogeneousWait Spread

	Operations *OperationsResult // nil without Config.Operations

	GPUs GPUResult // averaged over the makespan
}

// Replayed is a Result with the fate of each job.
type Replayed struct {
	Result

	// Waits has each job's time from its submission to its last start, or NeverStarted or Refused, in the order of
	// Workload.Jobs. With Operations.FailingJobs, those jobs are not among them.
	Waits []time.Duration

	Outcomes []Outcome // in the same order

	// Refusals says why admission refused requests, by their positions. Those of one cause have the first one's message.
	Refusals map[int]string

	// RefusedByRules has those of Refusals that come from an admission rule.
	RefusedByRules map[int]bool

	RuleErrors int // the jobs for which a scheduling rule has failed

	// UnknownDefaults counts the jobs that may or may not have asked for a value which is the baseline's default and not this side's,
	// because their options were not all seen.
	UnknownDefaults int

	SharingJobs int // that started with oversubscribed CPUs, and ran as fast as recorded

	MovedTimeouts int      // jobs that timed out in the record, and have another time limit than in the baseline
	GuessedRanks  []string // restored partitions beside others of different tiers or priorities

	Stuck []Count // the jobs that are still pending at the end, by reason
	Notes []Count // what the simulation had to assume
}

// The values of Replayed.Waits that are no waits.
const (
	NeverStarted time.Duration = -1
	Refused      time.Duration = -2
)

// Utilisation returns which part of the CPUs was in use over the makespan.
func (r *Result) Utilisation() float64 {
	if r.Makespan == 0 {
		return 0
	}
	return r.Busy / (r.Makespan.Seconds() * float64(r.CPUs))
}

// Spread sums up durations.
type Spread struct{ Mean, Median, P95, P99, Most time.Duration }

// User is what a user got.
type User struct {
	Name       string
	Jobs       int
	CPUSeconds float64
	Wait       time.Duration // mean
	Slowdown   float64       // mean bounded slowdown
}

// Jain returns how evenly the users were served: Jain's index of their mean bounded slowdowns, 1 if all are equal, and
// towards 0 the more of them few have to themselves.
func Jain(users []User) float64 {
	sum, squares := 0.0, 0.0
	for _, user := range users {
		sum += user.Slowdown
		squares += user.Slowdown * user.Slowdown
	}
	if squares == 0 {
		return 1
	}
	return sum * sum / (float64(len(users)) * squares)
}

func spreadOf(durations []time.Duration) Spread {
	if len(durations) == 0 {
		return Spread{}
	}
	sorted := slices.Sorted(slices.Values(durations))
	sum := 0.0
	for _, d := range sorted {
		sum += d.Seconds()
	}
	at := func(part float64) time.Duration { return sorted[int(math.Ceil(part*float64(len(sorted))))-1] }
	return Spread{
		Mean:   time.Duration(sum / float64(len(sorted)) * float64(time.Second)).Round(time.Millisecond),
		Median: at(0.5), P95: at(0.95), P99: at(0.99), Most: sorted[len(sorted)-1],
	}
}
