package state

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc64"
	"io"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/snapshots"
	"github.com/rowelhq/rowel/test/testenv"
)

// busy returns a replica with something in every table.
func busy(t testing.TB) *replica {
	r := busyWithJobs(t)
	r.install(strict("1.0.0"), "first")
	r.activate(core.ActivatePlugin{Plugin: strictRef("1.0.0"), Config: `{"depth":1}`, Grants: []string{"proc"}, By: "ann"})
	r.install(strict("1.1.0"), "second")
	r.activate(core.ActivatePlugin{Plugin: strictRef("1.1.0"), By: "bob"})
	r.accepted(core.ResetPlugin{Name: "strict", By: "ann"})
	r.accepted(core.SealSeeds{By: "a"})
	r.accepted(core.BeginUpload{Upload: "third", SHA256: "c0", Packed: 9})
	r.accepted(core.UploadPiece{Upload: "third", Data: []byte("half")})
	return r
}

// restored returns a replica whose state was restored, and with another state on its way.
func restored(t testing.TB) *replica {
	r := busy(t)
	r.restoreState(snapshot(t, r.Store), false)
	r.accepted(core.BeginUpload{Upload: "next", SHA256: "d0", Packed: 9, Snapshot: true})
	return r
}

// busyWithHeldJobs adds what the fourth format brought.
func busyWithHeldJobs(t testing.TB) *replica {
	r := busy(t)
	r.Reach(feature.Codes - 1)
	defer r.skipUpgrade()
	r.submit(job(func(s *core.JobSpec) { s.Hold, s.Requeue = true, true }), job(func(s *core.JobSpec) { s.NoRequeue = true }))
	id := r.run("n1")
	one[core.Controlled](r, core.RequeueJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{whole(id)}}, Hold: core.HeldByOperator, By: "root"})
	return r
}

// busyWithTerms has jobs with generic resources and with terms besides, in a cluster with a
// specification.
func busyWithTerms(t testing.TB) *replica {
	r := busyWithHeldJobs(t)
	r.Reach(feature.SpecLevels - 1)
	defer r.skipUpgrade()
	r.specify(func(s *core.ClusterSpec) {
		s.Licenses = "matlab:2"
		s.QOS = []core.QOS{{Name: "long", Limits: core.Limits{Group: core.Bounds{CPUs: most(10)}}}}
		s.Reservations = []core.Reservation{{Name: "r", Start: start, End: start.Add(24 * time.Hour), Nodes: "n9", Users: []string{"ann"}}}
	})
	r.accepted(core.RegisterNode{Name: "g1", Capacity: core.Resources{CPUs: 8, MemoryMiB: 1000, Gres: "gpu:a100:4,nic:1"}})
	r.mustStart(r.submit(job(func(s *core.JobSpec) { s.Gres, s.Account, s.QOS = "gpu:2", "physics", "long" }))[0], "g1")
	r.submit(job(func(s *core.JobSpec) {
		s.MaxNodes, s.Exclusive = 4, true
		s.Terms = &core.Terms{
			Constraint: "a&b", NodeList: "n1", Exclude: "n[2-4]", Reservation: "r", Licenses: "matlab:1",
			GresPerTask: "gpu:1", GresPerJob: "nic:2", CPUsPerGPU: 2, MemPerGPU: 10, TasksPerNode: 1,
			Begin: start, End: start.Add(time.Hour), MinTime: time.Minute,
			Dependencies: []core.Dependency{{Kind: core.After, On: element(1, 2), Delay: time.Minute}}, AnyOf: true, EndIfInvalid: true,
			Signal: 10, Notice: time.Minute, ToScript: true, MailOn: "END", MailTo: "ann@example.org", Append: true,
		}
	}))
	return r
}

