package e2e

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/network"
)

// seedJobs is how many jobs the controller had queued that was scaled up into a second
// cluster, which lost them all.
const seedJobs = 55

// newSeed returns three machines: on the first one controller that was a cluster of its
// own and has jobs queued, on the others nothing; all stopped, and all configured as a
// cluster of three.
func newSeed(t *testing.T) (*wired, *holding) {
	t.Helper()
	return newSeedOf(t, time.Second)
}

// newSeedOf is newSeed with another stabilization_time.
func newSeedOf(t *testing.T, settle time.Duration) (*wired, *holding) {
	t.Helper()
	w := newWired(t, 3)
	w.settle = settle
	w.configure(0)
	w.start(0)
	w.awaitReady(0)
	held := w.queue(0, seedJobs)
	w.stop(0)
	for i := range w.replicas {
		w.configure(i, w.all()...)
	}
	return w, &held
}

// TestEmptyReplicasNeverFormAClusterBesideOne replays the incident that Rowel exists
// for: a controller with queued jobs is scaled up to three, in every order of starting.
func TestEmptyReplicasNeverFormAClusterBesideOne(t *testing.T) {
	t.Parallel()
	for _, order := range [][]int{{0, 1, 2}, {0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}, {2, 1, 0}} {
		t.Run(fmt.Sprint(order), func(t *testing.T) {
			t.Parallel()
			w, held := newSeed(t)
			for _, i := range order {
				w.start(i)
				if slices.Index(order, i) < slices.Index(order, 0) { // nobody is there to join
					w.checkWaits(i, w.replicas[0].raft)
				} else {
					w.awaitReady(i)
				}
			}
			w.checkMembers(held, w.all()...)
			w.awaitVoters(0, w.all()...)
			for _, i := range order { // and again, with what the others hold now
				w.stop(i)
				w.start(i)
			}
			w.checkMembers(held, w.all()...)
		})
	}
}

// TestEmptyReplicasWaitForTheOneThatIsLate has each of the three start when the others
// have long looked for it.
func TestEmptyReplicasWaitForTheOneThatIsLate(t *testing.T) {
	t.Parallel()
	for late := range 3 {
		t.Run(fmt.Sprint(late), func(t *testing.T) {
			t.Parallel()
			w, held := newSeed(t)
			for i := range w.replicas {
				if i != late {
					w.start(i)
				}
			}
			for i := range w.replicas {
				switch {
				case i == late:
				case i == 0:
					w.awaitReady(0)
				case late == 0:
					w.checkWaits(i, w.replicas[late].raft)
				default:
					w.checkMembers(held, 0, i)
				}
			}
			w.start(late)
			w.checkMembers(held, w.all()...)
			w.awaitVoters(0, w.all()...)
		})
	}
}

// TestEmptyReplicasWaitForTheOneTheyCannotReach runs all three with the one that has
// the jobs cut off from some or all others, one way or both, and heals the network later.
func TestEmptyReplicasWaitForTheOneTheyCannotReach(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		cut   func(*network.Network)
		waits []int // those that cannot join
	}{
		"the one with jobs": {func(n *network.Network) { n.Isolate(0) }, []int{1, 2}},
		"an empty one":      {func(n *network.Network) { n.Isolate(1) }, []int{1}},
		"each from both":    {func(n *network.Network) { n.Isolate(0); n.Isolate(1) }, []int{1, 2}},
		"answers are lost": {func(n *network.Network) {
			n.Set(0, 1, network.Quality{Cut: true})
			n.Set(0, 2, network.Quality{Cut: true})
		}, []int{1, 2}},
		"over a slow, bad line": {func(n *network.Network) { n.Around(0, network.Quality{Delay: 200 * time.Millisecond, Loss: 0.2}) }, nil},
		"one that sees another": {func(n *network.Network) { n.Between(0, 1, network.Quality{Cut: true}) }, []int{1}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w, held := newSeedOf(t, time.Hour) // the one with jobs stays the only voter, however bad its line
			c.cut(w.net)
			for i := range w.replicas {
				w.start(i)
			}
			w.awaitReady(0)
			for _, i := range c.waits {
				w.checkWaits(i, "")
			}
			w.never("an empty replica formed a cluster", func() bool {
				for _, i := range []int{1, 2} {
					if id := w.status(i).GetClusterId(); id != "" && (id != held.cluster || slices.Contains(c.waits, i)) {
						return true
					}
				}
				return false
			})
			w.checkHolds(0, held)
			w.net.Heal()
			w.checkMembers(held, w.all()...)
			w.awaitVoters(0, 0)
		})
	}
}

