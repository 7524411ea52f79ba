package abi

// PictureMagic is the first four bytes of an encoded Picture: "RWLP".
const PictureMagic = 0x504c5752

// Picture layout, in bytes.
const (
	PictureHeaderSize = 64
	ColumnEntrySize   = 16
)

// Picture is the scheduling input of one cycle, as parallel columns. It is self-contained, so a policy need
// not remember earlier cycles. Times are Unix milliseconds, memory is in MiB, and CPUs are integers. Row
// numbers identify nodes and jobs only within one Picture.
//
// The encoding has a 64-byte header {magic u32, major u16, minor u16, size u32, columns u32, cycle u64, now
// i64, seed u64, nodes u32, jobs u32, running u32, sets u32, strings u32, reserved u32}, a directory with 16
// bytes per column {id u16, type u8, reserved u8, offset u32 from the start, element count u32, reserved
// u32}, and the columns, each 8-aligned. Some columns are omitted when they are empty or all zero; Complete
// restores them.
type Picture struct {
	Cycle uint64
	Now   int64
	Seed  uint64

	Nodes    NodeColumns
	Jobs     JobColumns
	Running  RunningColumns
	Gres     GresColumns
	Demands  DemandColumns
	Limits   LimitColumns
	Levels   LevelColumns
	Promises PromiseColumns

	Pairs    PairColumns     // the lists that other optional columns refer to
	Usage    UsageColumns    // with InputUsage
	Quotas   QuotaColumns    // with InputUsage
	Finished FinishedColumns // with InputFinished
	Splits   SplitColumns    // with InputShares

	Components   ComponentColumns   // with InputComponents
	Alternatives AlternativeColumns // with InputAlternatives

	Devices    DeviceColumns // only if nodes divide GPUs into shards
	DeviceUses DeviceUseColumns
	Reclaims   ReclaimColumns

	Preferences PreferenceColumns // only if a gate prefers nodes

	// Data holds the state and the feeds. It is not encoded: a guest reads it through host functions.
	Data *Data

	// Sets holds the node sets consecutively, each as a bitmap of SetWords words: node n is bit n%64 of word
	// n/64. A job's set contains its eligible nodes.
	Sets []uint64

	// Strings is the dictionary: string i is StringBytes[StringEnds[i-1]:StringEnds[i]].
	StringEnds  []uint32
	StringBytes []byte
}

// NodeColumns has a row for every node. A node that accepts no jobs is in no node set.
type NodeColumns struct {
	CPUs       []uint32
	Memory     []uint32
	CPUsFree   []uint32
	MemoryFree []uint32
	Weight     []uint32 // lower is used first
	Name       []uint32 // string

	Labels   []uint32 // with InputLabels: a list of Pairs
	Features []uint32 // with InputLabels: a list of Pairs with empty values
	Load     []uint32 // with InputLoad: the one-minute load average times 100; Unmeasured
}

// Len returns the number of nodes.
func (c *NodeColumns) Len() int { return len(c.CPUs) }

// JobColumns has a row for each pending record. An array's row may be started up to
// Count times in one plan.
type JobColumns struct {
	ID        []uint64
	Priority  []uint32 // within a tier: higher goes first; equal: lower ID first
	Submitted []int64
	Nodes     []uint32 // node count
	CPUs      []uint32 // per node; for an exclusive job, the CPUs of the smallest node in its set
	Memory    []uint32 // MiB per node
	Limit     []uint32 // seconds; NoLimit
	Set       []uint32 // its node set
	Count     []uint32 // starts allowed now: 1, or more for an array
	User      []uint32 // string
	Demand    []uint32 // other requirements per node: a row of Demands
	Takes     []uint32 // the limit usage of one start: a list of Limits
	Level     []uint32

	JobDetails // with InputJobs

	Peers []uint32 // with InputPeers: its peer group; 0: it may not preempt peers

	// With InputShares: 1 + its row of Splits; 0: it takes only equal shares. Nodes, CPUs, Memory and Demand give the
	// equal shares, which the nodes in the set of a job with a split may be too small for.
	Split []uint32

	// Since ABI 1.6. Each is omitted if it is all zero.
	Override   []uint8  // OverrideUp or OverrideDown if an operator has set the priority
	Preference []uint32 // 1 + its list in Preferences; 0: it has none

	// AgesSince is when the job began to gain age: after its holds, begin time and dependencies. It is Never while a limit
	// keeps the job from that. It requires InputAges. Since ABI 1.7.
	AgesSince []int64
}

