package simulation

import (
	"cmp"
	"context"
	"math/bits"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
)

// slowdownBound keeps jobs of a moment from counting for more than all others: a shorter run counts as this.
const slowdownBound = 10 * time.Second

// account sums up while the simulation runs. Its times count from Workload.Start.
type account struct {
	lastStarts []time.Duration // see Replayed.Waits
	outcomes   []Outcome
	waits      []time.Duration // of the measured jobs that are over
	hetWaits   []time.Duration // those of waits that are of heterogeneous jobs
	slowdowns  float64
	runs       durationSum
	users      map[string]*User
	userWaits  map[string]durationSum
	busy       uint64 // CPUs now
	busyTotal  float64
	last       time.Duration // the end of the last job
	backfilled int
	curve      Curve
	gpus       gpuMeter

	preemptions    int
	refused        int // measured jobs
	refusals       map[int]string
	refusedByRules map[int]bool
	messages       firstMessages
	notes          Tally

	unknownDefaults, sharingJobs, movedTimeouts int // as in Replayed

	inconsistent error // a job has got two fates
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
	a.users, a.userWaits = map[string]*User{}, map[string]durationSum{}
	a.refusals, a.messages = map[int]string{}, firstMessages{}
	a.refusedByRules = map[int]bool{}
}

// meanRun returns the mean run time of the measured jobs that are over.
func (a *account) meanRun() time.Duration { return a.runs.mean(max(len(a.waits), 1)) }

// refuse notes a request that admission has refused.
func (a *account) refuse(of *arrival, why error) {
	a.refusals[of.position] = a.messages.of(why)
	if of.objection.refused {
		a.refusedByRules[of.position] = true
	}
	a.setRequestFate(of, FateRefused)
	for i, run := range of.request.Jobs() {
		a.lastStarts[of.first+i] = Refused
		if !run.Background {
			a.refused++
		}
	}
}

// start notes a job that has its nodes.
func (a *account) start(s *simulation, j *job, wait, run time.Duration) {
	j.share = share{wait: wait, run: run, held: j.share.held}
	j.attempts++
	if j.attempts == 1 {
		a.outcomes[j.number].Eligible = s.eligibility(j)
		if view := s.store.View(); view.Rules().JobsPerCPU(view.Job(j.id).Spec) > 1 {
			a.sharingJobs++
		}
		if s.movesTimeout(j) {
			a.movedTimeouts++
		}
	}
	before := max(s.opens-s.elapsed(), 0)
	for offset, record := range s.records(j.id) {
		own := run
		if offset > 0 {
			own, _ = s.runTime(record, j.arrival, &j.arrival.request.Runs[offset])
		}
		j.share.cpus += heldCPUs(record)
		j.share.work += float64(heldCPUs(record)) * max(min(run, own)-before, 0).Seconds()
	}
	a.recount(s, j)
}

// eligibility returns how long after its submission a job that has just started could first have done so.
func (s *simulation) eligibility(j *job) (after time.Duration) {
	submitted, record := s.epoch.Add(j.arrival.at), s.store.View().Job(j.id)
	for _, at := range []time.Time{record.Spec.On().Begin, record.Paused().Released, s.endOfDelays(record.Spec.On())} {
		if at.After(submitted) {
			after = max(after, at.Sub(submitted))
		}
	}
	return min(after, s.now.Sub(submitted))
}

// endOfDelays returns when the delays of dependencies such as after:ID+MINUTES are over, or the zero time.
func (s *simulation) endOfDelays(terms *core.Terms) (end time.Time) {
	for _, d := range terms.Dependencies {
		if d.Delay == 0 {
			continue
		}
		if on := s.store.View().Job(d.On.ID); on != nil && !on.StartedAt.IsZero() {
			over := on.StartedAt.Add(d.Delay)
			if over.After(end) && !over.After(s.now) { // else another of its alternatives was met
				end = over
			}
		}
	}
	return end
}

