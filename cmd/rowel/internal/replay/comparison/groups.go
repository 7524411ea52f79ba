package comparison

import (
	"cmp"
	"fmt"
	"math"
	"slices"
)

// Group is what some jobs get.
type Group struct {
	Name     string  `json:"name"`          // such as an account's; empty: the jobs have none
	Jobs     int     `json:"jobs"`          // that ran to their end in the record, and others whose work differs between the sides
	CPUHours float64 `json:"cpu_hours"`     // of those
	Compared int     `json:"compared_jobs"` // those that start in every run of both sides

	Recorded  *Waits  `json:"recorded"`          // null: the workload has no start times
	Simulated Waits   `json:"simulated"`         // under the baseline
	Changed   *Waits  `json:"changed,omitempty"` // under the change
	Change    *Change `json:"change,omitempty"`  // absent if no job is compared

	Outcome string `json:"outcome,omitempty"` // gains, loses, mixed or chance; absent if nothing changes, or after one run

	sure certainties
}

// selectFrom returns the jobs that the record and some sides have in common.
func (in *Input) selectFrom(jobs []job, sides ...*Side) selection {
	compared := always(starts, jobs, append(sides, in.recorded)...)
	estimated := slices.DeleteFunc(slices.Clone(jobs), func(j job) bool { return !j.isEstimated() })
	return selection{all: jobs, compared: compared, completed: always(finishes, slices.Concat(compared, estimated), sides...)}
}

func (in *Input) groupOf(name string, jobs []job) Group {
	selected, inBaseline := in.selectFrom(jobs, &in.Simulated, in.Changed), always(starts, jobs, &in.Simulated)
	g := Group{Name: name, Jobs: len(jobs), Compared: len(selected.compared), Simulated: in.Simulated.waitsOf(selected, inBaseline)}
	for _, j := range jobs {
		g.CPUHours += j.cpuHours()
	}
	if known := always(starts, jobs, in.recorded); in.recorded != nil && len(known) > 0 {
		inRecord := selected
		inRecord.all = known
		if slices.ContainsFunc(selected.completed, job.isEstimated) { // the record lacks their ends
			inRecord.completed = nil
		}
		g.Recorded = new(in.recorded.waitsOf(inRecord, always(starts, inBaseline, in.recorded)))
		g.Recorded.Runs = nil
	}
	if in.Changed != nil {
		g.Changed = new(in.Changed.waitsOf(selected, always(starts, jobs, in.Changed)))
		g.Change, g.Outcome = in.changeOf(selected), in.outcomeOf(selected)
		g.sure = in.certaintiesOf(selected)
	}
	return g
}

// sizeClass names a range of sizes. Each is four times as large as the one before.
func sizeClass(j job) string {
	amount, unit := uint64(0), "CPU"
	if cpus, gpus := j.size(); gpus > 0 {
		amount, unit = gpus, "GPU"
	} else {
		amount = cpus
	}
	if amount <= 1 {
		return "1 " + unit
	}
	top := uint64(4)
	for top < amount {
		top *= 4
	}
	return fmt.Sprintf("%d to %d %ss", top/4+1, top, unit)
}

func (r *Report) addGroups(in *Input, jobs []job) {
	r.All = in.groupOf("all jobs", jobs)
	r.Accounts = in.groupsBy(jobs, func(j job) string { return j.request.Parts[0].Spec.Account })
	r.Users = in.groupsBy(jobs, func(j job) string { return j.request.Parts[0].Spec.User })
	r.Partitions = in.groupsBy(jobs, job.partition)
	r.QOS = in.groupsBy(jobs, func(j job) string { return j.request.Parts[0].Spec.QOS })
	r.Sizes = in.groupsBy(jobs, sizeClass)
}

func (in *Input) groupsBy(jobs []job, nameOf func(job) string) []Group {
	members := map[string][]job{}
	for _, j := range jobs {
		name := nameOf(j)
		members[name] = append(members[name], j)
	}
	groups := []Group{}
	for name, jobs := range members {
		groups = append(groups, in.groupOf(name, jobs))
	}
	slices.SortFunc(groups, compareGroups)
	return groups
}

// compareGroups puts first the changes beyond chance. Among those come first the groups that finish more or fewer jobs,
// and then the largest changes.
func compareGroups(a, b Group) int {
	return cmp.Or(slices.Compare(b.weight(), a.weight()), cmp.Compare(a.Name, b.Name))
}

func (g *Group) weight() []float64 {
	beyondChance, delay := 0.0, math.Abs(g.laterCompletion())
	if g.Outcome != chance && g.Outcome != "" {
		beyondChance = 1
	}
	if c := g.Change; c != nil {
		delay = max(delay, math.Abs(c.EligibleSeconds))
	}
	return []float64{beyondChance, math.Abs(g.moreFinished()), delay, g.CPUHours}
}

// moreFinished returns how many more jobs finish under the change, on average.
func (g *Group) moreFinished() float64 { return g.more(func(f Fates) int { return f.Finished }) }

func (g *Group) more(count func(Fates) int) float64 {
	if g.Changed == nil {
		return 0
	}
	return g.Changed.meanCount(count) - g.Simulated.meanCount(count)
}

// laterCompletion returns the change of the mean time to completion, which a group of only estimated jobs has too.
func (g *Group) laterCompletion() float64 {
	switch {
	case g.Change != nil:
		return g.Change.CompletionSeconds
	case g.Changed != nil && g.Changed.CompletionSeconds != nil:
		return *g.Changed.CompletionSeconds - *g.Simulated.CompletionSeconds
	}
	return 0
}

// moreWork returns how many more CPU hours the jobs have that finish under the change, on average.
func (g *Group) moreWork() float64 {
	if g.Changed == nil {
		return 0
	}
	return g.Changed.FinishedCPUHours - g.Simulated.FinishedCPUHours
}

// moreLost returns how many more CPU hours are lost under the change, on average.
func (g *Group) moreLost() float64 {
	if g.Changed == nil {
		return 0
	}
	return g.Changed.LostCPUHours - g.Simulated.LostCPUHours
}

// dimension is one way to group the jobs.
type dimension struct {
	Title  string
	Groups []Group
}

// dimensions returns those that tell jobs apart.
func (r *Report) dimensions() []dimension {
	all := []dimension{
		{Title: "Account", Groups: r.Accounts},
		{Title: "User", Groups: r.Users},
		{Title: "Partition", Groups: r.Partitions},
		{Title: "QOS", Groups: r.QOS},
		{Title: "Size", Groups: r.Sizes},
	}
	return slices.DeleteFunc(all, func(d dimension) bool { return len(d.Groups) == 0 || (len(d.Groups) == 1 && d.Groups[0].Name == "") })
}
