package bootstrap

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/consensus/internal/local"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/consensus/internal/transport"
	"github.com/rowelhq/rowel/core/internal/retry"
)

const (
	maxNeighbors = 64 // bounds what callers can make a member remember
	memberPolls  = 10 // poll intervals between two calls of a verified member
	foreignPolls = 30 // poll intervals for which a second cluster is reported
)

// neighbors records what handshakes reveal about the controllers around this one.
type neighbors struct {
	mu       sync.Mutex
	learned  []string                  // guarded by mu; addresses of the cluster that expects this empty server
	verified map[string]time.Time      // guarded by mu; address -> when it last answered as a member of this cluster
	foreign  map[string]foreignWarning // guarded by mu; by the ID of a second cluster
}

type foreignWarning struct {
	text    string
	expires time.Time
}

func newNeighbors() *neighbors {
	return &neighbors{verified: make(map[string]time.Time), foreign: make(map[string]foreignWarning)}
}

func (n *neighbors) addSeed(address string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.learned) < maxNeighbors && !slices.Contains(n.learned, address) {
		n.learned = append(n.learned, address)
	}
}

func (n *neighbors) seeds() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.learned)
}

// recordForeign records a second cluster and reports whether it is new.
func (n *neighbors) recordForeign(cluster string, warning foreignWarning) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	maps.DeleteFunc(n.foreign, func(_ string, known foreignWarning) bool { return time.Now().After(known.expires) })
	_, known := n.foreign[cluster]
	if !known && len(n.foreign) >= maxNeighbors {
		return false
	}
	n.foreign[cluster] = warning
	return !known
}

// warnings describes each second cluster that was seen recently.
func (n *neighbors) warnings() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	var warnings []string
	for _, known := range n.foreign {
		if time.Now().Before(known.expires) {
			warnings = append(warnings, known.text)
		}
	}
	slices.Sort(warnings)
	return warnings
}

func (n *neighbors) verify(address string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.verified[address] = time.Now()
}

// unverified removes the addresses that answered as members within the period.
func (n *neighbors) unverified(addresses []string, period time.Duration) []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	maps.DeleteFunc(n.verified, func(_ string, at time.Time) bool { return time.Since(at) > period })
	return slices.DeleteFunc(addresses, func(address string) bool { return !n.verified[address].IsZero() })
}

// CallNeighbors calls the addresses of raft.peers and of the Raft configuration until ctx is done. Through these
// calls an empty server learns that this cluster expects it, and both sides learn of a second cluster.
func (m *Manager) CallNeighbors(ctx context.Context) {
	var logged bool
	for ; ctx.Err() == nil; retry.Tick(ctx, m.PollInterval) {
		r := m.Server.Raft.Load()
		if r == nil || m.Server.Usable() != nil || m.IsRemoved() {
			continue
		}
		addresses := slices.Clone(m.Client.Peers)
		for _, s := range raftstate.Latest(r).Servers {
			addresses = Including(addresses, raftstate.AddressOf(s))
		}
		if _, ready := m.Server.Ready(); ready {
			addresses = m.neighbors.unverified(addresses, memberPolls*m.PollInterval)
			if err := m.rememberPeers(); err != nil && !logged {
				logged = true
				m.Logger.Warn("cannot record the addresses of the other controllers: set raft.peers", "error", err)
			}
		}
		for _, address := range addresses {
			if address != m.Client.Advertise {
				m.Server.Tasks.Go(func() { m.callNeighbor(address) }) // bounded by the transport's timeout
			}
		}
	}
}

func (m *Manager) callNeighbor(address string) {
	h := m.Client.Hello(address)
	h.Expects = true
	a, err := m.Client.Stream.Poll(address, h)
	switch {
	case err != nil:
	case a.Cluster == h.Cluster:
		m.neighbors.verify(address)
	default:
		m.handleForeignCluster(foreignCluster{
			id: a.Cluster, name: a.ClusterName, server: a.ServerID, address: address, members: a.Members,
			recoveredFrom: a.RecoveredFrom, created: a.Created, serving: a.Ready == local.ReadyOK, fenced: a.Ready == local.ReadySplitBrain,
			hasPeers: len(Including(a.Peers, a.Address)) > 1,
		})
	}
}

// ObserveCaller records a caller whose cluster expects a member at this address.
func (m *Manager) ObserveCaller(p transport.Purpose, h transport.Hello) {
	if h.Cluster == "" || h.ClusterName != m.Client.ClusterName ||
		(p != transport.PurposeRaft && p != transport.PurposeInvite && !h.Expects) {
		return
	}
	if m.Server.ClusterID() == "" {
		m.neighbors.addSeed(h.SenderAddress)
		return
	}
	m.handleForeignCluster(foreignCluster{
		id: h.Cluster, name: h.ClusterName, server: h.SenderID, address: h.SenderAddress, members: h.Members,
		recoveredFrom: h.RecoveredFrom, created: h.Created, serving: h.Serving,
		hasPeers: true, claimsUs: p == transport.PurposeRaft && identity.NameOf(h.TargetID) == m.Client.Name,
	})
}
