package consensus

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestSyncedAtStopsWhileAMemberIsCutOff(t *testing.T) {
	for _, role := range []string{"leader", "follower"} {
		t.Run(role, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				nodes := virtualCluster(t, 3)
				for _, n := range nodes {
					defer n.Close(t.Context())
					if at := n.SyncedAt(); !at.IsZero() {
						t.Errorf("synced at %v before any election", at)
					}
				}
				cut := awaitVirtualLeader(t, nodes)
				if role == "follower" {
					cut = (cut + 1) % len(nodes)
				}
				wantRecent := func(except int) {
					t.Helper()
					time.Sleep(30 * time.Second)
					for i, n := range nodes {
						if age := time.Since(n.SyncedAt()); i != except && age > 500*time.Millisecond {
							t.Errorf("member %d was synced %v ago", i, age)
						}
					}
				}
				wantRecent(-1)
				isolate(nodes, cut)
				isolated := time.Now()
				wantRecent(cut)
				if at := nodes[cut].SyncedAt(); at.After(isolated) || isolated.Sub(at) > time.Second {
					t.Errorf("cut off at %v, and synced at %v", isolated, at)
				}
				connect(nodes, cut)
				wantRecent(-1)
			})
		})
	}
}
