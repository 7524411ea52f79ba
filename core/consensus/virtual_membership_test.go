package consensus

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus/internal/transport"
	"github.com/rowelhq/rowel/test/testenv"
)

// upheaval is a virtual cluster whose members are promoted, demoted, removed, added,
// given the lead and cut off at random.
type upheaval struct {
	t            *testing.T
	random       *rand.Rand
	nodes        []*virtualNode
	acknowledged []string
	done         map[string]int // changes that were made, by what they were
}

// Some kinds are refused most of the time, so an hour may have too few of them.
func TestVirtualClusterSurvivesHoursOfMembershipChanges(t *testing.T) {
	testenv.Slow(t)
	seed := uint64(time.Now().UnixNano())
	t.Logf("seed %d", seed)
	synctest.Test(t, func(t *testing.T) {
		u := &upheaval{t: t, random: rand.New(rand.NewPCG(seed, 0)), nodes: virtualClusterOf(t, 5, fewIdleAppends), done: map[string]int{}}
		begin := time.Now()
		for round := 0; (time.Since(begin) < time.Hour || u.rarest() < 5) && !t.Failed(); round++ {
			u.propose(round)
			victim := u.random.IntN(len(u.nodes))
			cut := u.random.IntN(2) == 0
			if cut {
				isolate(u.nodes, victim)
			}
			for range u.random.IntN(3) {
				u.change()
			}
			time.Sleep(time.Duration(u.random.IntN(10_000)) * time.Millisecond)
			u.checkLeaders()
			if cut {
				connect(u.nodes, victim)
			}
			time.Sleep(time.Duration(u.random.IntN(10_000)) * time.Millisecond)
			if time.Since(begin) > 10*time.Hour {
				t.Errorf("fewer than five changes of a kind in ten hours: %v", u.done)
			}
		}
		u.checkStates()
		closeVirtual(t, u.nodes)
	})
}

// rarest returns how often the rarest kind of change was made.
func (u *upheaval) rarest() int {
	return slices.Min([]int{u.done["transfer"], u.done["promote"], u.done["demote"], u.done["remove"], u.done["add"]})
}

// propose has the leader take five commands, if it can.
func (u *upheaval) propose(round int) {
	leader := u.nodes[awaitVirtualLeader(u.t, u.nodes)]
	for i := range 5 {
		text := fmt.Sprintf("%d-%d", round, i)
		ctx, cancel := context.WithTimeout(u.t.Context(), 5*time.Second)
		if _, err := leader.Propose(ctx, say(text)); err == nil {
			u.acknowledged = append(u.acknowledged, text)
		}
		cancel()
	}
}

// change asks whoever leads for one change at random. A refusal must say that the
// change was refused or may not have been made, and nothing else.
func (u *upheaval) change() {
	at, who := virtualLeader(u.nodes), u.nodes[u.random.IntN(len(u.nodes))]
	if at < 0 || who == u.nodes[at] { // of two voters, the one that is cut off leaves the other without a quorum
		return
	}
	leader := u.nodes[at]
	ctx, cancel := context.WithTimeout(u.t.Context(), 5*time.Second)
	defer cancel()
	changes := map[string]func(context.Context, string) error{
		"transfer": leader.TransferLeadership, "promote": leader.PromoteServer,
		"demote": leader.DemoteServer, "remove": leader.RemoveServer,
		"add": func(ctx context.Context, id string) error { return admitAgain(ctx, leader.Member, id, who.transport) },
	}
	what := []string{"transfer", "promote", "demote", "remove", "add"}[u.random.IntN(5)]
	err := changes[what](ctx, who.ServerID())
	switch core.KindOf(err) {
	case core.Conflict, core.NotFound, core.Unavailable, core.NotLeader, core.Unknown:
	default:
		if err != nil {
			u.t.Errorf("%s %s: %v", what, who.ServerID(), err)
			return
		}
		u.done[what]++
	}
}

// admitAgain makes a server that was removed a non-voter: what AddServer does once it
// has asked the server who it is.
func admitAgain(ctx context.Context, leader *Member, id string, link *raft.InmemTransport) error {
	if _, found := leader.committed.Get().Find(id); found {
		return core.Errorf(core.Conflict, "%s is a member already", id)
	}
	return leader.membership.AddNonvoter(ctx, transport.Reply{ServerID: id, Address: string(link.LocalAddr())})
}

// checkLeaders checks that no term has two leaders.
func (u *upheaval) checkLeaders() {
	of := map[uint64]string{}
	for _, n := range u.nodes {
		if r := n.server.Raft.Load(); r.State() == raft.Leader {
			term := r.CurrentTerm()
			if other, taken := of[term]; taken {
				u.t.Errorf("%s and %s both lead in term %d", other, n.ServerID(), term)
			}
			of[term] = n.ServerID()
		}
	}
}

// checkStates checks, once everyone is a voter again, that all hold the same commands and
// that every acknowledged one is among them.
func (u *upheaval) checkStates() {
	leader := u.nodes[awaitVirtualLeader(u.t, u.nodes)]
	for _, n := range u.nodes {
		ctx, cancel := context.WithTimeout(u.t.Context(), 10*time.Second)
		if err := admitAgain(ctx, leader.Member, n.ServerID(), n.transport); err != nil && core.KindOf(err) != core.Conflict {
			u.t.Errorf("add %s: %v", n.ServerID(), err)
		}
		cancel()
	}
	time.Sleep(30 * time.Second)
	want := u.nodes[awaitVirtualLeader(u.t, u.nodes)].journal.commands()
	for _, n := range u.nodes {
		if diff := cmp.Diff(want, n.journal.commands()); diff != "" {
			u.t.Errorf("%s differs:\n%s", n.ServerID(), diff)
		}
		if d, dead := n.Death(); dead {
			u.t.Errorf("%s died: %+v", n.ServerID(), d)
		}
	}
	slices.Sort(want)
	for _, text := range u.acknowledged {
		if _, found := slices.BinarySearch(want, text); !found {
			u.t.Errorf("acknowledged command %s is lost", text)
		}
	}
	if len(u.acknowledged) < 100 {
		u.t.Errorf("only %d commands were acknowledged in an hour", len(u.acknowledged))
	}
}
