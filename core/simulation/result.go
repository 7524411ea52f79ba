package simulation

import (
	"cmp"
	"math"
	"math/bits"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler"
)

// Result is what came of a trace. Waits are those of jobs that started.
type Result struct {
	Policy     string
	Jobs       int           // that ran
	Unfit      int           // that no node, or not enough nodes, could hold: they never started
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

// slowdownBound keeps jobs of a moment from counting for more than all others: a shorter run counts as this.
const slowdownBound = 10 * time.Second

// account sums up while the simulation runs.
type account struct {
	started    map[core.JobID]share
	waits      []time.Duration // of the jobs that are over
	slowdowns  float64
	users      map[string]*User
	userWaits  map[string]durationSum
	busy       uint64 // CPUs now
	busyTotal  float64
	last       time.Duration // the end of the last job
	backfilled int
	curve      Curve
	gpus       gpuMeter

	preemptions int
	hetWaits    []time.Duration // those of waits that are of heterogeneous jobs
}

// durationSum adds durations that are not negative. A Duration itself holds only 292 years.
type durationSum struct{ high, low uint64 }

func (s durationSum) plus(d time.Duration) durationSum {
	low, carry := bits.Add64(s.low, uint64(max(d, 0)), 0)
	return durationSum{s.high + carry, low}
}

func (s durationSum) mean(count int) time.Duration {
	mean, _ := bits.Div64(s.high, s.low, uint64(count))
	return time.Duration(mean)
}

// share is what a job that runs has.
type share struct {
	cpus      uint64  // of all components
	held      uint64  // those of them that it holds now
	work      float64 // CPU seconds of the whole run
	wait, run time.Duration
}

func (a *account) begin(s *simulation) {
	a.gpus.begin(s)
	a.started, a.users, a.userWaits = map[core.JobID]share{}, map[string]*User{}, map[string]durationSum{}
}

// start notes a job that has its nodes.
func (a *account) start(s *simulation, id core.JobID, wait, run time.Duration) {
	job, part := share{wait: wait, run: run}, &s.trace.Jobs[s.indices[id]]
	for _, record := range s.records(id) {
		job.cpus += heldCPUs(record)
		job.work += float64(heldCPUs(record)) * min(run, part.duration()).Seconds()
		part = part.Next
	}
	a.started[id] = job
	a.recount(s, id)
}

// recount notes how many CPUs a job holds after a change of its state.
func (a *account) recount(s *simulation, id core.JobID) {
	job, started := a.started[id]
	if !started {
		return
	}
	a.busy -= job.held
	job.held = 0
	for _, record := range s.records(id) {
		job.held += heldCPUs(record)
	}
	a.busy += job.held
	a.started[id] = job
}

func heldCPUs(job *core.Job) (cpus uint64) {
	if !job.State.Allocated() {
		return 0
	}
	for _, placement := range job.Placements {
		cpus += uint64(placement.CPUs)
	}
	return cpus
}

// end notes a job that is over.
func (a *account) end(s *simulation, id core.JobID) {
	job := a.started[id]
	delete(a.started, id)
	a.busy -= job.held
	a.busyTotal += job.work
	a.last = s.now.Sub(epoch)
	slowdown := max((job.wait+job.run).Seconds()/max(job.run, slowdownBound).Seconds(), 1)
	a.slowdowns += slowdown
	a.waits = append(a.waits, job.wait)
	if s.trace.Jobs[s.indices[id]].Next != nil {
		a.hetWaits = append(a.hetWaits, job.wait)
	}
	name := s.trace.Jobs[s.indices[id]].User
	user := a.users[name]
	if user == nil {
		user = &User{Name: name}
		a.users[name] = user
	}
	user.Jobs++
	user.CPUSeconds += job.work
	a.userWaits[name] = a.userWaits[name].plus(job.wait)
	user.Slowdown += slowdown
}

// note measures the GPUs and adds a point to the curve.
func (a *account) note(s *simulation) {
	a.gpus.note(s)
	a.curve.add(s.now.Sub(epoch), float64(a.busy), float64(s.waiting()))
}

func (a *account) result(s *simulation, policy *observed, stats scheduler.Stats) *Result {
	r := &Result{
		Policy: cmp.Or(s.config.Name, policy.Name()), Jobs: len(a.waits), Unfit: len(s.indices), Makespan: a.last, Busy: a.busyTotal, Wait: spreadOf(a.waits),
		Slowdown: a.slowdowns / float64(max(len(a.waits), 1)), Backfilled: a.backfilled, Preemptions: a.preemptions,
		Cycles: stats.Cycles, Fallbacks: stats.Fallbacks, PolicyTime: policy.took, Fuel: policy.fuel, Curve: a.curve,
		GPUs: a.gpus.result(a.gpus.untilLastEnd, a.last), Heterogeneous: len(a.hetWaits), HeterogeneousWait: spreadOf(a.hetWaits),
	}
	for _, nodes := range s.config.Nodes {
		r.CPUs += uint64(nodes.Count) * uint64(nodes.Capacity.CPUs)
	}
	for _, user := range a.users {
		user.Wait = a.userWaits[user.Name].mean(user.Jobs)
		user.Slowdown /= float64(user.Jobs)
		r.Users = append(r.Users, *user)
	}
	slices.SortFunc(r.Users, func(a, b User) int {
		return cmp.Or(cmp.Compare(b.CPUSeconds, a.CPUSeconds), cmp.Compare(a.Name, b.Name))
	})
	if r.Fairness = Jain(r.Users); s.ops != nil {
		r.Backfilled, r.Operations = s.ops.backfilled, s.ops.outcome()
	}
	return r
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
