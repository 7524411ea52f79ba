package abi

// GresColumns has a row for each kind of generic resource (GRES) on the nodes: "gpu" for all GPUs, and
// "gpu:a100" for those of one type.
type GresColumns struct {
	Kind  []uint32 // string
	Of    []uint32 // the row of the untyped kind with this name; its own row if untyped
	Total []uint32 // count per node and kind, at node*Len + kind
	Free  []uint32 // free count, indexed like Total
}

// Len returns the number of kinds.
func (c *GresColumns) Len() int { return len(c.Kind) }

// DemandColumns has a row for each distinct per-node request or allocation, apart from CPUs and memory. Row 0
// is the empty demand.
type DemandColumns struct {
	// Whole is 1 for exclusive jobs, which need an idle node and get all its resources.
	Whole []uint8
	// Gres is the count per demand and kind, at demand*Gres.Len + kind. A demand for a typed kind also counts
	// as a demand for the untyped kind.
	Gres []uint32
}

// LimitColumns holds the remainder of each limit, and lists of the amounts that one start uses. List i is the
// elements of Limit and Amount from TakesEnd[i-1] to TakesEnd[i]; list 0 is empty.
type LimitColumns struct {
	Left     []uint64 // by limit
	TakesEnd []uint32
	Limit    []uint32 // row of Left
	Amount   []uint64
}

// Takes returns the limits in a list and the amount used of each.
func (c *LimitColumns) Takes(list uint32) (limits []uint32, amounts []uint64) {
	if list == 0 {
		return nil, nil
	}
	first, end := c.TakesEnd[list-1], c.TakesEnd[list]
	return c.Limit[first:end], c.Amount[first:end]
}

// LevelColumns has a row for each level, or preemption class: a group of jobs that can preempt the same jobs
// and be preempted by the same jobs.
type LevelColumns struct {
	Tier    []uint32 // partition tier: higher goes first, regardless of priority
	Preempt []uint8  // the preemption mode of its jobs
	// Over holds a bitmap of (Len + 63) / 64 words per level: the levels that it can preempt.
	Over []uint64
}

// Len returns the number of levels.
func (c *LevelColumns) Len() int { return len(c.Tier) }

// PromiseColumns has a row for each pending job with a backfill reservation in the policy's last plan, in
// that plan's order. The nodes of row i are the elements of Node from End[i-1] to End[i], without nodes that
// have been removed since.
type PromiseColumns struct {
	Job  []uint32 // row; each appears at most once
	At   []int64
	End  []uint32
	Node []uint32 // row

	// With InputShares: the share on each element of Node. Tasks is 0 for equal shares.
	Tasks []uint32
	Gres  []uint32
}

// Len returns the number of backfill reservations.
func (c *PromiseColumns) Len() int { return len(c.Job) }

// Nodes returns the node rows of backfill reservation i.
func (c *PromiseColumns) Nodes(i int) []uint32 {
	first := uint32(0)
	if i > 0 {
		first = c.End[i-1]
	}
	return c.Node[first:c.End[i]]
}

// May reports whether jobs of a level may preempt jobs of the other level.
func (c *LevelColumns) May(level, other uint32) bool {
	words := (c.Len() + 63) / 64
	return c.Over[int(level)*words+int(other/64)]>>(other%64)&1 != 0
}

// The preemption modes, which determine what happens to a preempted job.
const (
	PreemptNever   = 0 // the job is never preempted
	PreemptCancel  = 1
	PreemptRequeue = 2
	PreemptSuspend = 3 // it keeps its memory and generic resources
)

// Complete returns a Picture in which the omitted columns are filled in. It shares p's other columns.
func (p *Picture) Complete() *Picture {
	full, jobs, running := *p, p.Jobs.Len(), p.Running.Len()
	full.Jobs.Demand, full.Running.Demand = zeros(full.Jobs.Demand, jobs), zeros(full.Running.Demand, running)
	full.Jobs.Level, full.Running.Level = zeros(full.Jobs.Level, jobs), zeros(full.Running.Level, running)
	full.Jobs.Takes, full.Running.Ending = zeros(full.Jobs.Takes, jobs), zeros(full.Running.Ending, running)
	full.Demands.Whole = zeros(full.Demands.Whole, 1)
	full.Demands.Gres = zeros(full.Demands.Gres, len(full.Demands.Whole)*full.Gres.Len())
	full.Limits.TakesEnd = zeros(full.Limits.TakesEnd, 1)
	full.Levels.Tier = zeros(full.Levels.Tier, 1)
	levels := full.Levels.Len()
	full.Levels.Preempt = zeros(full.Levels.Preempt, levels)
	full.Levels.Over = zeros(full.Levels.Over, levels*((levels+63)/64))
	return &full
}

