package e2e

import (
	"context"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"
	"time"

	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/test/network"
)

// nemesis breaks a cluster in one way after the other, in an order, on replicas and for
// times that its seed decides.
type nemesis struct {
	t      testing.TB
	w      *wired
	disks  []*disk // of the replicas
	random *rand.Rand
}

// fault breaks something about one replica until it returns. It leaves everything whole.
type fault struct {
	name   string
	strike func(n *nemesis, ctx context.Context, victim int)
}

var faults = []fault{
	{"cut off from both others", (*nemesis).split},
	{"cut off from one other", (*nemesis).bridge},
	{"deaf: sends and receives nothing", (*nemesis).deaf},
	{"mute: receives and sends nothing", (*nemesis).mute},
	{"cut off again and again", (*nemesis).flap},
	{"far away, over a bad line", (*nemesis).slow},
	{"killed and started again", (*nemesis).kill},
	{"stopped and continued, as is each leader after it", (*nemesis).pause},
	{"waiting for its disk", (*nemesis).stall},
	{"wrong about the time, and differently again and again", (*nemesis).shift},
}

// changes are what an operator does at the worst moment.
var changes = []fault{
	{"demoted while another is cut off, and promoted", (*nemesis).demote},
	{"removed while it is cut off, and taken in again", (*nemesis).remove},
}

// run goes rounds times through all faults and one of the changes, in a new order each
// time.
func (n *nemesis) run(ctx context.Context, rounds int) {
	for range rounds {
		order := append(slices.Clone(faults), changes[n.random.IntN(len(changes))])
		n.random.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
		for _, f := range order {
			victim := n.random.IntN(len(n.w.replicas))
			role := "any"
			if leader := n.w.leads(); leader >= 0 && n.random.IntN(3) > 0 {
				victim, role = leader, "leader"
			}
			n.t.Logf("%s (%s) is %s", n.w.replicas[victim].name, role, f.name)
			f.strike(n, ctx, victim)
			n.w.net.Heal()
			if !n.last(ctx, 300*time.Millisecond, 900*time.Millisecond) {
				return
			}
		}
	}
}

// last waits for a random time.
func (n *nemesis) last(ctx context.Context, least, most time.Duration) bool {
	return waitFor(ctx, least+time.Duration(n.random.Int64N(int64(most-least))))
}

func (n *nemesis) other(victim int) int {
	return (victim + 1 + n.random.IntN(len(n.w.replicas)-1)) % len(n.w.replicas)
}

// The longest of these outlasts an election with the default timeouts.
const (
	briefly = 300 * time.Millisecond
	longer  = 2500 * time.Millisecond
)

func (n *nemesis) split(ctx context.Context, victim int) {
	n.w.net.Isolate(victim)
	n.last(ctx, briefly, longer)
}

func (n *nemesis) bridge(ctx context.Context, victim int) {
	n.w.net.Between(victim, n.other(victim), network.Quality{Cut: true})
	n.last(ctx, briefly, longer)
}

func (n *nemesis) deaf(ctx context.Context, victim int) {
	for _, from := range n.w.all() {
		n.w.net.Set(from, victim, network.Quality{Cut: true})
	}
	n.last(ctx, briefly, longer)
}

func (n *nemesis) mute(ctx context.Context, victim int) {
	for _, to := range n.w.all() {
		n.w.net.Set(victim, to, network.Quality{Cut: true})
	}
	n.last(ctx, briefly, longer)
}

func (n *nemesis) flap(ctx context.Context, victim int) {
	for range 5 + n.random.IntN(5) {
		n.w.net.Isolate(victim)
		n.last(ctx, 20*time.Millisecond, 400*time.Millisecond)
		n.w.net.Heal()
		n.last(ctx, 20*time.Millisecond, 200*time.Millisecond)
	}
}

func (n *nemesis) slow(ctx context.Context, victim int) {
	n.w.net.Around(victim, network.Quality{
		Delay: time.Duration(5+n.random.IntN(120)) * time.Millisecond,
		Loss:  n.random.Float64() / 5,
	})
	n.last(ctx, longer/2, longer)
}