// TestClustersThatMeetStayTwo gives two clusters of one the peer list of a pair.
func TestClustersThatMeetStayTwo(t *testing.T) {
	t.Parallel()
	w := newWired(t, 2)
	var held [2]holding
	for i := range held {
		w.configure(i)
		w.start(i)
		w.awaitReady(i)
		held[i] = w.queue(i, 5+i)
		w.stop(i)
		w.configure(i, 0, 1)
	}
	for i := range held {
		w.start(i)
	}
	for i := range held {
		w.awaitReady(i)
		w.checkHolds(i, &held[i])
	}
	if held[0].cluster == held[1].cluster {
		t.Errorf("both are cluster %s", held[0].cluster)
	}
}

// TestServerOfAnotherClusterIsKeptOut exchanges a replica of one cluster of three for
// one of another cluster, each at the address of the other: neither is taken for what was
// there, and each goes on in its own cluster.
func TestServerOfAnotherClusterIsKeptOut(t *testing.T) {
	t.Parallel()
	w := newWired(t, 6)
	trios := [2][]int{{0, 1, 2}, {3, 4, 5}}
	var held [2]holding
	for n, trio := range trios {
		for _, i := range trio {
			w.configure(i, trio...)
			w.start(i)
		}
		w.awaitReady(trio...)
		held[n] = w.queue(trio[0], 5+n)
	}
	w.stop(2)
	w.stop(5)
	a, b := w.replicas[2], w.replicas[5]
	a.name, b.name, a.data, b.data, a.api, b.api = b.name, a.name, b.data, a.data, b.api, a.api
	a.process, b.process = nil, nil // they get other configurations
	w.configure(2, trios[0]...)
	w.configure(5, trios[1]...)
	w.start(2) // alone at first, because a leader stops dialing the old address once its own member reports the new one
	eventually(t, hangTimeout, a.name+" refuses the leader of the cluster in whose place it is", func() bool {
		return strings.Contains(a.log.String(), "cluster_id="+held[0].cluster)
	})
	w.start(5)
	for n, trio := range trios {
		mine := trios[1-n][2]
		w.checkMembers(&held[n], trio[0], trio[1], mine)
		w.awaitVoters(trio[0], trio[0], trio[1], mine) // its own cluster finds it where it is now
	}
}

// TestWipedReplicaNeverVotes empties one of three: it comes back as a new server without
// a vote, and when another one fails it does not help the last one to a majority.
func TestWipedReplicaNeverVotes(t *testing.T) {
	t.Parallel()
	w := newWired(t, 3)
	w.settle = time.Hour
	for i := range w.replicas {
		w.configure(i, w.all()...)
		w.start(i)
	}
	w.awaitReady(w.all()...)
	held := w.queue(0, 20)
	wiped := (w.leads() + 1) % 3
	other, last := (wiped+1)%3, (wiped+2)%3
	w.stop(wiped)
	w.wipe(wiped)
	w.start(wiped)
	w.checkMembers(&held, wiped, other, last)
	w.awaitVoters(wiped, other, last)

	w.replicas[other].kill()
	w.awaitWord(last, "no-leader")
	w.never("a wiped replica's vote made a leader", func() bool { return w.leads() >= 0 })
	w.start(other)
	w.checkMembers(&held, wiped, other, last)
	w.awaitVoters(wiped, other, last)
}

