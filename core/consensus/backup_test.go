package consensus

import (
	"context"
	"encoding/json"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
)

func TestTakenSnapshotHoldsWhatWasAcknowledged(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cfg := config(t, "solo")
		cfg.Version = "1.2.3"
		n := open(t, cfg)
		n.awaitReady(ReadyOK)
		n.propose("one")
		n.propose("two")
		for range 2 { // the second time nothing is new
			taken, size, err := n.TakeSnapshot(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			snapshot, err := OpenSnapshot(taken)
			if err != nil {
				t.Fatal(err)
			}
			header := snapshot.Header
			state, err := io.ReadAll(snapshot)
			if err != nil {
				t.Fatal(err)
			}
			if rest, err := io.Copy(io.Discard, taken); rest != 0 || err != nil || size == 0 {
				t.Errorf("%d bytes were announced, %d are left: %v", size, rest, err)
			}
			if err := taken.Close(); err != nil {
				t.Error(err)
			}
			var held journal
			if err := json.Unmarshal(state, &held); err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff([]string{"one", "two"}, held.commands()); diff != "" {
				t.Errorf("commands in the snapshot:\n%s", diff)
			}
			if header.ClusterID != n.ClusterID() || header.Index == 0 || header.Term == 0 || header.Version != "1.2.3" || header.Cluster != "test" {
				t.Errorf("header %+v", header)
			}
		}
	})
}

func TestNoSnapshotIsTakenOfAServerWithoutState(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cfg := config(t, "waits")
		cfg.JoinOnly = true
		n := open(t, cfg)
		if _, _, err := n.TakeSnapshot(t.Context()); core.KindOf(err) != core.Unavailable {
			t.Errorf("before it joined: %v, want Unavailable", err)
		}
		solo := open(t, config(t, "solo"))
		solo.awaitReady(ReadyOK)
		solo.close()
		if _, _, err := solo.TakeSnapshot(t.Context()); core.KindOf(err) != core.Unavailable {
			t.Errorf("after it closed: %v, want Unavailable", err)
		}
	})
}

func TestReplacingTheStateIsNoStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := virtualCluster(t, 3)
		leader := nodes[awaitVirtualLeader(t, nodes)]
		for _, n := range nodes {
			n.journal.setTrap(func(command string) error {
				if command == "restore" {
					time.Sleep(time.Minute)
				}
				return nil
			})
		}
		restored := make(chan error, 1)
		go func() {
			_, err := leader.Propose(context.Background(), say("restore"))
			restored <- err
		}()
		time.Sleep(30 * time.Second)
		for _, n := range nodes {
			if word, _ := n.Ready(); word != ReadyRestoring {
				t.Errorf("%s is %s meanwhile", n.ServerID(), word)
			}
		}
		if err := <-restored; err != nil {
			t.Error(err)
		}
		time.Sleep(time.Second)
		if l, _ := leader.Leadership(); !l.Leading {
			t.Error("the leader lost its place")
		}
		for _, n := range nodes {
			if word, _ := n.Ready(); word != ReadyOK {
				t.Errorf("%s is %s afterwards", n.ServerID(), word)
			}
		}
		closeVirtual(t, nodes)
	})
}
