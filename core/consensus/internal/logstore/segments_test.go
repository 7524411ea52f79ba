package logstore

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/storetest"
)

func newSegments(t *testing.T, dir string) *segmentStore {
	t.Helper()
	s, err := openSegmentStore(dir, "a", hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// The process crashes after writing the first entries and before writing the cluster ID.
func TestInterruptedBootstrapIsRolledBack(t *testing.T) {
	dir := t.TempDir()
	s := newSegments(t, dir)
	storetest.Must(t, s.StoreLogs(storetest.FirstEntry()), s.Close())
	s = newSegments(t, dir)
	if empty, err := s.IsEmpty(); !empty || err != nil {
		t.Errorf("empty: %v, %v", empty, err)
	}
	id, err := s.Identity()
	id.Cluster = "c"
	storetest.Must(t, err, s.Bootstrap(id, storetest.FirstEntry()))
	if err := s.Bootstrap(id, storetest.FirstEntry()); !errors.Is(err, raft.ErrCantBootstrap) {
		t.Errorf("second bootstrap: %v", err)
	}
	storetest.Must(t, s.Close())
}

// The process crashes after sealing a segment and before adding the next one to the index.
func TestFullSegmentIsFollowedByANewOneAfterACrash(t *testing.T) {
	defer func(size int) { segmentBytes = size }(segmentBytes)
	segmentBytes = 16 << 10
	dir := t.TempDir()
	index := filepath.Join(segmentsDir, segmentsIndex)
	countFiles := func() int {
		found, err := filepath.Glob(filepath.Join(dir, segmentsDir, "*.wal"))
		storetest.Must(t, err)
		return len(found)
	}
	s := newSegments(t, dir)
	id, err := s.Identity()
	id.Cluster = "c"
	storetest.Must(t, err, s.Bootstrap(id, storetest.FirstEntry()), s.StoreLogs(storetest.Entries(2, 20)), s.Close())
	s = newSegments(t, dir)
	last, before := uint64(20), []byte(nil)
	for countFiles() == 1 {
		var err error
		before, err = os.ReadFile(filepath.Join(dir, index))
		storetest.Must(t, err, s.StoreLogs(storetest.Entries(last+1, last+10)))
		last += 10
		storetest.Must(t, s.log.DeleteRange(last+1, last+1)) // waits for a pending rotation
	}
	crashed := storetest.CopyDir(t, dir)
	newest, err := filepath.Glob(filepath.Join(crashed, segmentsDir, "*.wal"))
	storetest.Must(t, err, os.Remove(newest[len(newest)-1]), os.WriteFile(filepath.Join(crashed, index), before, 0o600), s.Close())
	s = newSegments(t, crashed)
	if end, err := s.LastIndex(); end != last || err != nil {
		t.Errorf("the log ends at %d, want %d: %v", end, last, err)
	}
	storetest.Must(t, s.StoreLogs(storetest.Entries(last+1, last+10)), s.Close())
}
