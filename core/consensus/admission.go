package consensus

import (
	"fmt"
	"time"

	"github.com/rowelhq/rowel/core/consensus/internal/failstop"
	"github.com/rowelhq/rowel/core/consensus/internal/transport"
)

// newStream returns the member's Raft port. The methods in this file decide who may connect to it.
func (m *Member) newStream() *transport.Stream {
	cfg := m.cfg
	return transport.New(transport.Config{
		Listener: cfg.Listener, Dial: cfg.Dial, PeerName: cfg.PeerName, Advertise: cfg.Advertise,
		Logger: failstop.LibraryLogger{Logger: m.logger.Named("transport"), Failure: m.server.Failure}, Timeout: cfg.Timing.Transport,
		SnapshotTimeout: min(cfg.Timing.Transport, cfg.Timing.Stall/2), // before the main loop counts as stalled
		Greet:           m.client.RaftHello, Admit: m.admit, OnReply: m.removal.ObserveReply, OnFailure: m.failed,
	})
}

// admit answers a connection.
func (m *Member) admit(p transport.Purpose, h transport.Hello) transport.Reply {
	err := m.serve(p, h)
	a := m.client.Reply()
	if err != nil {
		a.Refusal = err.Error()
	} else if p == transport.PurposeCompare {
		if held, found := m.checkpoints.At(h.Checkpoint.Index); found {
			a.Checkpoint = &held
		}
	} else {
		m.paths.Answer(h, &a)
	}
	return a
}

func (m *Member) serve(p transport.Purpose, h transport.Hello) error {
	if m.server.Failure.Failed() || m.server.Stopping.Load() {
		return m.server.Gone()
	}
	if m.stream != nil {
		m.stream.Peers.RecordHello(h)
	}
	m.noteCaller(p, h)
	if err := m.Fenced(); err != nil && p != transport.PurposeIdentity {
		return err
	}
	switch p {
	case transport.PurposeIdentity:
		m.removal.Observe(h.Cluster, h.Members)
		return nil
	case transport.PurposePrepare:
		return m.prepare(h)
	case transport.PurposeRaft:
		return m.admitRaft(h)
	case transport.PurposeJoin:
		return m.membership.HandleJoin(h)
	case transport.PurposeInvite:
		return m.acceptInvitation(h)
	case transport.PurposeDelegate:
		return m.membership.HandleDelegated(h)
	case transport.PurposeCompare:
		return m.divergence.Handle(h)
	default:
		return fmt.Errorf("unknown connection purpose %d: this controller may be older than its peer", p)
	}
}

// admitRaft lets a server of the same cluster in that means exactly this one. A store
// that was prepared for the sender's cluster joins it now, on disk first.
func (m *Member) admitRaft(h transport.Hello) error {
	self := m.ServerID()
	if h.Cluster == "" {
		return fmt.Errorf("controller %s belongs to no cluster and cannot take part in Raft", h.SenderID)
	}
	if err := m.client.RefuseReplaced(h); err != nil {
		return err
	}
	if h.TargetID == self && m.server.Identity.Get().Cluster == "" {
		if err := m.adopt(h); err != nil {
			return err
		}
	}
	if cluster := m.server.Identity.Get().Cluster; cluster != "" && h.Cluster != cluster {
		return fmt.Errorf("cluster ID mismatch: controller %s belongs to cluster %s, this is controller %s of cluster %s", h.SenderID, h.Cluster, self, cluster)
	}
	if h.TargetID != self {
		return fmt.Errorf("server ID mismatch: this is controller %s, not %s, which has lost its data directory or changed its address", self, h.TargetID)
	}
	m.removal.Observe(h.Cluster, h.Members) // raft's leader goes on for a while with who was removed
	return m.takePart()
}

// takePart starts raft on a store that has just got its cluster; else it runs already.
func (m *Member) takePart() error {
	if err := m.startRaft(); err != nil {
		m.server.Failure.Fail(DeathStart, err, time.Now())
		return err
	}
	return nil
}

// failed is told that the listener broke.
func (m *Member) failed(err error) {
	m.server.Failure.Fail(DeathTransport, err, time.Now())
}
