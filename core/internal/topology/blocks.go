package topology

import (
	"cmp"
	"iter"
	"slices"
	"strconv"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// Request is what a job asks of blocks.
type Request struct {
	Nodes   int
	Segment int  // 0: none
	Spread  bool // a base block takes at most one segment
}

// RequestOf returns the request of a job that runs on so many nodes.
func RequestOf(job *core.JobSpec, nodes uint32) Request {
	hints := job.On().Hints
	segment, _ := strconv.Atoi(hints.Value(core.HintSegment)) // 0 without the hint
	return Request{Nodes: int(nodes), Segment: segment, Spread: hints.Value(core.HintSpreadSegments) != ""}
}

// Blocks counts the nodes that a job may use.
type Blocks struct {
	Counts  []int // by base block
	Outside int

	sizes []uint32 // nil: the job may use any blocks
}

// BlocksOf returns empty counts for a partition, or nil if its topology has no blocks.
func (s *Set) BlocksOf(partition string) *Blocks {
	n := s.Partition(partition)
	if len(n.Blocks) == 0 {
		return nil
	}
	b := &Blocks{Counts: make([]int, len(n.Blocks))}
	if policy := s.partitions[partition].policy; policy.reads && policy.Mode != "tree" {
		b.sizes = n.BlockSizes
	}
	return b
}

// Add counts a node of a base block, or with -1 one outside all.
func (b *Blocks) Add(block int) {
	if block < 0 {
		b.Outside++
	} else {
		b.Counts[block]++
	}
}

// Hold reports whether the SDK's topology part could place a request on the counted nodes, and returns enough base blocks
// for that. A test compares the two.
func (b *Blocks) Hold(r Request) (blocks []int, holds bool) {
	counts, total := slices.Clone(b.Counts), 0
	for i, count := range counts {
		total += count
		if r.Segment > 0 && r.Spread {
			count = min(count, r.Segment)
		}
		counts[i] = count - count%max(r.Segment, 1)
	}
	if r.Segment > 0 && r.Nodes%r.Segment != 0 {
		return nil, false
	}
	if b.Outside >= r.Nodes && (r.Segment <= 1 || total == 0) {
		return nil, true
	}
	width, most, missing := len(counts), len(counts), r.Nodes
	level := slices.IndexFunc(b.sizes, func(size uint32) bool { return r.Nodes <= int(size) })
	if level < 0 && len(b.sizes) > 0 && total >= r.Nodes {
		level = len(b.sizes) // that of all blocks together
	}
	if confined := level >= 0 && r.Segment == 0; confined {
		base := int(b.sizes[0])
		if level < len(b.sizes) {
			width = int(b.sizes[level]) / base
		}
		if level == 1 {
			most = (r.Nodes + base - 1) / base
		}
	} else if r.Segment <= 1 {
		missing -= b.Outside
	}
	for first := 0; first < len(counts); first += width {
		if blocks := fullest(counts, first, min(first+width, len(counts)), most, missing); blocks != nil {
			return blocks, true
		}
	}
	return nil, false
}

// fullest returns at most so many of a range of blocks that together have the missing nodes, or nil.
func fullest(counts []int, first, end, most, missing int) []int {
	var blocks []int
	for block := first; block < end; block++ {
		blocks = append(blocks, block)
	}
	slices.SortStableFunc(blocks, func(a, b int) int { return cmp.Compare(counts[b], counts[a]) })
	for i, block := range blocks[:min(most, len(blocks))] {
		if missing -= counts[block]; missing <= 0 {
			return blocks[:i+1]
		}
	}
	return nil
}

// WhyInfeasible returns why the blocks of none of a job's partitions could ever hold it, or the zero message. The job must
// be feasible otherwise; see cluster.Rules.WhyInfeasible.
func (s *Set) WhyInfeasible(rules *cluster.Rules, job core.JobSpec, nodes iter.Seq[*core.Node]) (why core.Message) {
	for _, job.Partition = range job.Partitions() {
		blocks := s.BlocksOf(job.Partition)
		if blocks == nil || !s.partitions[job.Partition].policy.reads {
			return core.Message{}
		}
		there := job
		rules.Assign(&there)
		rules.Complete(&there)
		network, total := s.Partition(job.Partition), uint32(0)
		for node := range rules.Candidates(&there, nodes) {
			blocks.Add(network.Leaf(node.Name))
			total++
		}
		if total < there.Nodes { // more nodes are still to come
			return core.Message{}
		}
		for count := there.Nodes; count <= min(there.MostNodes(), total); count++ {
			if _, holds := blocks.Hold(RequestOf(&there, count)); holds {
				return core.Message{}
			}
		}
		why = cmp.Or(why, shortfall(job.Partition, network, RequestOf(&there, there.Nodes)))
	}
	return why
}

func shortfall(partition string, n *core.Network, r Request) core.Message {
	largest := 0
	for _, block := range n.Units {
		largest = max(largest, len(block.Nodes))
	}
	switch {
	case r.Segment == 0:
		return core.NewMessage("infeasible_block", partition, r.Nodes)
	case r.Segment > largest:
		return core.NewMessage("infeasible_segment_size", r.Segment, partition, largest)
	case r.Nodes%r.Segment != 0:
		return core.NewMessage("infeasible_segment_count", r.Nodes, r.Segment)
	}
	return core.NewMessage("infeasible_segments", partition, r.Nodes, r.Segment)
}

// WantsOwnBlocks reports whether a job asks for its blocks to itself, or its partition does so for it.
func WantsOwnBlocks(rules *cluster.Rules, job *core.JobSpec) bool {
	return job.On().ExclusiveTopology || *rules.JobRules(job.Partition).ExclusiveTopology
}
