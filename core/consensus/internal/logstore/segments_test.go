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

func newSegments(t *testing.T, dir string) *segments {
	t.Helper()
	l, err := openSegments(dir, "a", hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// TestEntriesOfAClusterThatWasNotFoundedAreCleared has a crash come between the first entries and the
// identity that makes them count.
func TestEntriesOfAClusterThatWasNotFoundedAreCleared(t *testing.T) {
	dir := t.TempDir()
	l := newSegments(t, dir)
	storetest.Must(t, l.StoreLogs(storetest.FirstEntry()), l.Close())
	l = newSegments(t, dir)
	if empty, err := l.IsEmpty(); !empty || err != nil {
		t.Errorf("empty: %v, %v", empty, err)
	}
	id, err := l.Identity()
	id.Cluster = "c"
	storetest.Must(t, err, l.Bootstrap(id, storetest.FirstEntry()))
	if err := l.Bootstrap(id, storetest.FirstEntry()); !errors.Is(err, raft.ErrCantBootstrap) {
		t.Errorf("second bootstrap: %v", err)
	}
	storetest.Must(t, l.Close())
}

// TestFullSegmentIsFollowedByANewOneAfterACrash has the process end after the last write to a file, and before
// the index of the files has the next one.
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
	l := newSegments(t, dir)
	id, err := l.Identity()
	id.Cluster = "c"
	storetest.Must(t, err, l.Bootstrap(id, storetest.FirstEntry()), l.StoreLogs(storetest.Entries(2, 20)), l.Close())
	l = newSegments(t, dir)
	last, before := uint64(20), []byte(nil)
	for countFiles() == 1 {
		var err error
		before, err = os.ReadFile(filepath.Join(dir, index))
		storetest.Must(t, err, l.StoreLogs(storetest.Entries(last+1, last+10)))
		last += 10
		storetest.Must(t, l.log.DeleteRange(last+1, last+1)) // waits for a new file, if it is time for one
	}
	crashed := storetest.CopyDir(t, dir)
	newest, err := filepath.Glob(filepath.Join(crashed, segmentsDir, "*.wal"))
	storetest.Must(t, err, os.Remove(newest[len(newest)-1]), os.WriteFile(filepath.Join(crashed, index), before, 0o600), l.Close())
	l = newSegments(t, crashed)
	if end, err := l.LastIndex(); end != last || err != nil {
		t.Errorf("the log ends at %d, want %d: %v", end, last, err)
	}
	storetest.Must(t, l.StoreLogs(storetest.Entries(last+1, last+10)), l.Close())
}
