package api

import (
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/plugindata"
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
	for call, right := range rights {
		if right.takes > core.RoleViewer && !right.feedWriters && r.server.authorize(call, cron) == nil {
			t.Errorf("a feed writer can %s", right.does)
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
