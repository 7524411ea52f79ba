package state

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/plugins"
)

func putFeed(name, content string) core.PutFeed {
	return core.PutFeed{Name: name, SHA256: db.HexSHA256([]byte(content)), Content: []byte(content), By: "cron"}
}

// writes returns changes to the state of the plugin "strict", from alternating keys and values.
func (r *replica) writes(pairs ...string) []core.StateChange {
	change := core.StateChange{Plugin: "strict", Base: r.View().PluginState("strict").Version}
	for pair := range slices.Chunk(pairs, 2) {
		change.Entries = append(change.Entries, core.StateEntry{Key: pair[0], Value: []byte(pair[1])})
	}
	return []core.StateChange{change}
}

func (r *replica) writeState(pairs ...string) {
	one[core.Planned](r, core.ApplyPlan{Plan: core.Plan{State: r.writes(pairs...)}})
}

// pluginData lists the state of "strict" and the feeds.
func (r *replica) pluginData() (text string) {
	for entry := range r.View().StateEntries("strict") {
		text += fmt.Sprintf("%s=%s ", entry.Key, entry.Value)
	}
	for feed := range r.View().Feeds() {
		text += fmt.Sprintf("%s:%s ", feed.Name, feed.Content)
	}
	return strings.TrimSpace(text)
}

func (r *random) dataCommand(v *View) core.Command {
	name, value := pick(r, []string{"strict", "strict2"}), pick(r, []string{"", "a", "bb"})
	entries := []core.StateEntry{{Key: pick(r, []string{"k", "kk"}), Value: []byte(value)}}
	write := core.ApplyPlan{Plan: core.Plan{State: []core.StateChange{{Plugin: name, Base: v.PluginState(name).Version, Entries: entries}}}}
	return pick(r, []core.Command{write, write, write, core.ClearPluginState{Plugin: name}, putFeed(name, value), core.RemoveFeed{Name: name}})
}

func busyWithPluginData(t testing.TB) *replica {
	r := busyWithPromises(t)
	r.Reach(5) // the last that wrote these formats
	r.cancel(whole(r.submit(job(func(s *core.JobSpec) {
		s.Origin, s.Terms = &core.Origin{Command: "/home/ann/job.sh", Host: "login1"}, &core.Terms{ExclusiveUser: true}
	}))[0]))
	similar := submission("similar", job(), job(), job())
	for i := range similar.Jobs {
		similar.Jobs[i].Payload = varied(variables(0, 200)[:8], i/2, 3)
	}
	one[core.Submitted](r, similar)
	r.writeState("a", "1", "ab", "2", "b", "3", "\xff\x00", "4")
	r.writeState("a", "", "b", "5")
	one[core.Feed](r, putFeed("racks", "old"))
	one[core.Feed](r, putFeed("racks", "r1"))
	one[core.Feed](r, putFeed("racks-empty", ""))
	r.accepted(core.BeginUpload{Upload: "feed", Packed: 4, Feed: true})
	return r
}

func TestPluginDataSurvivesSnapshotAndRestore(t *testing.T) {
	const data = "ab=2 b=5 \xff\x00=4 racks:r1 racks-empty:"
	r := busyWithPluginData(t)
	want(t, "data", r.pluginData(), data)
	saved, other := snapshot(t, r.Store), New()
	if err := other.Restore(bytes.NewReader(saved)); err != nil {
		t.Fatal(err)
	}
	want(t, "digest", other.View().Digest(), r.View().Digest())

	stale := r.writes("c", "6")
	for _, command := range []core.Command{core.ClearPluginState{Plugin: "strict"}, core.RemoveFeed{Name: "racks"}} {
		before := r.View().state.Checksum
		if r.accepted(command); r.View().state.Checksum == before {
			t.Errorf("%T does not change the digest", command)
		}
	}
	want(t, "data", r.pluginData(), "racks-empty:")
	r.restoreState(saved, false)
	want(t, "restored data", r.pluginData(), data)
	r.refused(core.Unavailable, core.ApplyPlan{Plan: core.Plan{State: stale}})
}

