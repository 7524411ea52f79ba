package simulation

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
)

// Workload is what happened to a cluster, apart from the scheduler's decisions. Replays may share one.
type Workload struct {
	// Start is when the scheduler begins. Earlier requests are pending or running then.
	Start time.Time
	Zone  core.ZoneRule
	Dated bool // its times are real ones

	Requests     []Request // by Submit
	Outages      []core.Outage
	Reservations []core.Reservation // in addition to the specification's; see PastReservation
	Usage        core.ImportUsage   // as of Start

	LeftOut int   // jobs that no figure counts: unusable records, and runs with Background
	Gaps    Tally // what the input does not tell, with the number of jobs concerned

	earlier    *earlierUsage // nil: Usage has all that is known
	exemptions *exemptions   // nil: the configuration binds all jobs; see Exempt
	removed    []removedNode // see RestoreNodes
}

// PastReservation returns the name for one of the periods of a reservation that are over. It stands for the plain name in
// requests, and admits their users.
func PastReservation(name string, number int) string { return fmt.Sprint(name, pastSuffix, number) }

const pastSuffix = "-past"

// plainReservation undoes PastReservation.
func plainReservation(name string) string {
	name, _, _ = strings.CutLast(name, pastSuffix)
	return name
}

// Request is one submission: a job, an array or a heterogeneous job.
type Request struct {
	Submit time.Time
	Parts  []*core.Submission // one, or the components; requests may share them
	Runs   []Execution        // one for each part, or for each element by index

	Array     bool
	MaxAtOnce uint32 // of an array; 0: all

	Begin time.Time // the earliest start; zero: any
	Held  bool      // it is never released
	After []Prerequisite
	AnyOf bool // one of After is enough

	// Unsupported says why Rowel's own command would have refused its command line. It is replayed all the same.
	Unsupported string

	// RefusedScript says that its script's options were read, and that it is Unsupported. It then has no Submitted.
	RefusedScript bool

	// Submitted has the parts as their user gave them, without anything from the record. Nil: they were not seen whole.
	Submitted []*core.Submission

	injected      bool // it is one of Operations.FailingJobs
	isInteractive bool // its record is of srun or salloc
	wasQueued     bool // its job was submitted before Workload.Start, although this attempt or its prerequisite's is later
}

// Prerequisite is a dependency on an earlier request.
type Prerequisite struct {
	core.Dependency     // On.ID is unused
	Request         int // its position in the workload; unused for core.Singleton

	Component uint32 // the offset of the component that it names; 0: the whole job
}

// Execution is what a job, an element or a component does once it starts, and what the record says of it.
type Execution struct {
	Index  uint32        // of an element
	Time   time.Duration // unless its time limit is shorter
	Fails  bool
	Cancel time.Time // when its user cancelled it while it was pending; zero: never

	// Background jobs take resources, but no wait counts: the record lacks their start or their end.
	Background bool

	// Preempted means that it was preempted for good in the record, so that Time is only a part of its work.
	Preempted bool

	// MilliGPU is as in Job.
	MilliGPU uint32

	ID         core.JobID // as recorded; of an element or a component, that of the whole job
	Started    time.Time  // the last start; zero: not recorded
	Eligible   time.Time  // when no hold, begin time or dependency kept it any longer; zero: not recorded
	Partition  string
	Nodes      string // a host list
	CPUs, GPUs uint64 // as allocated, or else as requested
}

// Jobs returns the runs that count as jobs. A heterogeneous job is one.
func (r *Request) Jobs() []Execution {
	if r.Array {
		return r.Runs
	}
	return r.Runs[:1]
}

// Jobs yields each job with its request, in the order of Replayed.Waits.
func (w *Workload) Jobs() iter.Seq2[*Request, *Execution] {
	return func(yield func(*Request, *Execution) bool) {
		for i := range w.Requests {
			r := &w.Requests[i]
			for k := range r.Jobs() {
				if !yield(r, &r.Runs[k]) {
					return
				}
			}
		}
	}
}

