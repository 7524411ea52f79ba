package consensus

import (
	"crypto/rand"
	"io"
	"testing"
	"testing/synctest"
)

// endless is a machine whose snapshots go on for as long as they can be written.
type endless struct {
	*journal
	begun chan struct{}
}

func (e endless) Snapshot() (Snapshot, error) { return e, nil }

func (e endless) WriteTo(w io.Writer) (written int64, err error) {
	close(e.begun)
	page := make([]byte, 1<<20)
	_, _ = rand.Read(page) // else a gigabyte is a megabyte on disk, which is where it is noticed that the member stops
	for err == nil {
		var n int
		n, err = w.Write(page)
		written += int64(n)
	}
	return written, err
}

func TestCloseWaitsForNoSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := open(t, config(t, "solo"))
		n.awaitReady(ReadyOK)
		n.propose("x")
		machine := endless{n.journal, make(chan struct{})}
		n.fsm.Machine = machine
		go n.server.Raft.Load().Snapshot()
		<-machine.begun
		n.restart()
		if death, dead := n.Death(); dead {
			t.Errorf("died of %v", death)
		}
		n.awaitReady(ReadyOK)
	})
}
