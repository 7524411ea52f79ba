package core

import (
	"math/bits"
	"slices"
	"strings"
)

// DefaultTopology names the topology of a topology.conf.
const DefaultTopology = "default"

// Topology describes the network between nodes as a tree of switches, or as blocks. With neither it is flat. It requires
// feature level 8.
type Topology struct {
	Name    string `json:"name" hcl:"name,label"`
	Default bool   `json:"default,omitempty"` // of partitions that name none; true for exactly one

	// RankNodes orders a job's nodes, and so its tasks, by their leaf switch or block instead of their name.
	RankNodes bool `json:"rank_nodes,omitempty"`

	Switches []Switch `json:"switches,omitempty" hcl:"switch"` // order matters
	Blocks   []Block  `json:"blocks,omitempty" hcl:"block"`    // order matters: consecutive blocks join into larger ones

	// BlockSizes has the nodes of a base block and of each larger one. Empty: every power of two of base blocks.
	BlockSizes []uint32 `json:"block_sizes,omitempty"`
}

// Switch connects either nodes or other switches.
type Switch struct {
	Name      string `json:"name" hcl:"name,label"`
	Nodes     string `json:"nodes,omitempty"`      // host list
	Switches  string `json:"switches,omitempty"`   // names, in the syntax of a host list
	LinkSpeed uint32 `json:"link_speed,omitempty"` // only shown; 0: 1
}

// Block is a base block: nodes that share a fast interconnect, such as an NVLink domain.
type Block struct {
	Name  string `json:"name" hcl:"name,label"`
	Nodes string `json:"nodes,omitempty"` // host list
}

// IsFlat reports whether the topology has neither switches nor blocks.
func (t *Topology) IsFlat() bool { return len(t.Switches)+len(t.Blocks) == 0 }

// TopologyOf returns the topology of a partition, or nil if the specification has none. An unknown or empty name gives
// the default.
func (s *ClusterSpec) TopologyOf(partition string) *Topology {
	name := ""
	if at := slices.IndexFunc(s.Partitions, func(p Partition) bool { return p.Name == partition }); at >= 0 {
		name = s.Partitions[at].Topology
	}
	at := slices.IndexFunc(s.Topologies, func(t Topology) bool { return t.Name == name || (name == "" && t.Default) })
	if at < 0 {
		return nil
	}
	return &s.Topologies[at]
}

// maxUnitNameBytes bounds the name of a switch or a block.
const maxUnitNameBytes = 255

// ValidateUnitName returns an Invalid error unless a switch or a block can have the name.
func ValidateUnitName(name string) error {
	if name == "" || len(name) > maxUnitNameBytes || strings.ContainsFunc(name, IsInvalidInUnitName) {
		return Refuse(Invalid, "topology_name_invalid", name, maxUnitNameBytes)
	}
	return nil
}

// IsInvalidInUnitName reports whether topology.conf could not have a character in the name of a switch or a block.
func IsInvalidInUnitName(r rune) bool {
	return r <= ' ' || r > '~' || strings.ContainsRune(`,[]=;#"\`, r)
}

func (c *specChecker) checkTopologies() {
	known, defaults := map[string]bool{}, 0
	names(c, "topology", c.Topologies, known, func(t *Topology) string { return t.Name })
	for i := range c.Topologies {
		t := &c.Topologies[i]
		if t.Default {
			defaults++
		}
		if _, problem := t.resolve(); problem != nil {
			c.add(strings.TrimSuffix("topology."+t.Name+"."+problem.at, "."), "in_value", problem.err)
		}
	}
	if len(c.Topologies) > 0 && defaults != 1 {
		c.add("topology", "spec_default_topology_count", defaults)
	}
	for _, p := range c.Partitions {
		if p.Topology != "" && !known[p.Topology] {
			c.add("partition."+p.Name+".topology", "spec_reference_unknown", "topology", p.Topology)
		}
	}
}

func validateBlockSizes(sizes []uint32) error {
	for i, size := range sizes {
		valid := size > 0
		if i > 0 {
			last := sizes[i-1]
			valid = size > last && size%last == 0 && bits.OnesCount32(size/last) == 1
		}
		if !valid {
			return Refuse(Invalid, "topology_block_size_invalid", size)
		}
	}
	return nil
}
