package consensus

import (
	"fmt"
	"time"

	"github.com/rowelhq/rowel/core/consensus/internal/failstop"
	"github.com/rowelhq/rowel/core/consensus/internal/transport"
)

// newStream returns the member's Raft port.
func (m *Member) newStream() *transport.Stream {
	cfg := m.cfg
	return transport.New(transport.Config{
		Listener:        cfg.Listener,
		Dial:            cfg.Dial,
		PeerName:        cfg.PeerName,
		Authenticate:    cfg.Authenticate,
		Advertise:       cfg.Advertise,
		Logger:          failstop.RaftLogger{Logger: cfg.Logger.Named("transport"), Failure: m.server.Failure},
		Timeout:         cfg.Timing.Transport,
		SnapshotTimeout: min(cfg.Timing.Transport, cfg.Timing.Stall/2), // before the main loop counts as stalled
		Greet:           m.client.RaftHello,
		Admit:           m.admit,
		OnReply:         m.removal.ObserveReply,
		OnFailure:       func(err error) { m.server.Failure.Fail(DeathTransport, err, time.Now()) },
	})
}

// admit returns the reply to a peer's handshake.
func (m *Member) admit(p transport.Purpose, h transport.Hello) transport.Reply {
	err := m.serve(p, h)
	reply := m.client.Reply()
	switch {
	case err != nil:
		reply.Refusal = err.Error()
	case p == transport.PurposeCompare:
		if checkpoint, found := m.checkpoints.At(h.Checkpoint.Index); found {
			reply.Checkpoint = &checkpoint
		}
	default:
		m.paths.Answer(h, &reply)
	}
	return reply
}

// serve routes a handshake to the package that handles its purpose. An error refuses it.
func (m *Member) serve(p transport.Purpose, h transport.Hello) error {
	if m.server.Failure.Failed() || m.server.Stopping.Load() {
		return m.server.Unavailable()
	}
	if m.stream != nil {
		m.stream.Peers.RecordHello(h)
	}
	m.bootstrap.ObserveCaller(p, h)
	if err := m.Fenced(); err != nil && p != transport.PurposeIdentity {
		return err
	}
	switch p {
	case transport.PurposeIdentity:
		m.removal.Observe(h.Cluster, h.Members)
		return nil
	case transport.PurposePrepare:
		return m.bootstrap.HandlePrepare(h)
	case transport.PurposeRaft:
		return m.bootstrap.HandleRaft(h)
	case transport.PurposeJoin:
		return m.membership.HandleJoin(h)
	case transport.PurposeInvite:
		return m.bootstrap.HandleInvitation(h)
	case transport.PurposeDelegate:
		return m.membership.HandleDelegated(h)
	case transport.PurposeCompare:
		return m.divergence.Handle(h)
	default:
		return fmt.Errorf("unknown connection purpose %d: this controller may be older than its peer", p)
	}
}
