package abi

import (
	"iter"
	"slices"
)

// The optional inputs of a policy. The host builds and sends only those that Manifest.Inputs names.
const (
	InputJobs     = "jobs"     // the JobDetails of pending jobs
	InputRunning  = "running"  // the JobDetails, user and start time of running jobs
	InputLabels   = "labels"   // node labels and features
	InputLoad     = "load"     // measured node load
	InputUsage    = "usage"    // Picture.Usage and Picture.Quotas
	InputFinished = "finished" // Picture.Finished
	InputPeers    = "peers"    // the peer groups of jobs, which let the policy preempt within a partition
	InputShares   = "shares"   // Picture.Splits, which let the policy give a job unequal shares of its nodes

	// InputComponents gives Picture.Components. A policy without it sees no heterogeneous jobs. Since ABI 1.5.
	InputComponents = "components"

	// InputAlternatives gives a job with a partition list one row for each partition, and Picture.Alternatives.
	// Since ABI 1.5.
	InputAlternatives = "alternatives"

	InputAges = "ages" // JobColumns.AgesSince; since ABI 1.7
)

// PolicyInputs returns the inputs that add columns to a Picture.
func PolicyInputs() []string {
	return []string{
		InputJobs, InputRunning, InputLabels, InputLoad, InputUsage, InputFinished, InputPeers, InputShares, InputComponents,
		InputAlternatives, InputAges,
	}
}

// Unmeasured is the load of a node whose agent has not reported it.
const Unmeasured = ^uint32(0)

// JobDetails are optional columns of pending and of running jobs. Equal strings have equal numbers in them and in
// the user columns, so a policy can group jobs without reading the text.
type JobDetails struct {
	Account   []uint32 // string
	QOS       []uint32 // string
	Partition []uint32 // string
	Name      []uint32 // string
	Comment   []uint32 // string
	Hints     []uint32 // list of Pairs
	Licenses  []uint32 // list of Pairs: name and decimal count
}

// PairColumns holds lists of keys and values. List i is the elements from End[i-1] to End[i]; list 0 is empty.
type PairColumns struct {
	End   []uint32
	Key   []uint32 // string
	Value []uint32 // string
}

// UsageColumns is the fair-share tree. Unless it is empty, row 0 is the root, and a parent comes before its children.
type UsageColumns struct {
	Account []uint32 // string; empty for the root and for users without an account
	User    []uint32 // string; empty for an account
	Parent  []uint32 // row
	Shares  []uint32 // relative to its siblings
	Used    []uint64 // billed seconds after decay, descendants included
}

// Len returns the number of rows.
func (c *UsageColumns) Len() int { return len(c.Account) }

// QuotaColumns has a row for each limit that `rowel limits` lists.
type QuotaColumns struct {
	Scope    []uint32 // string, such as "account" or "qos"
	Name     []uint32 // string: the account, QOS or license
	User     []uint32 // string; empty for a limit on all users together
	Resource []uint32 // string, such as "cpus" or "gres/gpu:a100"
	Max      []uint64
	Used     []uint64
}

// Len returns the number of quotas.
func (c *QuotaColumns) Len() int { return len(c.Scope) }

// FinishedColumns has a row for each recently finished job that had started, oldest first. A job appears in many
// cycles: to count it once, keep the highest Sequence in the plugin's state.
type FinishedColumns struct {
	Job       []uint64 // ID
	Sequence  []uint64 // never decreases; jobs that ended together share a value
	User      []uint32 // string
	Account   []uint32 // string
	Name      []uint32 // string
	State     []uint32 // string, such as "COMPLETED" or "TIMEOUT"
	Submitted []int64
	Start     []int64
	End       []int64
	RunTime   []uint32 // seconds, without suspensions
	Limit     []uint32 // seconds; NoLimit
	Nodes     []uint32
	CPUs      []uint32 // on all nodes together
}

// Len returns the number of jobs.
func (c *FinishedColumns) Len() int { return len(c.Job) }

// Hint returns a hint of a pending job, or "". It requires InputJobs.
func (p *Picture) Hint(job uint32, key string) string {
	value, _ := p.Lookup(declared(p.Jobs.Hints, InputJobs)[job], key)
	return value
}

// Label returns a label of a node, or "". It requires InputLabels.
func (p *Picture) Label(node uint32, key string) string {
	value, _ := p.Lookup(declared(p.Nodes.Labels, InputLabels)[node], key)
	return value
}

func declared(column []uint32, input string) []uint32 {
	if len(column) == 0 {
		panic(`undeclared input "` + input + `": add it to Inputs`)
	}
	return column
}

// Lookup returns the value of a key in a list of Pairs.
func (p *Picture) Lookup(list uint32, key string) (value string, found bool) {
	for i, end := p.Pairs.bounds(list); i < end; i++ {
		if string(p.stringBytes(p.Pairs.Key[i])) == key {
			return p.String(p.Pairs.Value[i]), true
		}
	}
	return "", false
}

// List yields the keys and values in a list of Pairs.
func (p *Picture) List(list uint32) iter.Seq2[string, string] {
	return func(yield func(key, value string) bool) {
		for i, end := p.Pairs.bounds(list); i < end; i++ {
			if !yield(p.String(p.Pairs.Key[i]), p.String(p.Pairs.Value[i])) {
				return
			}
		}
	}
}

func (c *PairColumns) bounds(list uint32) (first, end uint32) {
	if list == 0 {
		return 0, 0
	}
	return c.End[list-1], c.End[list]
}

// Select returns the picture with exactly the given optional inputs, and shares p's memory. An input that p lacks,
// as in the recording of another policy, gets empty strings and lists, unmeasured load, and Now as the start time.
func (p *Picture) Select(inputs []string) *Picture {
	if len(inputs) == 0 && !p.hasInputs() && p.Data == nil {
		return p
	}
	selected, hasLists := *p, false
	if p.Data != nil {
		selected.Data = p.Data.Select(inputs)
	}
	for _, c := range selected.inputColumns(p.Nodes.Len(), p.Jobs.Len(), p.Running.Len()) {
		switch {
		case c.input == "":
		case !slices.Contains(inputs, c.input):
			*(*[]byte)(c.at) = nil // slices of all types have the same layout
		default:
			hasLists = hasLists || c.refers == toList
			if c.len() < c.rows {
				selected.fill(c)
			}
		}
	}
	if !hasLists {
		selected.Pairs = PairColumns{}
	}
	return &selected
}

// fill gives a missing column its default value.
func (p *Picture) fill(c inputColumn) {
	value := Unmeasured
	switch {
	case c.input == InputAges:
		p.Jobs.AgesSince = slices.Clone(p.Jobs.Submitted)
		return
	case c.kind == typeI64:
		*(*[]int64)(c.at) = slices.Repeat([]int64{p.Now}, c.rows)
		return
	case c.refers == toList, c.input == InputPeers, c.input == InputShares:
		value = 0
	case c.refers == toString:
		value = p.emptyString()
	}
	*(*[]uint32)(c.at) = slices.Repeat([]uint32{value}, c.rows)
}

// emptyString returns the number of "", and adds it to the dictionary if necessary.
func (p *Picture) emptyString() uint32 {
	last := uint32(0)
	for i, end := range p.StringEnds {
		if end == last {
			return uint32(i)
		}
		last = end
	}
	p.StringEnds = append(slices.Clip(p.StringEnds), last)
	return uint32(len(p.StringEnds) - 1)
}
