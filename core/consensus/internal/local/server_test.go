package local_test

import (
	"io"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus/internal/failstop"
	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/consensus/internal/local"
	"github.com/rowelhq/rowel/core/consensus/internal/membertest"
)

func TestServerNamesTheWorstReasonNotToServe(t *testing.T) {
	s := membertest.NewClient(t, "c").Server
	s.Readiness.Store(&local.Verdict{State: local.ReadyOK})
	for _, step := range []struct {
		change func()
		want   string
	}{
		{func() {}, local.ReadyOK},
		{func() { s.Fence.Store(new(core.Errorf(core.Unavailable, "fenced"))) }, local.ReadySplitBrain},
		{func() { s.Stopping.Store(true) }, local.ReadyStopping},
		{func() { s.Failure.Fail(failstop.DeathLogStore, io.EOF, time.Now()) }, local.ReadyDead},
	} {
		step.change()
		if state, ok := s.Ready(); state != step.want || ok != (s.Usable() == nil) {
			t.Errorf("%s (ready %t, %v), want %s", state, ok, s.Usable(), step.want)
		}
	}
}

func TestIdentityChangesOnlyOnceItIsStored(t *testing.T) {
	id := local.NewIdentity(&membertest.Identity{Err: io.ErrShortWrite})
	if err := id.Save(identity.Record{Cluster: "c"}); err == nil || id.Get().Cluster != "" {
		t.Errorf("cluster %q after the error %v", id.Get().Cluster, err)
	}
}

func TestServerWithoutAClusterMakesNoRaftConnection(t *testing.T) {
	if _, err := membertest.NewClient(t, "").RaftHello("b#1", "b"); err == nil {
		t.Error("an empty server composed a Raft handshake")
	}
	if h, err := membertest.NewClient(t, "c").RaftHello("b#1", "b"); err != nil || h.Cluster != "c" || h.TargetID != "b#1" {
		t.Errorf("%+v: %v", h, err)
	}
}
