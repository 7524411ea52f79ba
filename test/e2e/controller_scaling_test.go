package e2e

import (
	"testing"

	"github.com/rowelhq/rowel/core"
)

// remove takes a controller out of the cluster as an operator does, and waits for its
// orderly end.
func (w *wired) remove(i int) {
	w.t.Helper()
	w.member(0, "remove", w.replicas[i].name)
	if code := w.replicas[i].wait(hangTimeout); code != core.ExitOK {
		w.t.Errorf("%s exited %d when it was removed", w.replicas[i].name, code)
	}
}

// TestClusterShrinksToOneAndGrowsAgain goes from three controllers to one and back. The
// two that were removed still hold the log and make no cluster of it, not even with the
// one that stayed gone.
func TestClusterShrinksToOneAndGrowsAgain(t *testing.T) {
	t.Parallel()
	w, held := newTrio(t)
	stays := w.leads()
	emptied, kept := (stays+1)%3, (stays+2)%3
	w.remove(emptied)
	w.remove(kept)
	w.checkMembers(held, stays)
	w.awaitVoters(stays, stays)

	w.stop(stays)
	for _, i := range []int{emptied, kept} {
		edit(t, w.replicas[i].config, "raft {", "raft {\n  on_removed = \"wait\"")
		w.start(i)
	}
	w.never("who was removed leads", func() bool { return w.leads() >= 0 })
	w.start(stays)
	w.awaitReady(stays)
	w.awaitWord(emptied, "removed")
	w.awaitWord(kept, "removed")

	w.stop(emptied)
	w.wipe(emptied)
	w.start(emptied) // joins by itself: its peers name the one that stayed
	w.member(0, "add", w.replicas[kept].raft)
	w.awaitVoters(stays, w.all()...)
	w.checkMembers(held, w.all()...)
	w.replicas[stays].kill()
	w.checkMembers(held, emptied, kept)
}

// TestControllersMoveToOtherAddresses gives one controller of three another port, and
// then all three at once.
func TestControllersMoveToOtherAddresses(t *testing.T) {
	t.Parallel()
	w, held := newTrio(t)
	move := func(i int, port int) {
		w.stop(i)
		w.replicas[i].raft = w.net.Hosts[i].At(port)
	}
	moved := (w.leads() + 1) % 3
	move(moved, 7821)
	w.configure(moved, w.all()...)
	w.start(moved)
	w.awaitVoters(moved, w.all()...) // the others' files still have the old address
	w.checkMembers(held, w.all()...)

	for i := range w.replicas {
		move(i, 8821)
	}
	for i := range w.replicas {
		w.configure(i, w.all()...)
		w.start(i)
	}
	w.checkMembers(held, w.all()...)
	w.awaitVoters(0, w.all()...)
}
