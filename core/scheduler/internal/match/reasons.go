package match

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/format"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
)

// These bounds keep a message well below the 1 KiB that the state stores. A message that the state truncates would
// differ from the job's record, and be proposed again in every cycle.
const (
	maxNamedNodes  = 3
	maxQuotedBytes = 120
)

// NoNodes are the codes of a job that waits for the first node of its cluster or partition.
var NoNodes = []core.Code{"no_nodes", "partition_has_no_nodes"}

// reasons caches why shapes are impossible. No message has a figure that changes as jobs start and end, because each
// change is a log entry.
type reasons struct {
	nodes    *inventory.Table
	regions  *regions
	known    map[query]cluster.Verdict
	memory   []uint64 // distinct node sizes, ascending; nil until needed
	censuses map[request]*census
}

func newReasons(nodes *inventory.Table, regions *regions) reasons {
	return reasons{nodes: nodes, regions: regions, known: map[query]cluster.Verdict{}, censuses: map[request]*census{}}
}

// WhyImpossible returns the pending reason for a shape that is not Possible. See Requested for splits.
func (m *Matcher) WhyImpossible(spec *core.JobSpec, s Shape, splits bool) cluster.Verdict {
	if p := m.regions.all[s.Region].partition; s.overCPULimit {
		return cluster.Why(core.ReasonPartitionConfig, "partition_cpus_per_node", p.Name, p.MaxCPUsPerNode)
	}
	s = m.Requested(spec, s.Region, splits)
	q := query{request: request{s.Need, s.Region}, nodes: s.Nodes}
	return lazymap.Get(&m.reasons.known, q, func() cluster.Verdict { return m.reasons.explain(q) })
}

func (r *reasons) explain(q query) cluster.Verdict {
	const bad, unavailable = core.ReasonBadConstraints, core.ReasonNodesNotAvailable
	if len(r.nodes.List) == 0 {
		return cluster.Why(core.ReasonResources, "no_nodes")
	}
	var listed []string
	in := &r.regions.all[q.region]
	if in.constraint != nil {
		listed = in.constraint.Listed()
	}
	for _, name := range listed {
		if _, known := r.nodes.Rows[name]; !known {
			return cluster.Why(bad, "requested_node_not_found", name)
		}
	}
	c, nodes := r.census(q.request), Plural(q.nodes, "node")
	large, reserved, outOfService := uint32(len(c.large)), c.reserved, c.outOfService
	unlisted := func(node *core.Node) bool { return !slices.Contains(listed, node.Name) }
	if named := slices.DeleteFunc(slices.Clone(outOfService), unlisted); len(named) > 0 {
		reserved, outOfService = nil, named
	} else if large < q.nodes+uint32(len(outOfService)) { // the end of the reservations would not help
		reserved = nil
	} else if named := slices.DeleteFunc(slices.Clone(reserved), unlisted); len(named) > 0 {
		reserved = named
	}
	switch {
	case large < q.nodes && c.outgrown:
		return cluster.Why(bad, "reservation_parts_too_small", nodes, q.need)
	case c.all == 0 && in.constraint != nil:
		return cluster.Why(bad, "no_matching_node", in)
	case c.all == 0:
		return cluster.Why(core.ReasonResources, "partition_has_no_nodes", in)
	case large >= q.nodes && len(reserved) > 0:
		by := r.regions.rules.Shuts(in.ground, reserved[0].Name)
		for _, node := range reserved {
			if other := r.regions.rules.Shuts(in.ground, node.Name); other.Maintenance && !by.Maintenance {
				by = other
			}
		}
		until := by.End.Format(time.RFC3339)
		if by.Repeat > 0 {
			until += ", and again every " + by.Repeat.String()
		}
		if by.Maintenance {
			return cluster.Why(unavailable, "nodes_in_maintenance", by.Name, by.Start.Format(time.RFC3339), until)
		}
		return cluster.Why(unavailable, "nodes_reserved", by.Name, by.Start.Format(time.RFC3339), until)
	case large >= q.nodes && len(outOfService) == 0:
		return cluster.Why(bad, "no_node_set", nodes, in)
	case large >= q.nodes:
		return cluster.Why(unavailable, "nodes_out_of_service", listStates(outOfService))
	case large == 0:
		return cluster.VerdictOf(bad, tooLarge(q.need, c.most))
	case large == c.all:
		return cluster.Why(bad, "nodes_too_few", nodes, in, large)
	}
	return cluster.Why(bad, "large_nodes_too_few", nodes, q.need, in, large)
}

