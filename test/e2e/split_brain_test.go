package e2e

import (
	"strings"
	"testing"
)

func (w *wired) awaitWarning(i int, text string) {
	w.t.Helper()
	eventually(w.t, hangTimeout, w.replicas[i].name+" warns: "+text, func() bool {
		return strings.Contains(strings.Join(w.status(i).GetWarnings(), "\n"), text)
	})
}

// TestWipedFounderServesNoSecondCluster grows a cluster from one controller, whose configuration never gets peers.
func TestWipedFounderServesNoSecondCluster(t *testing.T) {
	t.Parallel()
	w := newWired(t, 3)
	for i := range w.replicas {
		w.configure(i, w.all()[:min(i, 1)]...)
		w.start(i)
	}
	w.awaitVoters(1, w.all()...)
	held := w.queue(0, 3)
	w.awaitWarning(1, "ctl-1 has no raft.peers")
	restartEmpty := func() {
		w.replicas[0].kill()
		w.wipe(0)
		w.start(0)
	}

	restartEmpty()
	w.checkMembers(&held, w.all()...)
	w.awaitVoters(1, w.all()...)

	w.net.Isolate(0)
	restartEmpty()
	w.awaitReady(0)
	w.net.Heal()
	w.awaitWord(0, "split-brain")
	w.awaitWarning(0, held.cluster)
	w.awaitWarning(1, "split brain: controller ctl-1")
	held.jobs = append(held.jobs, w.submit(w.script("asks the founder first", ""))...)
	w.checkMembers(&held, 1, 2)

	w.configure(0, w.all()...)
	restartEmpty()
	w.checkMembers(&held, w.all()...)
}
