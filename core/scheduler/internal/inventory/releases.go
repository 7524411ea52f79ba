package inventory

import (
	"cmp"
	"math"
	"slices"

	"github.com/rowelhq/rowel/core"
)

// Never is the end of a job without a time limit.
const Never = math.MaxInt64

// release is the resources that become free on a node when a job ends.
type release struct {
	at        int64 // Unix milliseconds
	resources core.Resources
}

// AvailableAt returns when a node has room for need, or is idle if whole is set, assuming that every job runs to its
// time limit. The result is in Unix milliseconds; 0 means now.
func (t *Table) AvailableAt(row int, need core.Resources, whole bool) int64 {
	if whole && t.List[row].Jobs == 0 || !whole && need.FitsIn(t.Free[row]) {
		return 0
	}
	if t.releases == nil { // few cycles need them: most jobs leave this to the policy
		t.listReleases()
	}
	free, at := t.Free[row], int64(Never)
	for _, r := range t.releases[row] {
		free, at = free.Plus(r.resources), r.at
		if !whole && need.FitsIn(free) {
			break
		}
	}
	return at
}

// FreeAt returns what a node has free at a time as AvailableAt gives it. With whole, that is nothing unless it is idle.
func (t *Table) FreeAt(row int, at int64, whole bool) core.Resources {
	free, jobs := t.Free[row], t.List[row].Jobs
	if at > 0 && jobs > 0 {
		if t.releases == nil {
			t.listReleases()
		}
		for _, r := range t.releases[row] {
			if r.at <= at {
				free, jobs = free.Plus(r.resources), jobs-1
			}
		}
	}
	if whole && jobs > 0 {
		return core.Resources{}
	}
	return free
}

// FreeWithout returns what each node would have free after the end of some running jobs.
func (t *Table) FreeWithout(jobs []*core.Job) []core.Resources {
	free := slices.Clone(t.Free)
	for _, job := range jobs {
		for _, placement := range Placements(job) {
			if row, known := t.Rows[placement.Node]; known {
				free[row] = free[row].Plus(t.Held(job, placement))
			}
		}
	}
	return free
}

// ReleaseTimes returns 0 and the times at which running jobs reach their limits, ascending.
func (t *Table) ReleaseTimes() []int64 {
	times := []int64{0}
	for job := range t.source.Allocated() {
		times = append(times, ExpectedEnd(job))
	}
	slices.Sort(times)
	return slices.Compact(times)
}

func (t *Table) listReleases() {
	t.releases = make([][]release, len(t.List))
	for job := range t.source.Allocated() {
		at := ExpectedEnd(job)
		for _, placement := range Placements(job) {
			if row, known := t.Rows[placement.Node]; known {
				t.releases[row] = append(t.releases[row], release{at, t.Held(job, placement)})
			}
		}
	}
	for _, releases := range t.releases {
		slices.SortStableFunc(releases, func(a, b release) int { return cmp.Compare(a.at, b.at) })
	}
}

// ExpectedEnd returns when a running job reaches its time limit, in Unix milliseconds, or Never.
func ExpectedEnd(job *core.Job) int64 {
	if end, limited := job.ExpectedEnd(); limited {
		return end.UnixMilli()
	}
	return Never
}