// TestTwoWipedReplicasInventNothing empties two of three: without their disks nobody can
// know what was acknowledged, so that nobody goes on.
func TestTwoWipedReplicasInventNothing(t *testing.T) {
	t.Parallel()
	w, held := newTrio(t)
	logged := w.status(0).GetLastIndex()
	for i := range w.replicas {
		w.stop(i)
	}
	w.wipe(1)
	w.wipe(2)
	w.start(1)
	w.start(2)
	w.checkWaits(1, w.replicas[0].raft)
	w.checkWaits(2, w.replicas[0].raft)
	w.never("two wiped replicas formed a cluster", func() bool { return w.status(1).GetClusterId()+w.status(2).GetClusterId() != "" })
	w.start(0)
	w.checkWaits(1, held.cluster)
	w.checkWaits(2, held.cluster)
	w.awaitWord(0, "no-leader")
	w.never("one of three leads without a majority", func() bool { return w.leads() >= 0 })
	if got := w.status(0).GetClusterId(); got != held.cluster {
		t.Errorf("the replica with state is of cluster %q, was of %s", got, held.cluster)
	}
	// What was committed of its log it cannot know alone, so it serves none of it, and
	// keeps all of it.
	if got := w.status(0).GetLastIndex(); got < logged {
		t.Errorf("the log of the replica with state ends at %d, ended at %d", got, logged)
	}
}

// TestClonedDataDirectoryIsRefused starts a copy of one replica's data in the place of
// another one.
func TestClonedDataDirectoryIsRefused(t *testing.T) {
	t.Parallel()
	w, held := newTrio(t)
	leader := w.leads()
	original, clone := (leader+1)%3, (leader+2)%3
	w.stop(original)
	w.stop(clone)
	w.wipe(clone)
	if err := os.CopyFS(w.replicas[clone].data, os.DirFS(w.replicas[original].data)); err != nil {
		t.Fatal(err)
	}
	w.start(original)
	w.awaitReady(leader, original)
	w.start(clone)
	if code := w.replicas[clone].wait(hangTimeout); code != core.ExitCannotOpen {
		t.Errorf("the clone exited %d, want %d", code, core.ExitCannotOpen)
	}
	if want := fmt.Sprintf("belongs to controller %q", w.replicas[original].name); !strings.Contains(w.replicas[clone].log.String(), want) {
		t.Errorf("the clone does not say %q:\n%s", want, w.replicas[clone].log.tail(3))
	}
	w.checkHolds(leader, held)
}

// TestCloneUnderItsOriginalsNameIsShutOut starts a copy of one replica's data as what it
// claims to be, on a fourth machine, while the original runs: two servers with one ID.
func TestCloneUnderItsOriginalsNameIsShutOut(t *testing.T) {
	t.Parallel()
	w := newWired(t, 4)
	trio, original, clone := []int{0, 1, 2}, 1, 3
	for _, i := range trio {
		w.configure(i, trio...)
		w.start(i)
	}
	w.awaitReady(trio...)
	held := w.queue(0, 20)
	w.stop(original)
	data := w.replicas[clone].data
	if err := errors.Join(os.RemoveAll(data), os.CopyFS(data, os.DirFS(w.replicas[original].data))); err != nil {
		t.Fatal(err)
	}
	w.start(original)
	w.awaitReady(trio...)
	w.replicas[clone].name = w.replicas[original].name
	w.configure(clone, 0, 2, clone)
	w.start(clone)
	w.never("a clone became ready", func() bool { return w.readyz(clone) == "ok" || w.replicas[clone].leads() })
	w.awaitReady(trio...)
	w.checkHolds(0, &held)
	if got := w.status(clone).GetClusterId(); got != held.cluster {
		t.Errorf("the clone is of cluster %q, its original of %s", got, held.cluster)
	}
}
