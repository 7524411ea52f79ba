package e2e

import (
	"strings"
	"testing"
)

// TestPeersThatNameAControllerTwiceOrNotAtAll gives three controllers a list with an
// address that is everybody's own, which forms nothing, and then lists of the other two,
// which form a cluster.
func TestPeersThatNameAControllerTwiceOrNotAtAll(t *testing.T) {
	t.Parallel()
	w := newWired(t, 3)
	for i, r := range w.replicas {
		w.configure(i, w.all()...)
		edit(t, r.config, "listen = \""+r.raft, "advertise = \""+r.raft+"\"\n  listen = \"0.0.0.0:6821")
		edit(t, r.config, "peers = [", "peers = [\"127.0.0.1:6821\", ")
		w.start(i)
	}
	for i := range w.replicas {
		w.checkWaits(i, "raft.peers lists this controller twice")
	}
	for i := range w.replicas {
		w.stop(i)
		w.configure(i, (i+1)%3, (i+2)%3)
		w.start(i)
	}
	w.awaitReady(w.all()...)
	held := w.queue(0, 1)
	w.checkMembers(&held, w.all()...)
	w.awaitVoters(0, w.all()...)
	logs := w.replicas[0].log.String() + w.replicas[1].log.String() + w.replicas[2].log.String()
	if n := strings.Count(logs, "formed cluster"); n != 1 {
		t.Errorf("%d clusters were formed, want one", n)
	}
}
