package history

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/lazymap"
)

const (
	reportSteps = 240 // of its curves
	reportWaits = 10  // jobs that are named

	longestSpan = 280 * 365 * 24 * time.Hour // a time.Duration overflows at 292 years
)

// Report sums up what jobs took in a span of time. Fill it with Add, then call Finish.
type Report struct {
	Since, Until time.Time

	All                         Sum
	Users, Accounts, Partitions []Sum        // the most CPU time first
	Waits                       []*core.Job  // that waited longest, the longest first
	NodeFailures                []FailureSum // that ended in the span; the most GPU time first

	Step     time.Duration
	Busy     []float64 // CPUs that jobs had, the mean of each step
	Waiting  []float64 // jobs that waited, likewise
	BusyGPUs []float64 // like Busy

	users, accounts, partitions map[string]*Sum
	failures                    map[[2]string]*FailureSum // by node and cause
}

// Sum is what several jobs took. Times count as far as they are in the report's span.
type Sum struct {
	Name        string
	Jobs        uint64  // that started in the span
	Failed      uint64  // attempts that ended in it, and neither completed nor were cancelled or queued again
	CPUSeconds  float64 // that they had CPUs
	GPUSeconds  float64
	Used        float64 // seconds of processor time, of attempts that ended in the span
	Wait        float64 // seconds from submission to start, of all together
	LongestWait float64
}

// NewReport returns an empty report of a span, which must not be empty. A span of centuries is cut to
// the years 1970 to 2242.
func NewReport(since, until time.Time) *Report {
	if until.Sub(since) > longestSpan {
		since, until = clamp(since), clamp(until)
	}
	return &Report{
		Since: since, Until: until, Step: until.Sub(since)/reportSteps + 1,
		Busy: make([]float64, reportSteps), Waiting: make([]float64, reportSteps), BusyGPUs: make([]float64, reportSteps),
		users: map[string]*Sum{}, accounts: map[string]*Sum{}, partitions: map[string]*Sum{},
	}
}

// Filter returns the records that have a part in the report.
func (r *Report) Filter() Filter { return Filter{Since: r.Since, Until: r.Until, Attempts: true} }

// Add adds the record of a finished attempt, or of a running or pending job.
func (r *Report) Add(job *core.Job) {
	s := r.sum(job)
	r.All.add(s)
	r.addFailure(job)
	for _, by := range []struct {
		sums map[string]*Sum
		name string
	}{{r.users, job.Spec.User}, {r.accounts, job.Spec.Account}, {r.partitions, job.Spec.Partition}} {
		lazymap.Get(&by.sums, by.name, func() *Sum { return &Sum{Name: by.name} }).add(s)
	}
	if s.Jobs > 0 && s.Wait > 0 {
		r.Waits = append(r.Waits, job)
		if len(r.Waits) >= 4*reportWaits {
			r.keepLongest()
		}
	}
}

// Finish puts the sums in order.
func (r *Report) Finish() {
	r.keepLongest()
	r.rankFailures()
	r.Users, r.Accounts, r.Partitions = ranked(r.users), ranked(r.accounts), ranked(r.partitions)
}

func (r *Report) keepLongest() {
	slices.SortFunc(r.Waits, func(a, b *core.Job) int {
		return cmp.Or(cmp.Compare(waitOf(b), waitOf(a)), cmp.Compare(a.ID, b.ID))
	})
	r.Waits = r.Waits[:min(len(r.Waits), reportWaits)]
}

func ranked(sums map[string]*Sum) []Sum {
	var list []Sum
	for _, name := range slices.Sorted(maps.Keys(sums)) {
		list = append(list, *sums[name])
	}
	slices.SortStableFunc(list, func(a, b Sum) int { return cmp.Compare(b.CPUSeconds, a.CPUSeconds) })
	return list
}

// sum returns what one record took, and adds it to the curves.
func (r *Report) sum(job *core.Job) Sum {
	var s Sum
	end := job.EndedAt
	if end.IsZero() {
		end = r.Until
	}
	if job.Attempt <= 1 || job.StartedAt.IsZero() { // a later attempt did not wait from its submission on
		began := job.StartedAt
		if began.IsZero() {
			began = end
		}
		r.spread(r.Waiting, job.SubmittedAt, began, float64(max(1, job.ArrayPending.Len())))
	}
	if job.StartedAt.IsZero() {
		return s
	}
	cpus, milliGPUs := sizeOf(job)
	seconds := r.spread(r.Busy, job.StartedAt, end, float64(cpus))
	if milliGPUs > 0 {
		r.spread(r.BusyGPUs, job.StartedAt, end, float64(milliGPUs)/1000)
	}
	s.CPUSeconds, s.GPUSeconds = seconds*float64(cpus), seconds*(float64(milliGPUs)/1000)
	if r.has(job.StartedAt) && job.Attempt <= 1 {
		s.Jobs, s.Wait = 1, waitOf(job).Seconds()
		s.LongestWait = s.Wait
	}
	if r.has(job.EndedAt) {
		s.Used = job.Usage.CPUTime.Seconds()
		if !job.QueuedAgain() && job.State != core.JobCompleted && job.State != core.JobCancelled {
			s.Failed = 1
		}
	}
	return s
}

func sizeOf(job *core.Job) (cpus, milliGPUs uint64) {
	for _, placement := range job.Placements {
		cpus += uint64(placement.CPUs)
		milliGPUs += 1000*uint64(placement.Gres.Count("gpu")) + placement.Shards.MilliGPUs()
	}
	return cpus, milliGPUs
}

// spread adds an amount to a curve from one time to another, and returns the seconds of that
// which are in the span.
func (r *Report) spread(curve []float64, from, to time.Time, amount float64) float64 {
	if from.Before(r.Since) {
		from = r.Since
	}
	if to.After(r.Until) {
		to = r.Until
	}
	if !from.Before(to) {
		return 0
	}
	begin, end := from.Sub(r.Since), to.Sub(r.Since)
	for step := begin / r.Step; step*r.Step < end; step++ {
		part := min(end, (step+1)*r.Step) - max(begin, step*r.Step)
		curve[step] += amount * float64(part) / float64(r.Step)
	}
	return (end - begin).Seconds()
}

func (r *Report) has(t time.Time) bool { return !t.Before(r.Since) && t.Before(r.Until) }

func (s *Sum) add(other Sum) {
	s.Jobs += other.Jobs
	s.Failed += other.Failed
	s.CPUSeconds += other.CPUSeconds
	s.GPUSeconds += other.GPUSeconds
	s.Used += other.Used
	s.Wait += other.Wait
	s.LongestWait = max(s.LongestWait, other.LongestWait)
}

// waitOf returns how long a job waited that has started.
func waitOf(job *core.Job) time.Duration { return job.StartedAt.Sub(job.SubmittedAt) }