func TestStateCommitsWithItsCommandOrNotAtAll(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 4, 4096)
	stale := r.writes("a", "stale")
	submit := submission("key", job())
	submit.State = r.writes("a", "1")
	id := one[core.Submitted](r, submit).Jobs[0]
	submit.State = r.writes("a", "2")
	want(t, "duplicate", one[core.Submitted](r, submit).Duplicate, true)
	r.refused(core.Invalid, core.SubmitJobs{RequestKey: "empty", State: submit.State})

	starts := []core.Start{{Job: id, Nodes: []string{"n1"}}}
	for kind, changes := range map[core.Kind][]core.StateChange{
		core.Unavailable: stale,
		core.Invalid:     r.writes("b", "1", "b", "2"),
		core.Exhausted:   r.writes("a", "", "b", strings.Repeat("x", core.MaxStateBytes)),
	} {
		r.refused(kind, core.ApplyPlan{Plan: core.Plan{Starts: starts, State: changes}})
	}
	wantState(r, id, core.JobPending)
	want(t, "data", r.pluginData(), "a=1")
	one[core.Planned](r, core.ApplyPlan{Plan: core.Plan{Starts: starts, State: r.writes("a", "")}})
	wantState(r, id, core.JobRunning)
	want(t, "state", r.View().PluginState("strict"), core.StateInfo{Plugin: "strict"})
}

func TestStateIsRemovedWithTheLastVersion(t *testing.T) {
	r := newReplica(t)
	r.install(strict("1.0.0"), "one")
	r.install(strict("2.0.0"), "two")
	r.writeState("a", "1")
	r.accepted(core.RemovePlugin{Plugin: strictRef("1.0.0")})
	want(t, "data", r.pluginData(), "a=1")
	r.accepted(core.RemovePlugin{Plugin: strictRef("2.0.0")})
	want(t, "data", r.pluginData(), "")
}

func TestFeedIsReplacedOnlyByAWholeUpload(t *testing.T) {
	r := newReplica(t)
	first := one[core.Feed](r, putFeed("racks", "old"))
	put := core.PutFeed{Name: "racks", SHA256: db.HexSHA256([]byte("r1r2")), Upload: "u"}
	r.accepted(core.BeginUpload{Upload: "u", Packed: 4, Feed: true})
	r.accepted(core.UploadPiece{Upload: "u", Data: []byte("r1")})
	r.refused(core.Unavailable, put)
	if again := one[core.Feed](r, core.PutFeed{Name: "racks", SHA256: first.SHA256}); !again.UpdatedAt.After(first.UpdatedAt) {
		t.Error("the same content did not renew the update time")
	}
	want(t, "data", r.pluginData(), "racks:old")
	r.accepted(core.UploadPiece{Upload: "u", Offset: 2, Data: []byte("r2")})
	one[core.Feed](r, put)
	want(t, "data", r.pluginData(), "racks:r1r2")
	want(t, "pieces left", len(db.Pieces.List(r.View().state.Read(), nil)), 0)
	r.refused(core.Invalid, putFeed("../racks", "x"))
	r.refused(core.NotFound, core.RemoveFeed{Name: "rack"})
}

func TestFeedLimits(t *testing.T) {
	for _, size := range []uint64{1, core.MaxFeedBytes} {
		txn := db.NewDB().Txn(true)
		for i := range min(core.MaxFeeds, core.MaxTotalFeedBytes/size) {
			db.Feeds.Put(txn, &core.Feed{Name: fmt.Sprint(i), Size: size})
		}
		want(t, "replacement", plugins.CheckFeed(txn, "0", size), nil)
		want(t, "one more", core.KindOf(plugins.CheckFeed(txn, "more", 1)), core.Exhausted)
		want(t, "too large", core.KindOf(plugins.CheckFeed(txn, "0", core.MaxFeedBytes+1)), core.Exhausted)
	}
}
