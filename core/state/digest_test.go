package state

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// recount sums the records of a view anew.
func recount(v *View) db.Checksum {
	var sum db.Checksum
	h := &db.Hasher{}
	for record := range v.state.Everything() {
		sum.Add(h.Record(record))
	}
	return sum
}

func TestDigestIsThatOfTheRecords(t *testing.T) {
	log, s := randomLog(t, 2000)
	want(t, "sum", s.View().state.Checksum, recount(s.View()))

	half, restored := New(), New()
	replay(t, half, 0, log[:1000])
	if err := restored.Restore(bytes.NewReader(snapshot(t, half))); err != nil {
		t.Fatal(err)
	}
	want(t, "digest of a restored state", restored.View().Digest(), half.View().Digest())
	replay(t, restored, 1000, log[1000:])
	want(t, "digest of a replica that started from a snapshot", restored.View().Digest(), s.View().Digest())
}

// TestDigestTellsOfEveryRecord changes one field in one record of each table, as a fault
// in memory or in the code of one replica would.
func TestDigestTellsOfEveryRecord(t *testing.T) {
	kinds := map[string]bool{}
	for record := range busyWithBills(t).View().state.Everything() {
		kinds[fmt.Sprintf("%T", record)] = true
	}
	for kind := range kinds {
		t.Run(kind, func(t *testing.T) {
			r := busyWithBills(t)
			damage(t, r.View(), kind)
			if cmp.Equal(recount(r.View()), r.View().state.Checksum) {
				t.Error("the damage changes no sum")
			}
		})
	}
}

// damage changes the first record of a kind in place.
func damage(t *testing.T, v *View, kind string) {
	t.Helper()
	var first any
	for record := range v.state.Everything() {
		if fmt.Sprintf("%T", record) == kind {
			first = record
			break
		}
	}
	switch r := first.(type) {
	case *core.Job:
		r.ExitCode++
	case *core.Node:
		r.DrainReason += "!"
	case *core.Member:
		r.APIAddress += "!"
	case *db.Attempt:
		r.ExitCode++
	case *db.Bill:
		r.Cost++
	case *db.StoredSpec:
		r.By += "!"
	case *db.StoredPayload:
		r.Hash[31]++
	case *db.StoredRequest:
		r.Incomplete = !r.Incomplete
	case *core.Plugin:
		r.SHA256 += "!"
	case *core.PluginSlot:
		r.ModifyIndex++
	case *core.PluginEvent:
		r.By += "!"
	case *db.StoredUpload:
		r.Received++
	case *db.StoredPiece:
		r.Data[0]++
	default:
		t.Fatalf("no %s in the busy replica", kind)
	}
}

func TestDamageStaysInTheDigestWhenTheRecordIsWrittenAgain(t *testing.T) {
	healthy, damaged := newReplica(t), newReplica(t)
	for _, r := range []*replica{healthy, damaged} {
		r.addNode("n1", 8, 0)
	}
	damaged.View().Node("n1").Version = "damaged"
	for _, r := range []*replica{healthy, damaged} {
		r.addNode("n1", 8, 0)
	}
	want(t, "records", snapshotRecords(t, damaged.Store), snapshotRecords(t, healthy.Store))
	if damaged.View().Digest() == healthy.View().Digest() {
		t.Error("nothing is left of the damage")
	}
}

func TestDigestCountsWhatIsInNoTable(t *testing.T) {
	r := newReplica(t)
	seen := map[core.Digest]bool{r.View().Digest(): true}
	change := func(what string, f func(h *db.Head)) {
		v := newView(db.State{Head: r.View().state.Head})
		f(&v.state.Head)
		if d := v.Digest(); seen[d] {
			t.Errorf("the digest does not have the %s", what)
		} else {
			seen[d] = true
		}
	}
	change("index", func(h *db.Head) { h.Index++ })
	change("time", func(h *db.Head) { h.At = start })
	change("next job", func(h *db.Head) { h.NextJob++ })
	change("restores", func(h *db.Head) { h.Restores++ })
	change("upgrade", func(h *db.Head) { h.UpgradedFrom++ })
	change("mode", func(h *db.Head) { h.WasNonStrict = true })
	change("rebuild", func(h *db.Head) { h.Rebuild.WaitUntil = start })
	change("backups", func(h *db.Head) { h.Backup.Records++ })
	change("time of a rebuild", func(h *db.Head) { h.Rebuild.At = start })
	change("a previous rebuild", func(h *db.Head) {
		h.Rebuild = core.Rebuild{ClusterID: "lost", At: start, Previous: &core.Rebuild{ClusterID: "first"}}
	})
	change("no previous rebuild", func(h *db.Head) { h.Rebuild = core.Rebuild{ClusterID: "lost", At: start} })
	change("earlier clusters", func(h *db.Head) { h.Rebuild.At, h.Rebuild.Earlier = start, "first" })
	change("lacking files", func(h *db.Head) { h.Backup.Lacks = "/ca.key" })
	change("host that lacks them", func(h *db.Head) { h.Backup.Lacks, h.Backup.LackedOn = "/ca.key", "ctl-1" })
	change("lease", func(h *db.Head) { h.ImportLease.Cancels = true })
	change("seeds", func(h *db.Head) { h.Seeded = true })
}

// TestDigestOfOneStateStaysTheSame keeps replicas of two versions from taking each other
// for diverged.
func TestDigestOfOneStateStaysTheSame(t *testing.T) {
	const format, sum = 1, "da74fe531d21f987eafd7dc358f758ef6612f25a93378db3f3b253b0dd79af16"
	d := busy(t).View().state.HashedFor(feature.FastHash-1, func() {}).Digest()
	if d.Format != format || hex.EncodeToString(d.Sum[:]) != sum {
		t.Errorf("the same state has digest %x of format %d now, not %s: that needs a new digestFormat", d.Sum, d.Format, sum)
	}
}

// Replicas agree after the upgrade whether they followed the log or restored a snapshot of either level.
func TestDigestFollowsTheLevelOfPayloadHashes(t *testing.T) {
	r := atLevel(feature.FastHash-1, newReplica(t))
	r.addNode("n1", 8, 0)
	ids := r.submit(job(), job())
	r.mustStart(ids[0], "n1")
	r.report(ids[0], core.JobCompleted)
	restore := func() *replica {
		other := &replica{Store: New(), t: t, index: r.index, now: r.now}
		want(t, "error", other.Restore(bytes.NewReader(snapshot(t, r.Store))), nil)
		want(t, "digest of the restored state", other.View().Digest(), r.View().Digest())
		return other
	}
	old, before := restore(), r.View().Content()
	atLevel(feature.FastHash, r).apply()
	old.apply()
	want(t, "the hashes have changed", r.View().Content() != before, true)
	for _, replica := range []*replica{old, restore(), r} {
		replica.apply(core.Forget{EndedBefore: replica.now, HistoryIndex: replica.index})
	}
	want(t, "retired payloads", r.View().state.RetiredBytes, 0)
	want(t, "digest after the upgrade", old.View().Digest(), r.View().Digest())
	restore()
}