// executions yields the runs of all jobs and components, each with its part.
func (w *Workload) executions() iter.Seq2[*core.Submission, *Execution] {
	return func(yield func(*core.Submission, *Execution) bool) {
		for i := range w.Requests {
			r := &w.Requests[i]
			for k := range r.Runs {
				if !yield(r.Parts[min(k, len(r.Parts)-1)], &r.Runs[k]) {
					return
				}
			}
		}
	}
}

// Measured returns the number of jobs that the figures count.
func (w *Workload) Measured() (jobs int) {
	for _, run := range w.Jobs() {
		if !run.Background {
			jobs++
		}
	}
	return jobs
}

// Cut limits a workload without dependencies to a period, of which either end may be zero. The jobs that the record has
// pending or running at its start stay.
func (w *Workload) Cut(since, until time.Time) {
	if since.After(w.Start) {
		w.Start = since
	}
	w.Requests = slices.DeleteFunc(w.Requests, func(r Request) bool {
		run := &r.Runs[0]
		over := r.Submit.Before(w.Start) && !run.Started.Add(run.Time).After(w.Start)
		if !over && !run.Started.IsZero() && run.Started.Before(w.Start) {
			run.Background, w.LeftOut = true, w.LeftOut+1
			w.Gaps.Add(ranAtStart, 1)
		}
		return over || (!until.IsZero() && !r.Submit.Before(until))
	})
}

const ranAtStart = "they already ran at the start, so their waits do not count"

// parts yields the parts of all requests.
func (w *Workload) parts() iter.Seq[*core.Submission] {
	return func(yield func(*core.Submission) bool) {
		for i := range w.Requests {
			for _, part := range w.Requests[i].Parts {
				if !yield(part) {
					return
				}
			}
		}
	}
}

// rewrite replaces each part by a changed copy, and counts the jobs under the notes that change returns. Requests that
// shared a part share its copy.
func (w *Workload) rewrite(change func(spec *core.JobSpec, milliGPU uint32) (notes []string)) {
	type source struct {
		part     *core.Submission
		milliGPU uint32
	}
	type rewritten struct {
		part  *core.Submission
		notes []string
	}
	known := map[source]rewritten{}
	for i := range w.Requests {
		r := &w.Requests[i]
		for k, part := range r.Parts {
			from := source{part: part, milliGPU: r.Runs[k].MilliGPU}
			to, done := known[from]
			if !done {
				to.part = new(*part)
				if to.notes = change(&to.part.Spec, from.milliGPU); to.part.Spec == part.Spec {
					to.part = part
				}
				known[from] = to
			}
			r.Parts[k] = to.part
			for _, note := range to.notes {
				w.Gaps.Add(note, len(r.Jobs()))
			}
		}
	}
}

// DropSiteNames removes from the requests what only the site's specification could satisfy.
func (w *Workload) DropSiteNames() {
	w.rewrite(func(spec *core.JobSpec, _ uint32) []string {
		terms := *spec.On()
		if terms.Constraint+terms.Prefer+terms.NodeList+terms.Exclude+terms.Reservation+string(terms.Licenses) == "" {
			return nil
		}
		terms.Constraint, terms.Prefer, terms.NodeList, terms.Exclude, terms.Reservation, terms.Licenses = "", "", "", "", "", ""
		spec.Terms = &terms
		return []string{"constraints, node lists, licenses or reservations are dropped because there is no specification"}
	})
}

// Tally counts jobs by a description. The zero value is empty.
type Tally struct{ counts map[string]int }

// Count is an entry of a Tally.
type Count struct {
	Text string
	Jobs int // 0: it concerns no particular jobs
}

// Add counts so many jobs under a description.
func (t *Tally) Add(text string, jobs int) {
	if t.counts == nil {
		t.counts = map[string]int{}
	}
	t.counts[text] += jobs
}

// List returns the entries, the largest first.
func (t *Tally) List() (list []Count) {
	for _, text := range slices.Sorted(maps.Keys(t.counts)) {
		list = append(list, Count{Text: text, Jobs: t.counts[text]})
	}
	slices.SortStableFunc(list, func(a, b Count) int { return cmp.Compare(b.Jobs, a.Jobs) })
	return list
}
