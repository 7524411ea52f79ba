package api

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// fakeMembers is a cluster of servers that does as it is told.
type fakeMembers struct {
	mu      sync.Mutex
	names   []string      // guarded by mu
	handed  func()        // called when leadership is handed over
	settles chan struct{} // a hand-over is over when it closes, if it is set
	dies    func()        // called when a server is removed; the answer is lost
}

func (f *fakeMembers) Members() []*wire.MemberStatus {
	f.mu.Lock()
	defer f.mu.Unlock()
	var list []*wire.MemberStatus
	for _, name := range f.names {
		list = append(list, &wire.MemberStatus{Name: name})
	}
	return list
}

func (f *fakeMembers) Add(_ context.Context, address string) (*wire.MemberStatus, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.names = append(f.names, address)
	return &wire.MemberStatus{Name: address, Role: "non-voter"}, nil
}

func (f *fakeMembers) Promote(context.Context, string) error { return nil }

func (f *fakeMembers) Demote(_ context.Context, server string) error {
	return core.Errorf(core.Conflict, "without %s the cluster would lose its quorum", server)
}

func (f *fakeMembers) Remove(_ context.Context, server string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	i := slices.Index(f.names, server)
	if i < 0 {
		return core.Errorf(core.NotFound, "no server %q in the cluster", server)
	}
	f.names = slices.Delete(f.names, i, i+1)
	if f.dies != nil {
		f.dies()
	}
	return nil
}

func (f *fakeMembers) Transfer(ctx context.Context, server string) (string, error) {
	if f.handed != nil {
		f.handed()
	}
	if f.settles != nil {
		select {
		case <-f.settles:
		case <-ctx.Done():
			return "", core.Errorf(core.Unknown, "%w", ctx.Err())
		}
	}
	return server, nil
}

func TestOnlyOperatorsChangeTheMembership(t *testing.T) {
	r := alone(t, false)
	r.members.names = []string{"ctl-1"}
	client := r.client(r.address) // TCP, where nobody is vouched for
	if members, at, err := client.Members(t.Context(), false); err != nil || len(members) != 1 || time.Since(at) > time.Minute {
		t.Errorf("anybody may look: %v, %v", members, err)
	}
	_, added := client.AddMember(t.Context(), "10.0.0.4:6821")
	_, transferred := client.TransferLeadership(t.Context(), "")
	for what, err := range map[string]error{
		"add": added, "transfer": transferred, "promote": client.PromoteMember(t.Context(), "ctl-1"),
		"demote": client.DemoteMember(t.Context(), "ctl-1"), "remove": client.RemoveMember(t.Context(), "ctl-1"),
	} {
		if core.KindOf(err) != core.Denied {
			t.Errorf("%s over TCP gives %v, want Denied", what, err)
		}
	}
}

func TestRefusalsOfTheMembershipKeepKindAndSentence(t *testing.T) {
	r := alone(t, true)
	client := r.local()
	if err := client.DemoteMember(t.Context(), "ctl-1"); core.KindOf(err) != core.Conflict || err.Error() != "without ctl-1 the cluster would lose its quorum" {
		t.Errorf("refused with %v", err)
	}
	if err := client.RemoveMember(t.Context(), "nobody"); core.KindOf(err) != core.NotFound {
		t.Errorf("removing who is not there gives %v", err)
	}
	for _, address := range []string{"ctl-4", ":6821", "ctl-4:"} {
		if _, err := client.AddMember(t.Context(), address); core.KindOf(err) != core.Invalid {
			t.Errorf("adding %q gives %v", address, err)
		}
	}
}

// TestTransferThroughAFollowerOutlivesTheChangeOfLeader: elsewhere a new leader means
// that the old one's answer is not waited for any more.
func TestTransferThroughAFollowerOutlivesTheChangeOfLeader(t *testing.T) {
	leader := alone(t, true)
	follower := newReplica(t, "ctl-2", state.New(), &sync.Mutex{}, true)
	moves := follower.follows("ctl-1", leader.address)
	leader.members.settles = make(chan struct{})
	leader.members.handed = func() {
		moves(Leader{Name: "ctl-3", Changed: never})
		time.AfterFunc(50*time.Millisecond, func() { close(leader.members.settles) })
	}
	got, err := follower.client(follower.address).TransferLeadership(t.Context(), "ctl-3")
	if err != nil || got != "ctl-3" {
		t.Errorf("%q leads, %v", got, err)
	}
}

// TestRemovalEndsWellThoughTheAnswerIsLost: who is removed stops, perhaps before it has
// said so, to the client or to the controller between. The next one knows no such member,
// and that is what was asked for.
func TestRemovalEndsWellThoughTheAnswerIsLost(t *testing.T) {
	for _, asked := range []string{"the one that goes", "one between"} {
		t.Run(asked, func(t *testing.T) { removeWhoStops(t, asked == "one between") })
	}
}