// busyWithAttempts has one that ended while its job goes on, and another whose use is known.
func busyWithAttempts(t testing.TB) *replica {
	r := busyWithChecks(t)
	r.Reach(feature.RetiredPayloads - 1)
	r.addNode("n5", 8, 1000)
	id := r.run("n5")
	r.accepted(core.MarkNodes{Marks: []core.NodeMark{{Name: "g1", Down: true, Reason: "gone"}}})
	one[core.Controlled](r, core.RequeueJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{whole(id)}}, By: "root"})
	r.report(id, core.JobFailed)
	used := core.JobReport{Job: r.run("n5"), Attempt: 1, State: core.JobCompleted, Usage: core.Usage{CPUTime: 1500 * time.Millisecond, MaxRSS: 3 << 20}}
	one[core.Reported](r, core.ReportJobs{Reports: []core.JobReport{used}})
	suspended, _ := r.run("n5"), r.run("n5")
	for _, command := range []core.Command{
		core.SuspendJobs{JobSelection: selected(suspended), By: "root"},
		core.ResumeJobs{JobSelection: selected(suspended), By: "root"},
		core.SuspendJobs{JobSelection: selected(suspended), By: "root"},
	} {
		one[core.Controlled](r, command)
	}
	return r
}

// busyWithJobs is what the first format could hold of it.
func busyWithJobs(t testing.TB) *replica {
	r := newReplica(t)
	r.Reach(feature.RetiredPayloads - 1) // as the versions that wrote the older snapshots
	defer r.skipUpgrade()
	r.accepted(core.AnnounceMember{Member: core.Member{ServerID: "a#1", Name: "a", APIAddress: "a:6817"}})
	r.accepted(core.RegisterNode{Name: "n1", Capacity: core.Resources{CPUs: 8}, Labels: map[string]string{"b": "2", "a": "1", "c": "3"}})
	r.addNode("n2", 8, 1000)
	list := r.submit(job(array(t, "0-7%3")), job())
	start := core.Start{Job: list[0], Nodes: []string{"n1"}}
	r.plan(start, start)
	r.cancel(whole(list[1]))
	r.accepted(core.DrainNode{Name: "n2", Drain: true, Reason: "fan", By: "ann"})
	r.report(r.run("n1"), core.JobFailed)
	return r
}

func TestRestoreGivesTheSameState(t *testing.T) {
	r := busy(t)
	data := snapshot(t, r.Store)
	copied := New()
	if err := copied.Restore(bytes.NewReader(data)); err != nil {
		t.Fatal(err)
	}
	want(t, "bytes", snapshot(t, copied), data)
	want(t, "jobs", slices.Collect(copied.View().Jobs()), slices.Collect(r.View().Jobs()))
	want(t, "counts", copied.View().Counts(), r.View().Counts())
	want(t, "time", copied.View().Time(), r.View().Time())
}

func TestRestoredElementsShareTheirSpec(t *testing.T) {
	copied := New()
	if err := copied.Restore(bytes.NewReader(snapshot(t, busy(t).Store))); err != nil {
		t.Fatal(err)
	}
	specs := map[*core.JobSpec]bool{}
	for j := range copied.View().ArrayJobs(1) {
		specs[j.Spec] = true
	}
	want(t, "specs", len(specs), 1)
}

func TestSnapshotShowsTheMomentItWasTaken(t *testing.T) {
	r := busy(t)
	before := snapshot(t, r.Store)
	taken, err := r.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	r.submit(job())
	var out bytes.Buffer
	if _, err := taken.WriteTo(&out); err != nil {
		t.Fatal(err)
	}
	want(t, "bytes", out.Bytes(), before)
	want(t, "index", taken.Index(), r.index-1)
}

func TestRestoreWakesWhoWaits(t *testing.T) {
	r := busy(t)
	old := New()
	waited := old.View().Changed()
	if err := old.Restore(bytes.NewReader(snapshot(t, r.Store))); err != nil {
		t.Fatal(err)
	}
	<-waited
}

func TestRestoreReplacesNewerState(t *testing.T) {
	r := newReplica(t)
	data := snapshot(t, r.Store)
	r.submit(job())
	if err := r.Restore(bytes.NewReader(data)); err != nil {
		t.Fatal(err)
	}
	want(t, "index", r.View().Index(), 0)
}

