package e2e

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/network"
	"github.com/rowelhq/rowel/test/testenv"
)

const (
	// handoverBound is how soon an unreachable leader is replaced.
	handoverBound = 15 * time.Second
	// smallPackets passes heartbeats, and no full Ethernet frame.
	smallPackets = 1200
)

var bothNodes = []string{"n1", "n2"}

// busyLAN is a lan with a job that runs on both nodes.
type busyLAN struct {
	*lan
	job    core.JobID
	leader int
}

func newBusyLAN(t *testing.T, withTLS bool) *busyLAN {
	b := &busyLAN{lan: newLAN(t, withTLS)}
	b.startAll(func(int) []int { return b.all() })
	b.awaitReady(b.all()...)
	eventually(t, hangTimeout, "all controllers are voters", func() bool {
		members, _, err := b.client.Members(t.Context(), false)
		voters := 0
		for _, m := range members {
			if m.GetVoter() {
				voters++
			}
		}
		return err == nil && voters == lanControllers
	})
	eventually(t, hangTimeout, "both nodes have registered", func() bool {
		nodes, _ := b.client.Nodes(t.Context(), false)
		return len(nodes) == lanAgents
	})
	job := b.script("long", "until test -e go; do sleep 1; done")
	job.Spec.Nodes, job.Spec.Tasks, job.Spec.MemoryMiB = 2, 2, 64
	b.job = b.submit(job)[0]
	b.awaitService(bothNodes, func() {})
	return b
}

// transfers counts the changes of leader that the controllers have begun because of reachability.
func (b *busyLAN) transfers() (n int) {
	for _, r := range b.replicas {
		n += strings.Count(r.log.String(), "transferring leadership to a controller that is better placed")
		n += strings.Count(r.log.String(), "starting an election, because the leader cannot be reached")
	}
	return n
}

// checkJobSurvives lets the job end once its nodes would have been marked down.
func (b *busyLAN) checkJobSurvives(fault time.Time, repair func()) {
	waitFor(b.t.Context(), time.Until(fault.Add(lanDownAfter+7*time.Second)))
	repair()
	writeFile(b.t, b.dir, "go", "", 0o644)
	if job := b.finish(b.job, hangTimeout); job.State != core.JobCompleted || job.Attempt != 1 {
		b.t.Errorf("the job is %s in attempt %d: %s", job.State, job.Attempt, job.Message)
	}
}

// TestTimedReachability damages the network around the leader. The cases mostly wait, so several run at the same time,
// once all their clusters have started.
func TestTimedReachability(t *testing.T) {
	testenv.Timed(t)
	both := func(f linkFault) []linkFault {
		back := f
		back.replies = true
		return []linkFault{f, back}
	}
	cases := map[string]func(*busyLAN){
		"both ports":                 leaderHandsOver("no-leader", linkFault{others: toAll, port: apiPort}, linkFault{others: toAll, port: raftPort}),
		"API port, TLS":              leaderHandsOver("unreachable", linkFault{others: toAll, port: apiPort}),
		"Raft port":                  leaderHandsOver("no-leader", linkFault{others: toAll, port: raftPort}),
		"replies to controllers":     leaderHandsOver("unreachable", linkFault{others: toControllers, port: apiPort, replies: true}),
		"agents":                     leaderHandsOver("ok", linkFault{others: toAgents, port: apiPort}),
		"replies to one agent, TLS":  leaderHandsOver("ok", linkFault{others: toAgents[:1], replies: true}),
		"small packets":              leaderHandsOver("unreachable", both(linkFault{others: toAll, port: apiPort, maxPacket: smallPackets})...),
		"small packets, all, TLS":    leaderHandsOver("", both(linkFault{others: toAll, maxPacket: smallPackets})...),
		"small packets from agents":  leaderHandsOver("ok", linkFault{others: toAgents, maxPacket: smallPackets}),
		"small packets to agents":    leaderHandsOver("ok", linkFault{others: toAgents, replies: true, maxPacket: smallPackets}),
		"small outgoing Raft":        leaderHandsOver("", linkFault{others: toControllers, port: raftPort, outgoing: true, maxPacket: smallPackets}),
		"one follower cannot":        followerCannotForward,
		"no controller is better":    noControllerIsBetter,
		"nodes reach no controllers": nodesReachNoController,
	}
	for names := range slices.Chunk(slices.Sorted(maps.Keys(cases)), 7) {
		var started, ended sync.WaitGroup
		started.Add(len(names))
		for _, name := range names {
			ended.Go(func() {
				arrived := sync.OnceFunc(started.Done)
				defer arrived()
				t.Run(name, func(t *testing.T) {
					defer arrived()
					b := newBusyLAN(t, strings.HasSuffix(name, "TLS"))
					arrived()
					started.Wait()
					eventually(t, hangTimeout, "a controller leads", func() bool { b.leader = b.leads(); return b.leader >= 0 })
					cases[name](b)
				})
			})
		}
		ended.Wait()
	}
}

