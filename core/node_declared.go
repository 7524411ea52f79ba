package core

// StaticNode declares nodes that exist, down, before their agent has ever registered. Its size applies until then.
type StaticNode struct {
	CPUs      uint32 `json:"cpus,omitempty"`
	MemoryMiB uint64 `json:"memory_mib,omitempty"`
	Gres      string `json:"gres,omitempty"`
	Threads   uint32 `json:"threads_per_core,omitempty"`

	State  string `json:"state,omitempty"`  // with which a node first appears: FirstDrain, FirstDown or FirstFuture
	Reason string `json:"reason,omitempty"` // for that state
}

// The first states of static nodes. Each lasts until an operator resumes the node.
const (
	FirstDrain  = "drain"
	FirstDown   = "down"
	FirstFuture = "future" // it also ends when the specification no longer has it
)

// What a node's record has if the specification has set its state.
const (
	BySpecification = "specification"
	NotRegistered   = "NotRegistered" // the DownReason of a static node whose agent has never run
	NotDeclared     = "NotDeclared"   // the DrainReason of a node that ClusterSpec.OnlyDeclaredNodes excludes
)

// Size returns that of the nodes of a block until they register. It is zero if the block does not declare them.
func (n *NodeSpec) Size() CloudNode {
	if n.Static == (StaticNode{}) {
		return n.Cloud
	}
	return CloudNode{CPUs: n.Static.CPUs, MemoryMiB: n.Static.MemoryMiB, Gres: n.Static.Gres, Threads: n.Static.Threads}
}

// Awaited reports whether a node is only declared so far. It has not failed, and its machine may still belong to another
// batch system, so automations do not see it unless an operator gives an order.
func (n *Node) Awaited() bool {
	return n.Down && n.DownReason == NotRegistered && n.Power.State == "" && n.Power.Request == ""
}

func (c *specChecker) checkStaticNode(at string, n *NodeSpec) {
	if n.Static == (StaticNode{}) {
		return
	}
	if n.Cloud != (CloudNode{}) {
		c.add(at, "spec_static_and_cloud")
	}
	size := n.Size()
	size.Dynamic = true // so that a block with only a state is not taken for none
	c.checkCloudNode(at, size)
	c.oneOf(at+".state", n.Static.State, FirstDrain, FirstDown, FirstFuture)
	c.text(at+".reason", n.Static.Reason)
}

// checkDeclaredNodes refuses a list that would drain every node.
func (c *specChecker) checkDeclaredNodes() {
	for i := range c.Nodes {
		if c.Nodes[i].Size() != (CloudNode{}) {
			return
		}
	}
	if c.OnlyDeclaredNodes {
		c.add("only_declared_nodes", "spec_no_declared_nodes")
	}
}