// mustRefuse restores into a store with a state, which must stay.
func mustRefuse(t *testing.T, data []byte) error {
	t.Helper()
	s := newReplica(t)
	s.submit(job())
	before := s.View()
	err := s.Restore(bytes.NewReader(data))
	if err == nil {
		t.Fatal("restored")
	}
	if s.View() != before {
		t.Fatal("the old state is gone")
	}
	return err
}

func TestRestoreRefusesEveryShorterStream(t *testing.T) {
	testenv.Slow(t)
	data := snapshot(t, busy(t).Store)
	for n := range data {
		if err := mustRefuse(t, data[:n]); !strings.Contains(err.Error(), "truncated") {
			t.Fatalf("%d of %d bytes: %v", n, len(data), err)
		}
	}
}

func TestRestoreRefusesEveryFlippedBit(t *testing.T) {
	testenv.Slow(t)
	data := snapshot(t, busy(t).Store)
	for i := range data {
		flipped := bytes.Clone(data)
		flipped[i] ^= 1 << (i % 8)
		if err := mustRefuse(t, flipped); !strings.Contains(err.Error(), " at byte ") {
			t.Fatalf("byte %d: %v", i, err)
		}
	}
}

func TestRestoreRefusesBytesBehindTheEnd(t *testing.T) {
	err := mustRefuse(t, append(snapshot(t, busy(t).Store), 0))
	if !strings.Contains(err.Error(), "more bytes follow") {
		t.Error(err)
	}
}

func TestRestoreRefusesHugeLengthWithoutMemory(t *testing.T) {
	data := binary.AppendUvarint(nil, snapshots.MaxRecordBytes+1)
	if err := mustRefuse(t, data); !strings.Contains(err.Error(), "the limit is") {
		t.Error(err)
	}
	data = append(binary.AppendUvarint(nil, snapshots.MaxRecordBytes), "short"...)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	if err := mustRefuse(t, data); !strings.Contains(err.Error(), "truncated") {
		t.Error(err)
	}
	runtime.ReadMemStats(&after)
	if used := after.TotalAlloc - before.TotalAlloc; used > snapshots.MaxRecordBytes/8 {
		t.Errorf("a claim of %d bytes took %d", snapshots.MaxRecordBytes, used)
	}
}

func TestRestoreReturnsReadError(t *testing.T) {
	data := snapshot(t, busy(t).Store)
	broken := errors.New("disk on fire")
	err := New().Restore(io.MultiReader(bytes.NewReader(data[:len(data)/2]), iotest.ErrReader(broken)))
	if !errors.Is(err, broken) {
		t.Error(err)
	}
}

func TestWriteToReturnsWriteError(t *testing.T) {
	taken, err := busy(t).Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	reader, writer := io.Pipe()
	broken := errors.New("disk full")
	reader.CloseWithError(broken)
	if n, err := taken.WriteTo(writer); !errors.Is(err, broken) || n != 0 {
		t.Errorf("got %d, %v", n, err)
	}
}

func FuzzRestore(f *testing.F) {
	f.Add(snapshot(f, busy(f).Store))
	f.Add(snapshot(f, New()))
	f.Fuzz(func(t *testing.T, data []byte) {
		s := New()
		if err := s.Restore(bytes.NewReader(data)); err != nil {
			return
		}
		again := New()
		if err := again.Restore(bytes.NewReader(snapshot(t, s))); err != nil {
			t.Fatalf("what was restored cannot be restored again: %v", err)
		}
	})
}

// FuzzRestoreRecords gets past the checksum, which hides the records from FuzzRestore.
func FuzzRestoreRecords(f *testing.F) {
	data := snapshot(f, busy(f).Store)
	f.Add(data[:len(data)-crc64.Size])
	f.Fuzz(func(t *testing.T, data []byte) {
		sum := crc64.New(crc64.MakeTable(crc64.ECMA))
		sum.Write(data)
		s := New()
		if err := s.Restore(bytes.NewReader(sum.Sum(data))); err != nil {
			return
		}
		for j := range s.View().Jobs() {
			_ = j.DisplayID()
		}
		snapshot(t, s)
	})
}
