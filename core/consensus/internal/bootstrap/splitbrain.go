package bootstrap

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/consensus/internal/transport"
)

// FenceFile, in the data directory, keeps the founder of an accidental cluster out of service across restarts.
const FenceFile = "split-brain"

// foreignCluster is what a handshake says about a cluster with another ID.
type foreignCluster struct {
	id, name        string
	server, address string // of the controller that sent the handshake
	created         int64  // see identity.Record; of that controller
	members         *transport.Members
	recoveredFrom   []string

	serving  bool // that controller is ready, so its cluster has a quorum
	fenced   bool // it has left service
	hasPeers bool // it looks for other controllers too
	claimsUs bool // its Raft configuration has this controller's name at this address
}

// handleForeignCluster reports a second cluster of the same name, and fences this server if its own is accidental.
func (m *Manager) handleForeignCluster(other foreignCluster) {
	id := m.Server.Identity.Get()
	if other.id == "" || other.id == id.Cluster || other.name != m.Client.ClusterName || m.Server.Fenced() != nil ||
		slices.Contains(id.RecoveredFrom, other.id) || slices.Contains(other.recoveredFrom, id.Cluster) { // see membership.Removal
		return
	}
	peer := fmt.Sprintf("controller %s at %s", identity.NameOf(other.server), other.address)
	if isAccidental(id, m.Committed.Get(), other) {
		m.fence(fmt.Sprintf("it formed a second cluster named %q (ID %s) beside that of %s (ID %s)",
			other.name, id.Cluster, peer, other.id))
		return
	}
	remedy := "stop the controllers of the unwanted cluster and move their data directories away, or correct raft.peers"
	if other.fenced {
		remedy = "it has left service; stop it, move its data directory away, set its raft.peers and start it again"
	}
	text := fmt.Sprintf("split brain: %s belongs to a second cluster named %q (ID %s, this one is %s): %s",
		peer, other.name, other.id, id.Cluster, remedy)
	if m.neighbors.recordForeign(other.id, foreignWarning{text, time.Now().Add(foreignPolls * m.PollInterval)}) {
		m.Logger.Error("split brain: found a second cluster with this cluster's name", "reason", text)
	}
}

// isAccidental decides whether this server's cluster must yield to the other. It errs towards no: only a founder
// yields, and only to a cluster that serves. See docs/decisions/0014-split-brain.md.
func isAccidental(id identity.Record, own raftstate.Configuration, other foreignCluster) bool {
	if !other.serving || other.members == nil || own.Index == 0 || id.InvitedAt != 0 || len(id.RecoveredFrom) > 0 {
		return false
	}
	if other.claimsUs { // with more voters the cluster would go on without its founder
		return len(own.Voters()) <= 2 && len(own.Voters()) < len(other.members.Servers)
	}
	neverGrew := own.Index == 1 && len(own.Servers) == 1
	return neverGrew && id.Created >= other.created && (len(other.members.Servers) > 1 || !other.hasPeers)
}

// fence takes this member out of service until an operator intervenes.
func (m *Manager) fence(reason string) {
	if !m.leaveService(reason) {
		return
	}
	if m.Client.Stream != nil {
		m.Client.Stream.Disconnect()
	}
	if err := datadir.WriteFile(filepath.Join(m.DataDir, FenceFile), []byte(reason+"\n")); err != nil {
		m.Logger.Error("cannot record the split brain: do not restart this controller on its data", "error", err)
	}
}

// RestoreFence keeps a member out of service that was fenced before its restart.
func (m *Manager) RestoreFence() error {
	if m.DataDir == "" || m.Server.ClusterID() == "" {
		return nil
	}
	reason, err := os.ReadFile(filepath.Join(m.DataDir, FenceFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		m.leaveService(strings.TrimSpace(string(reason)))
	}
	return err
}

func (m *Manager) leaveService(reason string) bool {
	err := core.Errorf(core.Unavailable, "split brain: controller %s has left service because %s; stop it, move its data "+
		"directory away, set raft.peers and start it again (docs/high-availability.md)", m.Client.Name, reason)
	first := m.Server.Fence.CompareAndSwap(nil, &err)
	if first {
		m.Logger.Error("split brain: this controller is out of service", "error", err)
	}
	return first
}
