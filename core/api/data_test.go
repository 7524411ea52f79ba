package api

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/plugindata"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
	"github.com/rowelhq/rowel/sdk/abi"
)

func TestFeedWritersReachOnlyTheirFeeds(t *testing.T) {
	r := alone(t, false)
	feeds := []string{"carbon", "licenses-*"}
	r.must(core.ReplaceSpec{Spec: core.ClusterSpec{Rights: core.Rights{
		Viewers: []string{"cron"}, FeedWriters: []core.FeedWriter{{User: "ann", Feeds: feeds}, {User: "cron", Feeds: feeds}},
	}}})
	cron := identity{User: "cron", Role: core.RoleViewer}
	for _, tc := range []struct {
		id      identity
		feed    string
		allowed bool
	}{
		{cron, "carbon", true},
		{cron, "licenses-matlab", true},
		{cron, "carbon2", false},
		{identity{User: "ann", Role: core.RoleUser}, "carbon", true},
		{identity{User: "ann", Role: core.RoleViewer, ByToken: true}, "carbon", false},
		{identity{User: "bob", Role: core.RoleOperator}, "carbon", false},
	} {
		allowed := r.server.authorize(wireconnect.DataServicePutFeedProcedure, tc.id) == nil && r.server.authorizeFeed(tc.id, tc.feed) == nil
		if allowed != tc.allowed {
			t.Errorf("%+v writes %s: %v", tc.id, tc.feed, allowed)
		}
	}
	for call, right := range callRules {
		if right.role > core.RoleViewer && !right.feedWriters && r.server.authorize(call, cron) == nil {
			t.Errorf("a feed writer can %s", right.action)
		}
	}
}

func TestOversizedFeedReplacesNothing(t *testing.T) {
	r := alone(t, false)
	client, content := r.local(), make([]byte, core.MaxPieceBytes+1)
	for range 2 {
		if _, err := client.PutFeed(t.Context(), "racks", content); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := client.PutFeed(t.Context(), "racks", make([]byte, abi.MaxFeedSize+1)); core.KindOf(err) != core.Exhausted {
		t.Errorf("an oversized feed: %v", err)
	}
	feed, err := client.Feed(t.Context(), "racks", false)
	if err != nil || !slices.Equal(feed.Content, content) {
		t.Fatalf("the feed has changed: %v", err)
	}
	if got, want := plugindata.Feed(feed).FeedInfo, abi.NewFeed("racks", content, feed.UpdatedAt.UnixMilli()).FeedInfo; got != want {
		t.Errorf("plugins see %+v, and %+v in a replay", got, want)
	}
	if events := r.store.View().AuditEvents(9, func(e *core.AuditEvent) bool { return e.Target == "feed racks" }); len(events) != 2 {
		t.Errorf("%d audit events for two puts", len(events))
	}
}

// FuzzCoreAndSDKAgreeOnLimits covers the rules that the replicated core repeats, because it cannot import the SDK.
func FuzzCoreAndSDKAgreeOnLimits(f *testing.F) {
	if core.MaxFeedBytes != abi.MaxFeedSize || core.MaxStateBytes != abi.MaxStateSize || core.MaxStateKeyBytes != abi.MaxKeySize {
		f.Error("the limits differ")
	}
	for _, name := range []string{"", "a.b_c-1", "-a", "A", "a\n", "a*"} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		entry := core.StateEntry{Key: name, Value: []byte(name)}
		if abi.ValidFeedName(name) != (core.ValidateFeedName(name) == nil) || int(entry.Size()) != abi.Entry(entry).Size() {
			t.Errorf("they differ on %q", name)
		}
	})
}

func feedOf(name string, content []byte) []*wire.PutFeedRequest {
	return []*wire.PutFeedRequest{{Header: &wire.PutFeedHeader{Name: name, Sha256: digest(content)}}, {Data: content}}
}

