package core

import "time"

// NodeState is what sinfo shows of a node. It is derived, never stored.
type NodeState string

// The states of a node, with Slurm's names.
const (
	NodeIdle      NodeState = "IDLE"
	NodeMixed     NodeState = "MIXED"
	NodeAllocated NodeState = "ALLOCATED"
	NodeDraining  NodeState = "DRAINING" // takes no new jobs, some still run
	NodeDrained   NodeState = "DRAINED"
	NodeDown      NodeState = "DOWN"
)

// LabelThreads is the label with which agents say how many CPUs a core of their node is.
const LabelThreads = "threads_per_core"

// LabelTmp is the label with which agents say how many MiB the file system of /tmp has on their node.
const LabelTmp = "tmp_mib"

// Node is a machine that an agent has registered. A *Node that came out of a View is
// shared and must not be changed.
type Node struct {
	Name    string
	Address string // where the agent runs, as its controller sees it
	Labels  map[string]string

	Capacity  Resources
	Allocated Resources
	Jobs      uint32 // placements that hold resources now

	// Agent is the registration that speaks for the node: random, made each time an
	// agent process starts.
	Agent   string
	BootID  string // changes when the machine starts anew
	Version string // of the agent
	OS      string // such as "linux 6.18.0 amd64"

	Down        bool
	DownReason  string
	Drain       bool
	DrainReason string
	DrainedBy   string

	// Objections are what checks hold against the node, by the check's name. It takes no new
	// jobs while there is one, whatever an operator says.
	Objections []Objection
	Claim      Claim

	RegisteredAt time.Time
	ChangedAt    time.Time // of Down, Drain, or whether there are Objections
	ModifyIndex  uint64
}

// Vitals are what a node's agent says of it with each heartbeat. They are in the leader's
// memory alone.
type Vitals struct {
	Load      float64       // one minute's average
	ClockSkew time.Duration // how far its clock is ahead of the leader's, less the way of the heartbeat
	Lacks     []string      // what the node should have and has not, a sentence each
	Checks    []CheckReport // of every active check that was asked
	Facts     []byte        // for checks on the leader, as abi.Facts in JSON; nil: none were asked for

	FreeMemoryMiB uint64 // unused by the operating system; 0: unknown
}

// Free returns what a new placement could take, whatever the node's state.
func (n *Node) Free() Resources { return n.Capacity.Minus(n.Allocated) }

// Schedulable reports whether the node takes new jobs.
func (n *Node) Schedulable() bool { return !n.Down && !n.drained() }

// drained reports whether an operator, an agent or a check keeps new jobs away.
func (n *Node) drained() bool { return n.Drain || len(n.Objections) > 0 || n.Claim.Check != "" }

// Why says why the node takes no new jobs: what it is down for counts first, then an
// operator's word, then a check's. It is empty for a node that does, and where nobody said.
func (n *Node) Why() string {
	switch {
	case n.Down && n.DownReason != "":
		return n.DownReason
	case n.Drain:
		return n.DrainReason
	case len(n.Objections) > 0:
		return "check " + n.Objections[0].Check + ": " + n.Objections[0].Reason
	case n.Claim.Check != "":
		return "check " + n.Claim.Check + " has it to itself"
	}
	return ""
}

// State returns the node's state as sinfo shows it.
func (n *Node) State() NodeState {
	switch {
	case n.Down:
		return NodeDown
	case n.drained() && n.Jobs > 0:
		return NodeDraining
	case n.drained():
		return NodeDrained
	case n.Jobs == 0:
		return NodeIdle
	case n.Allocated.CPUs >= n.Capacity.CPUs:
		return NodeAllocated
	}
	return NodeMixed
}