// census counts the nodes of a region for one request, including those that other users have reserved.
type census struct {
	all                    uint32
	large                  []*core.Node
	smallest               uint32       // the CPUs of the smallest of those
	outOfService, reserved []*core.Node // among the large enough
	most                   core.Resources
	outgrown               bool // its own reservation holds too small a part of a node
}

// census passes over the nodes once for all amounts of memory between two node sizes.
func (r *reasons) census(of request) *census {
	if r.memory == nil {
		for _, node := range r.nodes.List {
			r.memory = append(r.memory, node.Capacity.MemoryMiB)
		}
		slices.Sort(r.memory)
		r.memory = slices.Compact(r.memory)
	}
	key := of
	tooSmall, _ := slices.BinarySearch(r.memory, of.need.MemoryMiB)
	key.need.MemoryMiB = uint64(tooSmall)
	if known := r.censuses[key]; known != nil {
		return known
	}
	c, in := &census{}, &r.regions.all[of.region]
	for row, node := range r.nodes.List {
		rule := r.regions.excludedBy(in, row)
		if rule == noRule && of.need.FitsIn(node.Capacity) && !r.regions.leaves(in.ground, node, of.need) {
			rule = byReservation
		}
		if rule != noRule && (rule != byReservation || r.regions.rules.Shuts(in.ground, node.Name) == nil) {
			c.outgrown = c.outgrown || rule == byReservation && r.regions.rules.Divides(in.ground, node.Name)
			continue
		}
		c.all++
		c.most.CPUs, c.most.MemoryMiB = max(c.most.CPUs, node.Capacity.CPUs), max(c.most.MemoryMiB, node.Capacity.MemoryMiB)
		if !of.need.FitsIn(node.Capacity) {
			continue
		}
		c.large, c.smallest = append(c.large, node), min(cmp.Or(c.smallest, node.Capacity.CPUs), node.Capacity.CPUs)
		if !node.Schedulable() {
			c.outOfService = append(c.outOfService, node)
		} else if rule == byReservation {
			c.reserved = append(c.reserved, node)
		}
	}
	r.censuses[key] = c
	return c
}

// tooLarge explains why no node, in service or not, could hold the need.
func tooLarge(need, most core.Resources) core.Message {
	switch {
	case need.CPUs > most.CPUs:
		return core.NewMessage("node_cpus_too_few", Plural(need.CPUs, "CPU"), most.CPUs)
	case need.MemoryMiB > most.MemoryMiB:
		return core.NewMessage("node_memory_too_small", need.MemoryMiB, most.MemoryMiB)
	}
	return core.NewMessage("node_resources_too_few", need)
}

// listStates names nodes and says why each accepts no jobs.
func listStates(nodes []*core.Node) string {
	var named []string
	for _, node := range nodes[:min(len(nodes), maxNamedNodes)] {
		state, why := "drained", node.Why()
		if node.Down {
			state, why = "down", node.DownReason
		}
		if why != "" {
			state += ": " + format.Shorten(why, maxQuotedBytes)
		}
		named = append(named, node.Name+" ("+state+")")
	}
	if len(nodes) > maxNamedNodes {
		return fmt.Sprintf("%s and %d more", strings.Join(named, ", "), len(nodes)-maxNamedNodes)
	}
	return strings.Join(named, ", ")
}

// Plural returns a count with its noun, as in "1 node" or "2 nodes".
func Plural(n uint32, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