func TestFeedIsCheckedBeforeAnythingIsProposed(t *testing.T) {
	fill := func(tokens chan struct{}) {
		for range cap(tokens) {
			tokens <- struct{}{}
		}
	}
	good := feedOf("load", []byte("x"))
	for name, c := range map[string]struct {
		parts []*wire.PutFeedRequest
		setUp func(*fixture, dataService)
		want  core.Code
	}{
		"a wrong checksum":      {good[:1], func(*fixture, dataService) {}, "feed_checksum_mismatch"},
		"too many uploads":      {good, func(_ *fixture, s dataService) { fill(s.receiving) }, "wait_interrupted"},
		"another one is stored": {good, func(_ *fixture, s dataService) { fill(s.storing) }, "wait_interrupted"},
		"a failed barrier":      {good, func(f *fixture, _ dataService) { f.barrier = errInjected }, injected},
		"a full disk":           {good, func(f *fixture, _ dataService) { f.full = errInjected }, "feed_not_stored"},
		"no leader":             {good, func(f *fixture, _ dataService) { f.loseLeader() }, "no_leader"},
		"an undefined switch":   {feedOf("topology", []byte("SwitchName=top Switches=lost\n")), func(*fixture, dataService) {}, "topology_feed_invalid"},
		"too many feeds": {good, func(f *fixture, _ dataService) {
			for i := range core.MaxFeeds {
				f.must(core.PutFeed{Name: fmt.Sprint("f", i), SHA256: digest(nil)})
			}
		}, "feeds_too_many"},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t)
			s := newDataService(f.server)
			c.setUp(f, s)
			ctx, cancel := context.WithTimeout(asAdmin.context(), time.Second)
			defer cancel()
			coded(t, name, errOf(upload(ctx, pipe{}, s.PutFeed, c.parts...)), c.want)
			same(t, name+" proposes", len(f.proposed), 0)
		})
	}
	s := newDataService(newFixture(t).server)
	ofKind(t, "an invalid name", s.server.authorizeFeed(asAdmin, "a b"), core.Invalid)
	coded(t, "a broken upload", errOf(upload(asAdmin.context(), pipe{broken: errInjected}, s.PutFeed, good...)), injected)
	coded(t, "an upload without the right", errOf(upload(asAlice.context(), pipe{}, s.PutFeed, good...)), "feed_denied")
	coded(t, "a removal without it", errOf(ask(asAlice, s.RemoveFeed, &wire.RemoveFeedRequest{Name: "load"})), "feed_denied")
}

func TestFeedGoesThroughTheLogInPiecesOnlyIfLargeAndNew(t *testing.T) {
	f := newFixture(t)
	put := func(size int) (commands int, _ error) {
		f.proposed = nil
		_, err := upload(asAdmin.context(), pipe{}, newDataService(f.server).PutFeed, feedOf("load", make([]byte, size))...)
		return len(f.proposed), err
	}
	same(t, "commands for one piece", valueOf(put(core.MaxPieceBytes)), 1)
	same(t, "for a byte more", valueOf(put(core.MaxPieceBytes+1)), 4)
	same(t, "for the same content", valueOf(put(core.MaxPieceBytes+1)), 1)
	for _, f.refuse = range []func(core.Command) error{refusing[core.BeginUpload], refusing[core.UploadPiece], refusing[core.PutFeed]} {
		coded(t, "a command that fails", errOf(put(core.MaxPieceBytes+2)), injected)
	}
}

func TestAgentsAndStaleReadersGetFeedsWithoutALeader(t *testing.T) {
	f := newFixture(t)
	s := newDataService(f.server)
	f.must(core.PutFeed{Name: "load", SHA256: digest([]byte("x")), Content: []byte("x")})
	get := func(caller identity, p pipe, name string, stale bool) error {
		return errOf(download(caller.context(), p, s.GetFeed, &wire.GetFeedRequest{Name: name, Stale: stale}))
	}
	coded(t, "a user", get(asAlice, pipe{}, "load", false), "feed_denied")
	ofKind(t, "an unknown feed", get(asAdmin, pipe{}, "none", false), core.NotFound)
	coded(t, "a lost description", get(asAdmin, pipe{failAt: 1}, "load", false), injected)
	coded(t, "lost content", get(asAdmin, pipe{failAt: 2}, "load", false), injected)
	f.loseLeader()
	for _, c := range []struct {
		caller identity
		stale  bool
		want   core.Code
	}{{asAdmin, false, "no_leader"}, {asAdmin, true, ""}, {identity{agent: "n1"}, false, ""}} {
		coded(t, fmt.Sprint("get ", c), get(c.caller, pipe{}, "load", c.stale), c.want)
		coded(t, fmt.Sprint("list ", c), errOf(ask(c.caller, s.ListFeeds, &wire.ListFeedsRequest{Stale: c.stale})), c.want)
	}
}

func TestStateOfAnUnknownPluginIsNotFound(t *testing.T) {
	f := newFixture(t)
	f.install(core.PluginPolicy, "a")
	f.install(core.PluginPolicy, "b")
	for name, want := range map[string]core.Code{"a": "", "b": "", "c": "plugin_state_not_found"} {
		coded(t, name, errOf(ask(asAdmin, newDataService(f.server).ClearState, &wire.ClearStateRequest{Plugin: name})), want)
	}
}

func TestTopologyFeedIsStoredWhenItAlsoChangesTheSpecification(t *testing.T) {
	r := alone(t, false)
	r.must(core.ReplaceSpec{By: "root", Spec: core.ClusterSpec{Topologies: []core.Topology{
		{Name: "default", Switches: []core.Switch{{Name: "old", Nodes: "n1"}}},
	}}})
	const conf = "SwitchName=new Nodes=n1\n"
	same(t, "size", valueOf(r.local().PutFeed(t.Context(), "topology", []byte(conf))).Size, uint64(len(conf)))
	spec, _ := r.server.config.View().Spec()
	same(t, "switch", spec.Topologies[0].Switches[0].Name, "new")
}
