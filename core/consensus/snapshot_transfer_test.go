package consensus

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"io"
	"math"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/test/testenv"
)

// freezing is a connection that takes so many bytes, and the next ones only when it is thawed.
type freezing struct {
	net.Conn
	left *atomic.Int64
	thaw <-chan struct{}
}

func (f freezing) Write(p []byte) (int, error) {
	if f.left.Add(-int64(len(p))) < 0 {
		<-f.thaw
	}
	return f.Conn.Write(p)
}

// A leader that hangs, or a network that breaks, in the middle of a snapshot holds up raft's main loop, which reads it.
func TestServerOutlivesALeaderThatFallsSilentWithinASnapshot(t *testing.T) {
	testenv.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		var left atomic.Int64
		left.Store(math.MaxInt64)
		thaw := make(chan struct{})
		cfg := config(t, "leader")
		cfg.Log = Compaction{SnapshotThreshold: 20, SnapshotInterval: 20 * time.Millisecond, TrailingLogs: 5}
		cfg.Dial = func(ctx context.Context, address string) (net.Conn, error) {
			conn, err := dialPipe(ctx, address)
			return freezing{conn, &left, thaw}, err
		}
		leader := open(t, cfg)
		leader.awaitReady(ReadyOK)
		const entries, size = 40, 100 << 10 // more than the buffers between them take, though they are compressed
		noise := make([]byte, size)
		for range entries {
			_, _ = rand.Read(noise)
			leader.propose(base64.StdEncoding.EncodeToString(noise))
		}
		eventually(t, "the log is compacted", func() bool {
			first, err := leader.parts.log.FirstIndex()
			return err == nil && first > entries/2
		})
		left.Store(entries * size / 2)
		joining := config(t, "joining")
		joining.Peers, joining.JoinOnly = []string{leader.cfg.Advertise}, true
		follower := open(t, joining)
		eventually(t, "the snapshot stops half-way", func() bool { return left.Load() < 0 })
		follower.awaitReady(ReadyRestoring) // it could not answer a write that it forwards
		time.Sleep(2 * quick.Stall)
		if death, dead := follower.Death(); dead {
			t.Errorf("the server that waited for the rest died: %v", death)
		}
		if len(leader.committed.Get().Voters()) > 1 {
			t.Error("the server was promoted before it had the snapshot")
		}
		close(thaw)
		eventually(t, "the server holds what the leader does", func() bool { return len(follower.journal.commands()) == entries })
		eventually(t, "the server is promoted", func() bool { return len(leader.committed.Get().Voters()) == 2 })
	})
}

// A deposed leader's snapshot can still be arriving when a partition heals.
func TestRejectedSnapshotOnASlowLinkDoesNotStallTheMainLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := virtualCluster(t, 3)
		defer closeVirtual(t, nodes)
		leader := awaitVirtualLeader(t, nodes)
		follower := nodes[(leader+1)%3]
		_, deposed := raft.NewInmemTransportWithTimeout("deposed", time.Hour)
		deposed.Connect(follower.transport.LocalAddr(), follower.transport)

		body, link := io.Pipe()
		var sent atomic.Bool
		go func() {
			for range 60 {
				time.Sleep(time.Second)
				_, _ = link.Write([]byte{0})
			}
			sent.Store(true)
			_ = link.Close()
		}()
		request := raft.InstallSnapshotRequest{
			RPCHeader:       raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax},
			SnapshotVersion: raft.SnapshotVersionMax, Term: 1, Size: 60,
		}
		var reply raft.InstallSnapshotResponse
		err := deposed.InstallSnapshot("", follower.transport.LocalAddr(), &request, &reply, body)
		if err != nil || reply.Success || reply.Term <= request.Term || !sent.Load() {
			t.Errorf("reply %+v, error %v, body read %t; want the newer term after the whole body", reply, err, sent.Load())
		}
		if death, dead := follower.Death(); dead {
			t.Errorf("the follower died: %v", death)
		}
	})
}
