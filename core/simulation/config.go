package simulation

import (
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
)

// Nodes are so many equal nodes.
type Nodes struct {
	Count    int
	Capacity core.Resources
}

// Identity is the name and the labels of a node.
type Identity struct {
	Name   string // empty: n000001, n000002 and so on
	Labels map[string]string
}

// Config is what a simulation needs beside the workload. Its plugins serve one simulation.
type Config struct {
	Identities []Identity // optional, one for each node in order

	Operations *Operations // nil: nodes never fail, and no automation runs

	Nodes    []Nodes
	Policy   *plugin.Plugin
	Fallback *plugin.Plugin // decides a cycle in which the policy fails
	Progress func(jobs int) // hears how many are over; nil: nobody does

	// Feeds holds the content of data feeds by name. They are put when the simulation starts.
	Feeds map[string][]byte

	// Gates run in this order in front of the policy and the fallback.
	Gates []*plugin.Plugin

	Name string // for the result; empty: the policy's

	// Spec is the specification. Its plugin blocks are ignored: the caller loads those plugins into the other fields.
	// Nil: each partition and QOS that the workload names exists, with all nodes and without limits.
	Spec              *core.ClusterSpec
	PartitionPolicies map[string]*plugin.Plugin
	Admissions        []*plugin.Plugin
	Automations       []Automation // unlike those of Operations, they add no figures

	Pace *Pace // nil: Rowel's own

	// Shift moves each submission by a random time of at most this, earlier or later. A user's submissions keep their order.
	Shift     time.Duration
	ShiftSeed uint64

	// TimeStep moves submissions and ends to its multiples, which saves cycles; see Effort.TimeStep. 0: times are exact.
	TimeStep time.Duration
}

func widestOf(nodes []Nodes) (cpus uint32) {
	for _, group := range nodes {
		cpus = max(cpus, group.Capacity.CPUs)
	}
	return cpus
}