// Len returns the number of jobs.
func (c *JobColumns) Len() int { return len(c.ID) }

// RunningColumns has a row for each placement: one job's allocation on one node.
type RunningColumns struct {
	Job      []uint64 // ID
	Node     []uint32 // row
	CPUs     []uint32
	Memory   []uint32
	End      []int64 // when its time limit is reached; Never
	Priority []uint32
	Demand   []uint32 // other allocated resources: a row of Demands
	Level    []uint32
	Ending   []uint8 // 1: the job is being terminated, so its resources will soon be free

	// With InputRunning.
	JobDetails
	User  []uint32 // string
	Start []int64

	Peers []uint32 // with InputPeers: the peer group that may preempt it; 0: none

	Cost []uint32 // only if a rule has ranked the jobs for this cycle's preemptions: a lower one goes first. Since ABI 1.8
}

// Len returns the number of placements.
func (c *RunningColumns) Len() int { return len(c.Node) }

// SetWords returns the length of one node set, in 64-bit words.
func (p *Picture) SetWords() int { return (p.Nodes.Len() + 63) / 64 }

// Set returns node set i.
func (p *Picture) Set(i uint32) []uint64 {
	words := p.SetWords()
	return p.Sets[int(i)*words : (int(i)+1)*words]
}

// String returns string i of the dictionary.
func (p *Picture) String(i uint32) string { return string(p.stringBytes(i)) }

func (p *Picture) stringBytes(i uint32) []byte {
	start := uint32(0)
	if i > 0 {
		start = p.StringEnds[i-1]
	}
	return p.StringBytes[start:p.StringEnds[i]]
}

// The column numbers of a Picture. They are never reused.
const (
	columnNodeCPUs        = 1
	columnNodeMemory      = 2
	columnNodeCPUsFree    = 3
	columnNodeMemoryFree  = 4
	columnNodeWeight      = 5
	columnNodeName        = 6
	columnJobPreference   = 16
	columnJobSplit        = 18
	columnJobID           = 20
	columnJobPriority     = 21
	columnJobSubmitted    = 22
	columnJobNodes        = 23
	columnJobCPUs         = 24
	columnJobMemory       = 25
	columnJobLimit        = 26
	columnJobSet          = 27
	columnJobCount        = 28
	columnJobUser         = 29
	columnJobDemand       = 30
	columnJobTakes        = 31
	columnJobLevel        = 32
	columnRunningJob      = 40
	columnRunningNode     = 41
	columnRunningCPUs     = 42
	columnRunningMemory   = 43
	columnRunningEnd      = 44
	columnRunningPriority = 45
	columnRunningDemand   = 46
	columnRunningLevel    = 47
	columnRunningEnding   = 48
	columnSets            = 60
	columnStringEnds      = 61
	columnStringBytes     = 62
	columnGresKind        = 70
	columnGresOf          = 71
	columnGresTotal       = 72
	columnGresFree        = 73
	columnDemandWhole     = 74
	columnDemandGres      = 75
	columnLimitLeft       = 80
	columnTakesEnd        = 81
	columnTakesLimit      = 82
	columnTakesAmount     = 83
	columnLevelTier       = 90
	columnLevelPreempt    = 91
	columnLevelOver       = 92
	columnPromiseJob      = 100
	columnPromiseAt       = 101
	columnPromiseEnd      = 102
	columnPromiseNode     = 103
	columnPromiseTasks    = 104
	columnSplitDemand     = 173
)