// recount notes how many CPUs a job holds after a change of its state.
func (a *account) recount(s *simulation, j *job) {
	j.spent += float64(j.share.held) * (s.elapsed() - j.counted).Seconds()
	j.counted = s.elapsed()
	a.busy -= j.share.held
	j.share.held = 0
	for _, record := range s.records(j.id) {
		if record.State != core.JobSuspended {
			j.share.held += heldCPUs(record)
		}
	}
	a.busy += j.share.held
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

// drop notes a job that is over, and counts it in no total.
func (a *account) drop(s *simulation, j *job, fate Fate) {
	a.setFate(j.number, fate)
	outcome := &a.outcomes[j.number]
	outcome.End = s.elapsed() - j.arrival.at
	if fate == FateKilled {
		outcome.LostCPUSeconds = j.spent
	} else if j.attempts > 1 {
		outcome.LostCPUSeconds = max(j.spent-j.share.work, 0)
	}
	a.busy -= j.share.held
	if j.share.cpus > 0 || !j.run.Background {
		a.last = max(s.elapsed()-s.opens, 0)
	}
}

// end notes a job that is over.
func (a *account) end(s *simulation, j *job, fate Fate) {
	a.drop(s, j, fate)
	share := j.share
	a.busyTotal += share.work
	a.lastStarts[j.number] = share.wait
	if j.run.Background {
		return
	}
	slowdown := max((share.wait+share.run).Seconds()/max(share.run, slowdownBound).Seconds(), 1)
	a.slowdowns += slowdown
	a.waits, a.runs = append(a.waits, share.wait), a.runs.plus(share.run)
	if len(j.arrival.request.Parts) > 1 {
		a.hetWaits = append(a.hetWaits, share.wait)
	}
	name := j.arrival.request.Parts[0].Spec.User
	user := a.users[name]
	if user == nil {
		user = &User{Name: name}
		a.users[name] = user
	}
	user.Jobs++
	user.CPUSeconds += share.work
	a.userWaits[name] = a.userWaits[name].plus(share.wait)
	user.Slowdown += slowdown
}

// note measures the GPUs and adds a point to the curve.
func (a *account) note(s *simulation) {
	a.gpus.note(s)
	if len(s.ends) > 0 || s.arrivals.next() != none || s.elapsed() == s.active {
		a.curve.add(s.elapsed()-s.opens, float64(a.busy), float64(s.waiting()))
	}
}

// replayed returns the result of a simulation that is over.
func (s *simulation) replayed(ctx context.Context) *Replayed {
	a, stats := &s.account, s.sched.Stats()
	r := &Replayed{Refusals: a.refusals, RefusedByRules: a.refusedByRules, Notes: a.notes.List(), Result: Result{
		Policy: cmp.Or(s.config.Name, s.policies.Name()), Jobs: len(a.waits), Unfit: a.refused, Makespan: a.last, Busy: a.busyTotal,
		Wait: spreadOf(a.waits), Slowdown: a.slowdowns / float64(max(len(a.waits), 1)), Backfilled: a.backfilled, Preemptions: a.preemptions,
		Cycles: stats.Cycles, Fallbacks: stats.Fallbacks, PolicyTime: s.policies.took, Fuel: s.policies.fuel, Curve: a.curve,
		GPUs: a.gpus.result(a.gpus.untilLastEnd, a.last), Heterogeneous: len(a.hetWaits), HeterogeneousWait: spreadOf(a.hetWaits),
	}}
	r.RuleErrors = len(s.ruleFailures.jobs)
	r.UnknownDefaults, r.SharingJobs = a.unknownDefaults, a.sharingJobs
	r.MovedTimeouts, r.GuessedRanks = a.movedTimeouts, s.workload.exemptions.guessedRanks(s.store.View().Rules().Spec())
	s.closeOutcomes()
	own := len(a.outcomes) // the injected jobs come last
	if at := slices.IndexFunc(s.arrivals.all, func(of arrival) bool { return of.request.injected }); at >= 0 {
		own = s.arrivals.all[at].first
	}
	r.Waits, r.Outcomes = a.lastStarts[:own], a.outcomes[:own]
	r.Stuck = s.explainPending(ctx, &r.Unfit)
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
	if r.Fairness = Jain(r.Users); s.config.Operations != nil {
		r.Backfilled, r.Operations = s.ops.backfilled, s.ops.outcome()
	}
	return r
}