// zeros returns the column, or that many zeros if it was left out.
func zeros[T any](column []T, rows int) []T {
	if len(column) == 0 {
		return make([]T, rows)
	}
	return column
}

// checkTables makes sure that the tables without a size in the header agree with each other, and
// that every row number that leads into them stands for something.
func (p *Picture) checkTables() error {
	kinds, nodes, demands := p.Gres.Len(), p.Nodes.Len(), max(len(p.Demands.Whole), 1)
	levels := max(p.Levels.Len(), 1)
	lists, takes := max(len(p.Limits.TakesEnd), 1), len(p.Limits.Limit)
	for _, c := range []struct{ id, got, want int }{
		{columnGresOf, len(p.Gres.Of), kinds},
		{columnGresTotal, len(p.Gres.Total), nodes * kinds},
		{columnGresFree, len(p.Gres.Free), nodes * kinds},
		{columnTakesAmount, len(p.Limits.Amount), takes},
		{columnPromiseAt, len(p.Promises.At), p.Promises.Len()},
		{columnPromiseEnd, len(p.Promises.End), p.Promises.Len()},
	} {
		if c.got != c.want {
			return malformed("scheduling input: column # has # elements, expected #", c.id, c.got, c.want)
		}
	}
	for _, c := range []struct{ id, got, want int }{ // these may be left out
		{columnDemandGres, len(p.Demands.Gres), demands * kinds},
		{columnPromiseTasks, len(p.Promises.Tasks), len(p.Promises.Node)},
		{columnLevelPreempt, len(p.Levels.Preempt), levels},
		{columnLevelOver, len(p.Levels.Over), levels * ((levels + 63) / 64)},
	} {
		if c.got != c.want && c.got != 0 {
			return malformed("scheduling input: column # has # elements, expected #", c.id, c.got, c.want)
		}
	}
	for _, c := range []struct {
		id, rows int
		column   []uint32
	}{
		{columnGresOf, kinds, p.Gres.Of},
		{columnJobDemand, demands, p.Jobs.Demand},
		{columnRunningDemand, demands, p.Running.Demand},
		{columnJobSplit, p.Splits.Len() + 1, p.Jobs.Split},
		{columnJobPreference, len(p.Preferences.Rank)/max(nodes, 1) + 1, p.Jobs.Preference},
		{columnSplitDemand, demands, p.Splits.Demand},
		{columnSplitDemand + 1, demands, p.Splits.UnitDemand},
		{columnJobTakes, lists, p.Jobs.Takes},
		{columnTakesLimit, len(p.Limits.Left), p.Limits.Limit},
		{columnJobLevel, levels, p.Jobs.Level},
		{columnRunningLevel, levels, p.Running.Level},
		{columnPromiseJob, p.Jobs.Len(), p.Promises.Job},
		{columnPromiseNode, nodes, p.Promises.Node},
	} {
		if at := beyond(c.column, c.rows); at >= 0 {
			return malformed("scheduling input: column # refers to row # of #", c.id, int(c.column[at]), c.rows)
		}
	}
	if len(p.Limits.TakesEnd) > 0 && p.Limits.TakesEnd[0] > 0 {
		return malformed("scheduling input: limit usage list 0 is not empty")
	}
	if at := unbounded(p.Limits.TakesEnd, takes); at >= 0 {
		return malformed("scheduling input: limit usage list # is out of bounds", at)
	}
	if at := unbounded(p.Promises.End, len(p.Promises.Node)); at >= 0 {
		return malformed("scheduling input: backfill reservation # has nodes out of bounds", at)
	}
	return nil
}

// unbounded returns the first list that ends before it begins or beyond all elements, or -1.
func unbounded(ends []uint32, elements int) int {
	last := uint32(0)
	for i, end := range ends {
		if end < last || uint64(end) > uint64(elements) {
			return i
		}
		last = end
	}
	return -1
}

// beyond returns the place of the first number in a column that is not below rows, or -1.
func beyond(column []uint32, rows int) int {
	for i, row := range column {
		if uint64(row) >= uint64(rows) {
			return i
		}
	}
	return -1
}