// columns lists every column in file order with where it lives in p. rows is the
// length that the header demands of it, or -1 where the column sets its own.
func (p *Picture) columns(nodes, jobs, running, sets, strings int) []column {
	return []column{
		u32Column(columnNodeCPUs, nodes, &p.Nodes.CPUs),
		u32Column(columnNodeMemory, nodes, &p.Nodes.Memory),
		u32Column(columnNodeCPUsFree, nodes, &p.Nodes.CPUsFree),
		u32Column(columnNodeMemoryFree, nodes, &p.Nodes.MemoryFree),
		u32Column(columnNodeWeight, nodes, &p.Nodes.Weight),
		u32Column(columnNodeName, nodes, &p.Nodes.Name),
		u64Column(columnJobID, jobs, &p.Jobs.ID),
		u32Column(columnJobPriority, jobs, &p.Jobs.Priority),
		i64Column(columnJobSubmitted, jobs, &p.Jobs.Submitted),
		u32Column(columnJobNodes, jobs, &p.Jobs.Nodes),
		u32Column(columnJobCPUs, jobs, &p.Jobs.CPUs),
		u32Column(columnJobMemory, jobs, &p.Jobs.Memory),
		u32Column(columnJobLimit, jobs, &p.Jobs.Limit),
		u32Column(columnJobSet, jobs, &p.Jobs.Set),
		u32Column(columnJobCount, jobs, &p.Jobs.Count),
		u32Column(columnJobUser, jobs, &p.Jobs.User),
		u32Column(columnJobDemand, jobs, &p.Jobs.Demand).optional(),
		u32Column(columnJobTakes, jobs, &p.Jobs.Takes).optional(),
		u32Column(columnJobLevel, jobs, &p.Jobs.Level).optional(),
		u64Column(columnRunningJob, running, &p.Running.Job),
		u32Column(columnRunningNode, running, &p.Running.Node),
		u32Column(columnRunningCPUs, running, &p.Running.CPUs),
		u32Column(columnRunningMemory, running, &p.Running.Memory),
		i64Column(columnRunningEnd, running, &p.Running.End),
		u32Column(columnRunningPriority, running, &p.Running.Priority),
		u32Column(columnRunningDemand, running, &p.Running.Demand).optional(),
		u32Column(columnRunningLevel, running, &p.Running.Level).optional(),
		u8Column(columnRunningEnding, running, &p.Running.Ending).optional(),
		u64Column(columnSets, sets*((nodes+63)/64), &p.Sets),
		u32Column(columnStringEnds, strings, &p.StringEnds),
		u8Column(columnStringBytes, -1, &p.StringBytes),
		u32Column(columnGresKind, -1, &p.Gres.Kind).optional(),
		u32Column(columnGresOf, -1, &p.Gres.Of).optional(),
		u32Column(columnGresTotal, -1, &p.Gres.Total).optional(),
		u32Column(columnGresFree, -1, &p.Gres.Free).optional(),
		u8Column(columnDemandWhole, -1, &p.Demands.Whole).optional(),
		u32Column(columnDemandGres, -1, &p.Demands.Gres).optional(),
		u64Column(columnLimitLeft, -1, &p.Limits.Left).optional(),
		u32Column(columnTakesEnd, -1, &p.Limits.TakesEnd).optional(),
		u32Column(columnTakesLimit, -1, &p.Limits.Limit).optional(),
		u64Column(columnTakesAmount, -1, &p.Limits.Amount).optional(),
		u32Column(columnLevelTier, -1, &p.Levels.Tier).optional(),
		u8Column(columnLevelPreempt, -1, &p.Levels.Preempt).optional(),
		u64Column(columnLevelOver, -1, &p.Levels.Over).optional(),
		u32Column(columnPromiseJob, -1, &p.Promises.Job).optional(),
		i64Column(columnPromiseAt, -1, &p.Promises.At).optional(),
		u32Column(columnPromiseEnd, -1, &p.Promises.End).optional(),
		u32Column(columnPromiseNode, -1, &p.Promises.Node).optional(),
	}
}
