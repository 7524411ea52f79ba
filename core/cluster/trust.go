package cluster

import "github.com/rowelhq/rowel/core"

// NodeTrust says which users the agent of a node can authenticate.
type NodeTrust uint8

// The levels of trust in a node.
const (
	ComputeNode NodeTrust = iota // users with a job on the node, with at most the user role
	LoginNode                    // any user, with at most the user role
	AdminNode                    // any user, with their full role
)

// TrustOf returns the trust that the specification places in a node, which need not be registered.
func (r *Rules) TrustOf(node string) NodeTrust { return r.trust[node] }

func trustedNodes(rights *core.Rights) map[string]NodeTrust {
	nodes := map[string]NodeTrust{}
	add := func(list string, trust NodeTrust) {
		if list == "" { // refusing it would parse all sentences
			return
		}
		hosts, _ := core.ExpandHosts(list) // the specification is valid
		for _, host := range hosts {
			nodes[host] = trust
		}
	}
	add(rights.LoginNodes, LoginNode)
	add(rights.AdminNodes, AdminNode)
	return nodes
}
