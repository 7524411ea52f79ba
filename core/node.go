package core

import (
	"strings"
	"time"
)

// NodeState is a node's state as sinfo shows it. It is derived, never stored.
type NodeState string

// The states of a node, with Slurm's names.
const (
	NodeIdle      NodeState = "IDLE"
	NodeMixed     NodeState = "MIXED"
	NodeAllocated NodeState = "ALLOCATED"
	NodeDraining  NodeState = "DRAINING" // accepts no new jobs; some are still running
	NodeDrained   NodeState = "DRAINED"
	NodeDown      NodeState = "DOWN"
)

// LabelThreads is the label in which an agent reports its node's hardware threads per core.
const LabelThreads = "threads_per_core"

// LabelTmp is the label in which an agent reports the size of the file system of /tmp, in MiB.
const LabelTmp = "tmp_mib"

// The labels that an agent sets to 1 on a node with such hardware, so that health checks can select it.
const (
	LabelGPUs       = "has_gpus"
	LabelInfiniBand = "has_infiniband"
)

// BuiltInCommandPrefix begins the names of the commands that an agent defines by itself, where they apply.
const BuiltInCommandPrefix = "rowel-"

// IsHardwareCommand reports whether a name is that of a built-in command which only nodes with some hardware have.
func IsHardwareCommand(name string) bool {
	tool, isBuiltIn := strings.CutPrefix(name, BuiltInCommandPrefix)
	return isBuiltIn && (tool == "nvidia-smi" || tool == "nvlink" || tool == "amd-smi")
}

// Node is a machine that an agent has registered. A *Node from a View is shared and must not be changed.
type Node struct {
	Name    string
	Address string // the agent's address, as the controller sees it
	Labels  map[string]string

	Capacity  Resources
	Allocated Resources
	Jobs      uint32 // placements that hold resources now

	// Agent is the ID of the current registration. Each agent process generates a random one.
	Agent   string
	BootID  string // changes at each reboot
	Version string // of the agent
	OS      string // such as "linux 6.18.0 amd64"

	IMEXChannels uint32 // agent.imex_channels; 0: its jobs get none. Feature level 9

	Down        bool
	DownReason  string
	Drain       bool
	DrainReason string
	DrainedBy   string
	SetDown     bool // with Drain: an operator has also failed its jobs. Feature level 5

	// These are set only with Drain, from feature level 8.
	Future   bool      // the node does not exist yet: Slurm's commands hide it, and its next registration resumes it
	ResumeAt time.Time // when the drain ends by itself; zero: never

	// Survivors means that the drain is for processes that survived SIGKILL. It ends when the agent finds none, and any
	// other drain replaces it. Feature level 9.
	Survivors bool

	// Objections lists the failing health checks, by check name. While it has any, the node accepts no new
	// jobs, even if an operator resumes it.
	Objections []Objection
	Claim      Claim
	Power      Power
	Notes      NodeNotes

	// These are set from feature level 9.
	PassedChecks []string      // the checks whose probation has ended here, sorted
	Faults       []FaultRecord // the attempts that it has cost, the cause of the latest first

	RegisteredAt time.Time
	ChangedAt    time.Time // when Down, Drain or the presence of Objections last changed
	LastBusyAt   time.Time // when its last job ended; from feature level 6
	ModifyIndex  uint64
}

// Vitals is the data in an agent's heartbeat. It is kept only in the leader's memory.
type Vitals struct {
	Load      float64       // one-minute load average
	ClockSkew time.Duration // how far its clock is ahead of the leader's, minus the heartbeat's latency
	Lacks     []string      // missing capabilities of the node, one sentence each
	Checks    []CheckReport // of every active health check that has run
	Facts     []byte        // abi.Facts as JSON, for health checks on the leader; nil: not requested

	FreeMemoryMiB uint64 // unused by the operating system; 0: unknown

	Measured *Measurements // nil: not requested, or the agent is too old
}

// Free returns the node's unallocated resources, regardless of its state.
func (n *Node) Free() Resources { return n.Capacity.Minus(n.Allocated) }

// BusyCPUs returns how many CPUs are allocated. A CPU that jobs share counts once, unlike in Allocated.
func (n *Node) BusyCPUs() uint32 { return min(n.Allocated.CPUs, n.Capacity.CPUs) }

// Schedulable reports whether the node accepts new jobs.
func (n *Node) Schedulable() bool {
	return !n.Down && !n.drained() && n.Power.State == "" && (n.Power.Request != PowerDown || n.Jobs > 0)
}

// drained reports whether an operator, an agent or a check keeps new jobs away.
func (n *Node) drained() bool {
	return n.Drain || len(n.Objections) > 0 || n.Claim.Check != "" || n.Power.Reboot.ASAP
}

// HasLastingDrain reports whether the node is drained for another reason than Survivors.
func (n *Node) HasLastingDrain() bool { return n.Drain && !n.Survivors }

// DrainedItself reports whether the node's agent, or root on the node, has drained it.
func (n *Node) DrainedItself() bool {
	return n.Drain && (n.DrainedBy == "agent" || n.DrainedBy == SelfDrainer(n.Name))
}

// SelfDrainer returns Node.DrainedBy for a drain by root on the node.
func SelfDrainer(node string) string { return "root@" + node }

// Why returns the reason why the node accepts no new jobs: why it is down, or else the operator's reason, or
// else a health check's. It is empty if the node accepts jobs or no reason was given.
func (n *Node) Why() string {
	switch {
	case n.Awaited() && n.DrainReason != "": // that it has never booted says less
		return n.DrainReason
	case n.Down && n.DownReason != "":
		return n.DownReason
	case n.Drain:
		return n.DrainReason
	case len(n.Objections) > 0:
		return "check " + n.Objections[0].Check + ": " + n.Objections[0].Reason
	case n.Claim.Check != "":
		return "check " + n.Claim.Check + " has exclusive use of the node"
	}
	if n.Schedulable() {
		return ""
	}
	return n.Power.why()
}

// State returns the node's state as sinfo shows it.
func (n *Node) State() NodeState {
	switch {
	case n.Down || n.SetDown:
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
