package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
)

// backUp copies the data of a controller that does not run, and returns what puts it
// back.
func (w *wired) backUp(i int) (restore func()) {
	w.t.Helper()
	r := w.replicas[i]
	copied := filepath.Join(w.dir, r.name+".yesterday")
	if err := os.CopyFS(copied, os.DirFS(r.data)); err != nil {
		w.t.Fatal(err)
	}
	return func() {
		w.t.Helper()
		w.wipe(i)
		if err := os.CopyFS(r.data, os.DirFS(copied)); err != nil {
			w.t.Fatal(err)
		}
	}
}

// TestReplicaRestoredFromYesterdaysDiskCatchesUp puts an old copy of one controller's
// disk back while the others run. It holds what they hold before it counts for anything,
// and once its place was taken by another disk, it has none.
func TestReplicaRestoredFromYesterdaysDiskCatchesUp(t *testing.T) {
	t.Parallel()
	w, held := newTrio(t)
	leader := w.leads()
	restored, other := (leader+1)%3, (leader+2)%3
	w.stop(restored)
	restore := w.backUp(restored)
	w.start(restored)
	w.awaitReady(restored)
	today := w.queue(leader, 20)
	held.jobs = append(held.jobs, today.jobs...)

	w.stop(restored)
	restore()
	w.start(restored)
	w.checkMembers(held, w.all()...)
	w.replicas[leader].kill()
	w.checkMembers(held, restored, other)
	w.start(leader)
	w.checkMembers(held, leader)

	w.stop(restored)
	w.wipe(restored)
	w.start(restored) // a new disk, and a new server
	w.awaitVoters(other, w.all()...)
	w.checkMembers(held, restored)
	w.stop(restored)
	restore()
	w.start(restored)
	if code := w.replicas[restored].wait(hangTimeout); code != core.ExitOK || !strings.Contains(w.replicas[restored].log.String(), "no longer a member") {
		t.Errorf("a disk whose place was taken exits %d:\n%s", code, w.replicas[restored].log.tail(5))
	}
	w.checkMembers(held, leader, other)
}
