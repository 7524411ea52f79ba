package dispatch

import (
	"cmp"
	"crypto/ed25519"
	"net"
	"sync"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// maxLinkAddress bounds an announced host:port, which is copied to every node of a job.
const maxLinkAddress = 260

// stepNodes keeps each node's support for steps, as announced in its last hello to this leader.
type stepNodes struct {
	mu    sync.RWMutex
	known map[string]stepNode // guarded by mu; by name
}

type stepNode struct {
	managed    bool
	components bool
	lookups    bool
	relayed    bool           // a client has used the relay although the node has direct links
	peer       *wire.StepPeer // without an address if the node has no direct links
}

func (n *stepNodes) announce(node core.RegisterNode, support *wire.StepSupport) {
	peer := &wire.StepPeer{Node: node.Name}
	host, port, err := net.SplitHostPort(support.GetAddress())
	if err == nil && len(support.GetAddress()) <= maxLinkAddress && len(support.GetKey()) == ed25519.PublicKeySize {
		host = cmp.Or(host, node.Address)
		peer.Address, peer.Key = net.JoinHostPort(host, port), support.GetKey()
		peer.Forwards = support.GetForwards()
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	lazymap.Set(&n.known, node.Name, stepNode{
		managed: support.GetManagedSteps(), components: support.GetComponents(), lookups: support.GetLookups(), peer: peer,
	})
}

func (n *stepNodes) find(name string) (node stepNode, known bool) {
	n.mu.RLock()
	defer n.mu.RUnlock()
	node, known = n.known[name]
	return node, known
}

// firstFallback reports whether a node has direct links and this is the first call since its hello.
func (n *stepNodes) firstFallback(name string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	node := n.known[name]
	if node.relayed || node.peer.GetAddress() == "" {
		return false
	}
	node.relayed = true
	n.known[name] = node
	return true
}

// supportsManaged is false only for a node whose hello says so. Nothing is delivered to an unknown one anyway.
func (n *stepNodes) supportsManaged(name string) bool {
	node, known := n.find(name)
	return node.managed || !known
}

// managed reports whether all agents of a job support managed steps. One that has not connected to this leader yet
// does if it is registered with the same version as the job's first node. A later component has no step manager.
func (n *stepNodes) managed(view *state.View, job *core.Job) bool {
	first := view.Node(job.BatchHost())
	if first == nil || job.Spec.On().HetOffset > 0 {
		return false
	}
	for _, on := range job.Placements {
		node, known := n.find(on.Node)
		if known && !node.managed {
			return false
		}
		if other := view.Node(on.Node); !known && (other == nil || other == first || other.Version != first.Version) {
			return false
		}
	}
	return true
}
