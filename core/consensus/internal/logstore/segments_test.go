package logstore

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	raftwal "github.com/hashicorp/raft-wal"
	bolt "go.etcd.io/bbolt"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/consensus/internal/storetest"
)

const firstKept, lastKept = 40, 900

// segmented writes a store of formatSegments, whose log has been truncated and fills several files.
func segmented(t *testing.T, cluster string) (dir string, id identity.Record) {
	dir, id = t.TempDir(), NewIdentity("a")
	id.Format, id.Cluster = formatSegments, cluster
	storetest.Must(t, Create(dir, id, 7), os.Mkdir(filepath.Join(dir, segmentsDir), 0o700))
	s, err := openFile(filepath.Join(dir, datadir.StoreFile), false)
	storetest.Must(t, err)
	mark := func(tx *bolt.Tx) error {
		return s.identityBucket(tx).Put([]byte(highWaterKey), encodeUint64(lastKept-10))
	}
	storetest.Must(t, s.SetUint64([]byte(keyVoteTerm), 6), s.Set([]byte(keyVote), []byte("b")), s.update(mark), s.Close())

	log, err := raftwal.Open(filepath.Join(dir, segmentsDir), raftwal.WithSegmentSize(16<<10), raftwal.WithLogger(hclog.NewNullLogger()))
	storetest.Must(t, err)
	for first := uint64(1); first < lastKept; first += 50 {
		var stored []*raft.Log
		for _, entry := range storetest.Entries(first, first+49) {
			stored = append(stored, &raft.Log{Index: entry.Index, Data: encodeRecord(entry)})
		}
		storetest.Must(t, log.StoreLogs(stored))
	}
	storetest.Must(t, log.DeleteRange(1, firstKept-1), log.Close())
	return dir, id
}

func segmentFiles(t *testing.T, dir string) []string {
	files, err := filepath.Glob(filepath.Join(dir, segmentsDir, "*.wal"))
	storetest.Must(t, err)
	return files
}

// wantWhole scans a store, opens it, and compares all that it has.
func wantWhole(t *testing.T, dir string, id identity.Record) {
	t.Helper()
	var report datadir.Report
	scanned := 0
	_, err := Scan(dir, &report, func(Record) { scanned++ })
	storetest.Must(t, err, report.Err())
	s, err := Open(dir, "a")
	storetest.Must(t, err)

	type contents struct {
		Identity       identity.Record
		Term, VoteTerm uint64
		Vote           string
		First, Last    uint64
		Scanned        int
		Segments       []string
	}
	got := contents{Scanned: scanned, Segments: segmentFiles(t, dir)}
	vote, _ := s.Get([]byte(keyVote))
	got.Vote = string(vote)
	got.Identity, _ = s.Identity()
	got.Term, _ = s.GetUint64([]byte(keyTerm))
	got.VoteTerm, _ = s.GetUint64([]byte(keyVoteTerm))
	got.First, _ = s.FirstIndex()
	got.Last, _ = s.LastIndex()
	id.Format = formatBolt
	want := contents{Identity: id, Term: 7, VoteTerm: 6, Vote: "b", First: firstKept, Last: lastKept, Scanned: lastKept - firstKept + 1}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the store (-want +got):\n%s", diff)
	}
	for _, entry := range storetest.Entries(firstKept, lastKept) {
		var read raft.Log
		storetest.Must(t, s.GetLog(entry.Index, &read))
		if string(read.Data) != string(entry.Data) || read.Term != entry.Term {
			t.Fatalf("entry %d is %+v", entry.Index, read)
		}
	}
	storetest.Must(t, s.StoreLogs(storetest.Entries(lastKept+1, lastKept+2)), s.Close())
}

// Each step is atomic, so a copy between two of them is what a kill leaves.
func TestSegmentsAreConvertedAfterAKillAtEachStep(t *testing.T) {
	dir, id := segmented(t, "c")
	killed := map[string]string{"before": storetest.CopyDir(t, dir)}
	s, contents, err := openVerified(dir, "a")
	storetest.Must(t, err)

	errKilled := errors.New("killed")
	err = s.update(func(tx *bolt.Tx) error {
		_, err := copySegments(filepath.Join(dir, segmentsDir), s.logBucket(tx), true)
		killed["within the transaction"] = storetest.CopyDir(t, dir)
		return errors.Join(err, errKilled)
	})
	if !errors.Is(err, errKilled) {
		t.Fatal(err)
	}
	*contents.Identity, err = s.convertSegments(dir, id)
	storetest.Must(t, err)
	killed["after the transaction"] = storetest.CopyDir(t, dir)
	storetest.Must(t, createWAL(dir, id.Incarnation))
	killed["with a new WAL"] = storetest.CopyDir(t, dir)
	storetest.Must(t, s.attachWAL(dir, contents))
	killed["in the new format"] = storetest.CopyDir(t, dir)
	storetest.Must(t, s.Close(), os.Remove(filepath.Join(dir, segmentsDir, segmentsIndex)), os.Remove(segmentFiles(t, dir)[0]))
	killed["while the segments are deleted"] = dir

	for step, dir := range killed {
		t.Run(step, func(t *testing.T) { wantWhole(t, dir, id) })
	}
}

func TestCorruptSegmentsAreRefusedAndKept(t *testing.T) {
	for name, damage := range map[string]func(dir string, files []string) error{
		"no index":       func(dir string, _ []string) error { return os.Remove(filepath.Join(dir, segmentsDir, segmentsIndex)) },
		"a missing file": func(_ string, files []string) error { return os.Remove(files[1]) },
		"a missing tail": func(_ string, files []string) error {
			return errors.Join(os.Remove(files[len(files)-1]), os.Remove(files[len(files)-2]))
		},
		"a changed entry": func(_ string, files []string) error {
			content, err := os.ReadFile(files[1])
			copy(content[3000:], "changed bytes, over two frames ....................")
			return errors.Join(err, os.WriteFile(files[1], content, 0o600))
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir, _ := segmented(t, "c")
			storetest.Must(t, damage(dir, segmentFiles(t, dir)))
			for range 2 {
				if _, err := Open(dir, "a"); !errors.Is(err, datadir.ErrCorrupt) {
					t.Fatalf("got %v", err)
				}
			}
			if len(segmentFiles(t, dir)) == 0 {
				t.Error("the segments are gone")
			}
		})
	}
}

func TestEntriesOfAnInterruptedBootstrapAreNotConverted(t *testing.T) {
	dir, _ := segmented(t, "")
	s, err := Open(dir, "a")
	storetest.Must(t, err)
	if last, _ := s.LastIndex(); last != 0 {
		t.Errorf("the log ends at %d", last)
	}
	storetest.Must(t, s.Close())
}