func (n *nemesis) kill(ctx context.Context, victim int) {
	n.w.replicas[victim].kill()
	n.last(ctx, briefly/10, longer)
	n.w.start(victim)
}

// pause stops the leader, for long enough that another one is elected and does things
// which the first one has not heard of when it goes on.
func (n *nemesis) pause(ctx context.Context, victim int) {
	for range 3 {
		if leader := n.w.leads(); leader >= 0 {
			victim = leader
		}
		daemon := n.w.replicas[victim].daemon()
		if err := syscall.Kill(daemon, syscall.SIGSTOP); err != nil {
			n.t.Error(err)
			return
		}
		n.last(ctx, longer/2, longer)
		if err := syscall.Kill(daemon, syscall.SIGCONT); err != nil {
			n.t.Error(err)
			return
		}
		n.last(ctx, briefly, 2*briefly)
	}
}

// stall lets nothing reach the victim's disk for a while that it survives.
func (n *nemesis) stall(ctx context.Context, victim int) {
	n.disks[victim].freezes()
	n.last(ctx, briefly, longer)
	n.disks[victim].thaw()
}

// shift makes the victim's clock jump by seconds or days, forward or back. In the end it is right.
func (n *nemesis) shift(ctx context.Context, victim int) {
	if !canShiftClock {
		return
	}
	daemon := n.w.replicas[victim].daemon()
	for _, most := range []time.Duration{time.Minute, 30 * 24 * time.Hour, time.Hour, 0} {
		by := time.Duration(n.random.Int64N(int64(2*most)+1)) - most
		if err := shiftClock(daemon, by); err != nil {
			n.t.Error(err)
			return
		}
		n.last(ctx, briefly, 2*briefly)
	}
}

// demote leaves two voters, and then cuts them off from each other.
func (n *nemesis) demote(ctx context.Context, victim int) {
	n.operate(ctx, victim, (*api.Client).DemoteMember)
	n.w.net.Isolate(n.other(victim))
	n.last(ctx, briefly, longer/2)
	n.w.net.Heal()
	n.reinstate(victim)
}

// remove takes a controller out that cannot hear of it, be it the leader.
func (n *nemesis) remove(ctx context.Context, victim int) {
	n.w.net.Isolate(victim)
	n.last(ctx, briefly/10, longer)
	n.operate(ctx, victim, (*api.Client).RemoveMember)
	n.last(ctx, briefly, longer/2)
	n.w.net.Heal()
	n.reinstate(victim)
}

// operate changes the membership, if the cluster lets it: a refusal is no defect here.
func (n *nemesis) operate(ctx context.Context, victim int, change func(*api.Client, context.Context, string) error) {
	ctx, cancel := context.WithTimeout(ctx, 2*longer)
	defer cancel()
	if err := change(n.w.client, ctx, n.w.replicas[victim].name); err != nil {
		n.t.Logf("  not done: %v", err)
	}
}

// reinstate gives a controller its vote back, whatever became of the last change.
func (n *nemesis) reinstate(victim int) {
	r := n.w.replicas[victim]
	role := func() string {
		ctx, cancel := context.WithTimeout(n.t.Context(), longer)
		defer cancel()
		members, _, err := n.w.client.Members(ctx, false)
		if err != nil {
			return ""
		}
		i := slices.IndexFunc(members, func(m *wire.MemberStatus) bool { return m.GetName() == r.name })
		if i < 0 {
			_, _ = n.w.client.AddMember(ctx, r.raft) // asked again if it fails
			return "added"
		}
		if members[i].GetRole() == "standby" {
			_ = n.w.client.PromoteMember(ctx, r.name) // likewise
		}
		return members[i].GetRole()
	}
	eventually(n.t, hangTimeout, r.name+" has its vote back", func() bool {
		now := role()
		return now == "voter" || now == "leader"
	})
}