func removeWhoStops(t *testing.T, through bool) {
	goes := alone(t, true)
	stays := newReplica(t, "ctl-2", state.New(), &sync.Mutex{}, true)
	goes.members.names = []string{"ctl-1"}
	goes.members.dies = func() { goes.stop() }
	client := stays.client(goes.address, stays.address)
	if through {
		between := newReplica(t, "ctl-3", state.New(), &sync.Mutex{}, true)
		between.follows("ctl-1", goes.address)
		client = stays.client(between.address, stays.address)
	}
	if err := client.RemoveMember(t.Context(), "ctl-1"); err != nil {
		t.Errorf("removing gives %v", err)
	}
	if err := client.RemoveMember(t.Context(), "ctl-1"); core.KindOf(err) != core.NotFound {
		t.Errorf("removing once more gives %v", err)
	}
}

// failingMembers is a cluster whose changes fail, although they may take effect.
type failingMembers struct {
	list    []*wire.MemberStatus
	changes int
	during  func()
}

func (m *failingMembers) Members() []*wire.MemberStatus { return m.list }

func (m *failingMembers) Promote(context.Context, string) error {
	m.changes++
	if m.during != nil {
		m.during()
	}
	return errInjected
}

func (m *failingMembers) Demote(ctx context.Context, name string) error { return m.Promote(ctx, name) }

func (m *failingMembers) Remove(ctx context.Context, name string) error { return m.Promote(ctx, name) }

func (m *failingMembers) Add(ctx context.Context, address string) (*wire.MemberStatus, error) {
	return nil, m.Promote(ctx, address)
}

func (m *failingMembers) Transfer(ctx context.Context, name string) (string, error) {
	return "", m.Promote(ctx, name)
}

func TestMemberIsNamedByNameIDOrAddress(t *testing.T) {
	f := newFixture(t)
	f.config.Members = &failingMembers{list: []*wire.MemberStatus{{}, {Name: "a", ServerId: "a#1", RaftAddress: "a:1"}}}
	for name, found := range map[string]bool{"a": true, "a#1": true, "a:1": true, "b": false, "": false} {
		same(t, name, f.server.member(name) != nil, found)
	}
	f.loseLeader()
	for stale, want := range map[bool]core.Code{true: "", false: "no_leader"} {
		coded(t, "the list", errOf(ask(asAlice, memberService{f.server}.List, &wire.ListMembersRequest{Stale: stale})), want)
	}
}

func TestRetryOfAChangeOfMembersSucceedsOnlyIfTheFirstAttemptCausedIt(t *testing.T) {
	for name, c := range map[string]struct {
		appears           int // in which attempt the member does; 0: before the first
		changes, receipts int
		want              core.Code
	}{
		"it was a member already":   {0, 2, 0, injected},
		"the first attempt added":   {1, 1, 2, ""},
		"it appears during a retry": {2, 2, 2, ""},
		"it never does":             {-1, 2, 1, injected},
	} {
		f, members := newFixture(t), &failingMembers{}
		f.config.Members, members.during = members, func() {
			if members.changes == c.appears {
				members.list = []*wire.MemberStatus{{RaftAddress: "a:1"}}
			}
		}
		members.during()
		add := func() error {
			return errOf(ask(asAdmin.keyed(wireconnect.MemberServiceAddProcedure), memberService{f.server}.Add,
				&wire.AddMemberRequest{RaftAddress: "a:1"}))
		}
		coded(t, name+" at first", add(), injected)
		coded(t, name, add(), c.want)
		sameList(t, name+": changes and receipts", []int{members.changes, len(f.proposed)}, c.changes, c.receipts)
	}
}

func TestRetryOfARemovalOrTransferRecognizesItsEffect(t *testing.T) {
	for _, c := range []struct {
		to, leader string
		want       core.Code
	}{{"", "ctl-1", injected}, {"", "ctl-2", ""}, {"ctl-2", "ctl-2", ""}, {"ctl-2", "ctl-3", injected}} {
		f := newFixture(t)
		f.config.Members = &failingMembers{list: []*wire.MemberStatus{{Name: "ctl-2"}}}
		transfer := func() error {
			caller := asAdmin.keyed(wireconnect.MemberServiceTransferProcedure)
			_, err := ask(caller, memberService{f.server}.Transfer, &wire.TransferLeadershipRequest{Server: c.to})
			same(t, "the audit log has a target", caller.request.target != "", c.to != "")
			return err
		}
		coded(t, "the first attempt", transfer(), injected)
		f.config.Name = c.leader
		coded(t, fmt.Sprint(c), transfer(), c.want)
	}
	f, members := newFixture(t), &failingMembers{list: []*wire.MemberStatus{{Name: "a"}}}
	f.config.Members, members.during = members, func() { members.list = nil }
	for _, want := range []core.Code{injected, ""} {
		caller := asAdmin.keyed(wireconnect.MemberServiceRemoveProcedure)
		coded(t, "a removal", errOf(ask(caller, memberService{f.server}.Remove, &wire.RemoveMemberRequest{Server: "a"})), want)
	}
	coded(t, "a change without a key", errOf(ask(asAdmin, memberService{f.server}.Promote, &wire.PromoteMemberRequest{Server: "a"})),
		injected)
}