// leaderHandsOver expects one transfer, after which the former leader's /readyz answers the word; "" stands for any but ok.
func leaderHandsOver(word string, faults ...linkFault) func(*busyLAN) {
	return func(b *busyLAN) {
		began, repair := time.Now(), b.impair(b.leader, faults...)
		for leader := b.leader; leader == b.leader || leader < 0; leader = b.leads() {
			if time.Since(began) > handoverBound {
				b.t.Fatalf("%s still leads after %s", b.replicas[b.leader].name, handoverBound)
			}
			waitFor(b.t.Context(), 250*time.Millisecond)
		}
		b.logf("another controller leads after %s", time.Since(began).Round(100*time.Millisecond))
		b.awaitService(bothNodes, func() {})
		if word != "" {
			b.awaitWord(b.leader, word)
		}
		b.checkJobSurvives(began, func() {
			if n := b.transfers(); n > 1 {
				b.t.Errorf("leadership was moved %d times", n)
			}
			repair()
		})
		b.awaitReady(b.all()...)
	}
}

// leaderStays checks that the faults, which have been injected, cause no transfer and fail no job.
func (b *busyLAN) leaderStays(began time.Time, repairs ...func()) {
	b.checkJobSurvives(began, func() {
		if n, word := b.transfers(), b.readyz(b.leader); n > 0 || word != "ok" {
			b.t.Errorf("leadership was moved %d times, and the leader is %q", n, word)
		}
		for _, repair := range repairs {
			repair()
		}
	})
	b.awaitReady(b.all()...)
}

// awaitUnreachable checks that a follower leaves service in time, and says why.
func (b *busyLAN) awaitUnreachable(follower int, began time.Time) {
	if b.awaitWord(follower, "unreachable"); time.Since(began) > readinessBound {
		b.t.Errorf("%s was ready for %s", b.replicas[follower].name, time.Since(began))
	}
	want := fmt.Sprintf("controller %s cannot be reached on its API port", b.replicas[b.leader].name)
	if warnings := b.status(follower).GetWarnings(); !slices.ContainsFunc(warnings, func(w string) bool { return strings.HasPrefix(w, want) }) {
		b.t.Errorf("the warnings are %q, want %q", warnings, want)
	}
}

func followerCannotForward(b *busyLAN) {
	follower := (b.leader + 1) % lanControllers
	began, repair := time.Now(), b.impair(b.leader, linkFault{others: []int{follower}, port: apiPort})
	b.awaitUnreachable(follower, began)
	b.awaitService(bothNodes, func() {})
	b.leaderStays(began, repair)
}

func noControllerIsBetter(b *busyLAN) {
	began := time.Now()
	var repairs []func()
	for i := range lanControllers {
		repairs = append(repairs, b.impair(i, linkFault{others: toControllers, port: apiPort}))
	}
	follower := (b.leader + 1) % lanControllers
	b.awaitUnreachable(follower, began)
	b.awaitService(bothNodes, func() {})
	waitFor(b.t.Context(), time.Until(began.Add(handoverBound)))
	if _, err := b.clientOf(b.leader).TransferLeadership(b.t.Context(), b.replicas[follower].name); core.KindOf(err) != core.Conflict {
		b.t.Errorf("a manual transfer to an unreachable controller: %v", err)
	}
	b.leaderStays(began, repairs...)
}

func nodesReachNoController(b *busyLAN) {
	eventually(b.t, hangTimeout, "the leader has had a heartbeat of each node", func() bool {
		nodes, _ := b.client.Nodes(b.t.Context(), false)
		return len(nodes) > 0 && time.Since(nodes[0].RegisteredAt) > 6*time.Second && time.Since(nodes[1].RegisteredAt) > 6*time.Second
	})
	began := time.Now()
	var repairs []func()
	for i := range lanControllers {
		repairs = append(repairs, b.impair(i, linkFault{others: toAgents}))
	}
	b.leaderStays(began, repairs...)
}

// TestMembershipChangesNeedLargePackets has a controller that receives heartbeats and nothing large. A quorum that depends
// on it would commit no large entry, and no further change could repair it.
func TestMembershipChangesNeedLargePackets(t *testing.T) {
	t.Parallel()
	w := newWiredCluster(t, 3, "")
	eventually(t, hangTimeout, "ctl-3 is demoted", func() bool { return w.client.DemoteMember(t.Context(), "ctl-3") == nil })
	refused := func(what string, change func(context.Context, string) error, name string) {
		t.Helper()
		eventually(t, hangTimeout, what+" is refused because of ctl-3", func() bool {
			err := change(t.Context(), name)
			if err == nil {
				t.Fatalf("%s succeeded", what)
			}
			return core.KindOf(err) == core.Conflict && strings.Contains(err.Error(), "ctl-3 is not")
		})
		w.submit(w.script("large", strings.Repeat("# padding\n", 1000)))
	}
	w.net.Around(2, network.Quality{MaxPacket: smallPackets})
	refused("promotion", w.client.PromoteMember, "ctl-3")
	w.net.Heal()
	eventually(t, hangTimeout, "ctl-3 is promoted", func() bool { return w.client.PromoteMember(t.Context(), "ctl-3") == nil })
	w.net.Around(2, network.Quality{MaxPacket: smallPackets})
	refused("demotion of a healthy voter", w.client.DemoteMember, "ctl-2")
	refused("removal of a healthy voter", w.client.RemoveMember, "ctl-1")
}
