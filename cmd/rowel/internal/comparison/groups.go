package comparison

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"
)

// sum is the waits of a group in one run.
type sum struct {
	seconds, longest float64
	started          int

	shared     float64 // the seconds of the jobs that also started in the other side's run
	sharedJobs int
}

func (s *sum) add(wait time.Duration, startedOnBothSides bool) {
	if wait < 0 {
		return
	}
	s.seconds, s.longest, s.started = s.seconds+wait.Seconds(), max(s.longest, wait.Seconds()), s.started+1
	if startedOnBothSides {
		s.shared, s.sharedJobs = s.shared+wait.Seconds(), s.sharedJobs+1
	}
}

// groupSums gathers a Group.
type groupSums struct {
	jobs               int
	cpuHours           float64
	recorded           sum
	simulated, changed []sum // by run
}

func (g *groupSums) add(in *Input, j job) {
	if g.simulated == nil {
		g.simulated, g.changed = make([]sum, len(in.Simulated.Runs)), make([]sum, len(in.Simulated.Runs))
	}
	cpus, _ := j.size()
	g.jobs, g.cpuHours = g.jobs+1, g.cpuHours+float64(cpus)*j.run.Time.Hours()
	if wait, known := j.recordedWait(); known {
		g.recorded.add(wait, false)
	}
	for i, run := range in.Simulated.Runs {
		before, after := run.Waits[j.number], time.Duration(-1)
		if in.Changed != nil {
			after = in.Changed.Runs[i].Waits[j.number]
		}
		g.simulated[i].add(before, after >= 0)
		g.changed[i].add(after, before >= 0)
	}
}

func (g *groupSums) group(name string, changed bool) Group {
	group := Group{Name: name, Jobs: g.jobs, CPUHours: g.cpuHours, Simulated: waitsOf(g.simulated, g.jobs)}
	if g.recorded.started > 0 {
		group.Recorded = new(waitsOf([]sum{g.recorded}, g.recorded.started))
	}
	if changed {
		group.Changed, group.Change = new(waitsOf(g.changed, g.jobs)), changeOf(g.simulated, g.changed)
	}
	return group
}

func mean(values []float64) (total float64) {
	for _, value := range values {
		total += value
	}
	return total / float64(len(values))
}

func waitsOf(runs []sum, jobs int) Waits {
	var means []float64
	for _, run := range runs {
		if run.started > 0 {
			means = append(means, run.seconds/float64(run.started))
		}
	}
	if len(means) == 0 {
		return Waits{NotStarted: jobs}
	}
	return Waits{
		MeanSeconds: mean(means), LeastSeconds: slices.Min(means), HighestSeconds: slices.Max(means), LongestSeconds: runs[0].longest,
		NotStarted: jobs - runs[0].started,
	}
}

// changeOf calls a change beyond chance if every run of one side has a lower mean than every run of the other. With five
// runs each, chance alone does that for one group in 126.
func changeOf(simulated, changed []sum) *Change {
	var before, after []float64
	for i := range simulated {
		if jobs := float64(simulated[i].sharedJobs); jobs > 0 {
			before, after = append(before, simulated[i].shared/jobs), append(after, changed[i].shared/jobs)
		}
	}
	if len(before) == 0 {
		return nil
	}
	c := &Change{Seconds: mean(after) - mean(before)}
	if len(before) > 1 {
		c.BeyondChance = new(slices.Max(after) < slices.Min(before) || slices.Min(after) > slices.Max(before))
	}
	return c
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

func (r *Report) addGroups(in *Input) {
	dimensions := []struct {
		to   *[]Group
		name func(job) string
	}{
		{to: &r.Accounts, name: func(j job) string { return j.request.Parts[0].Spec.Account }},
		{to: &r.Users, name: func(j job) string { return j.request.Parts[0].Spec.User }},
		{to: &r.Partitions, name: job.partition},
		{to: &r.QOS, name: func(j job) string { return j.request.Parts[0].Spec.QOS }},
		{to: &r.Sizes, name: sizeClass},
	}
	var all groupSums
	sums := make([]map[string]*groupSums, len(dimensions))
	for i := range sums {
		sums[i] = map[string]*groupSums{}
	}
	for j := range in.jobs() {
		all.add(in, j)
		for i, d := range dimensions {
			name := d.name(j)
			if sums[i][name] == nil {
				sums[i][name] = &groupSums{}
			}
			sums[i][name].add(in, j)
		}
	}
	r.All = all.group("all jobs", in.Changed != nil)
	for i, d := range dimensions {
		*d.to = []Group{}
		for name, g := range sums[i] {
			*d.to = append(*d.to, g.group(name, in.Changed != nil))
		}
		slices.SortFunc(*d.to, compareGroups)
	}
}

func (r *Report) addPaced(in *Input) {
	if in.Paced == nil {
		return
	}
	sums := make([]sum, len(in.Paced.Runs))
	for j := range in.jobs() {
		for i, run := range in.Paced.Runs {
			sums[i].add(run.Waits[j.number], false)
		}
	}
	r.Paced = new(waitsOf(sums, r.All.Jobs))
}

// compareGroups puts first the groups that lose or gain starts, then the changes beyond chance, each by size.
func compareGroups(a, b Group) int {
	return cmp.Or(slices.Compare(b.weight(), a.weight()), cmp.Compare(a.Name, b.Name))
}

func (g *Group) weight() []float64 {
	weight := []float64{0, 0, 0, g.CPUHours}
	if g.Changed != nil {
		weight[0] = math.Abs(float64(g.Changed.NotStarted - g.Simulated.NotStarted))
	}
	if c := g.Change; c != nil {
		if weight[2] = math.Abs(c.Seconds); !c.isChance() {
			weight[1] = 1
		}
	}
	return weight
}

func (c *Change) isChance() bool { return c.BeyondChance != nil && !*c.BeyondChance }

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
