package state

import (
	"bytes"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/test/releasedlog"
	"github.com/rowelhq/rowel/test/testenv"
)

// TestReleasedLogsReplayAsRecorded replays the logs of test/releasedlog/record.sh from their start, and a part after
// each of their snapshots. A failure means that an upgraded controller would diverge from that release: put the change
// behind a feature level. Never record a release again to make this pass.
func TestReleasedLogsReplayAsRecorded(t *testing.T) {
	const afterSnapshot = 40
	eachReleasedLog(t, func(t *testing.T, log *releasedlog.Log) {
		s := New()
		replayReleased(t, log, s, len(log.Entries))
		final := restoreReleased(t, log, log.Snapshots[len(log.Snapshots)-1])
		want(t, "records at the end", snapshotRecords(t, s), snapshotRecords(t, final))
		for _, saved := range log.Snapshots {
			replayReleased(t, log, restoreReleased(t, log, saved), afterSnapshot)
		}
	})
}

func TestReleasedLogsReplayFromEachSnapshotToTheEnd(t *testing.T) {
	testenv.Slow(t)
	eachReleasedLog(t, func(t *testing.T, log *releasedlog.Log) {
		for _, saved := range log.Snapshots {
			replayReleased(t, log, restoreReleased(t, log, saved), len(log.Entries))
		}
	})
}

func eachReleasedLog(t *testing.T, test func(*testing.T, *releasedlog.Log)) {
	for _, release := range testenv.Releases() {
		for _, kind := range []string{"new", "upgraded", "arrays"} {
			name := release.Name + "-" + kind
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				log, err := releasedlog.Read(filepath.Join("testdata", "logs", name+".gob.gz"))
				if err != nil {
					t.Fatalf("%v; record it: test/releasedlog/record.sh %s %s", err, release.Name, release.Commit)
				}
				want(t, "feature level", int(log.Entries[len(log.Entries)-1].Level), release.Level)
				test(t, log)
			})
		}
	}
}

func restoreReleased(t *testing.T, log *releasedlog.Log, saved releasedlog.Snapshot) *Store {
	t.Helper()
	last, s := log.Entries[saved.Index-1], New()
	s.Reach(last.Level)
	if err := s.Restore(bytes.NewReader(saved.Data)); err != nil {
		t.Fatalf("snapshot at %d: %v", saved.Index, err)
	}
	if digest := s.View().Digest().String(); digest != last.Digest {
		t.Fatalf("snapshot at %d: digest %s, recorded %s", saved.Index, digest, last.Digest)
	}
	return s
}

// replayReleased applies up to so many further entries, and stops at the first whose effect differs from the recording.
func replayReleased(t *testing.T, log *releasedlog.Log, s *Store, most int) {
	t.Helper()
	from := s.View().Index()
	rest := log.Entries[from:]
	for i, entry := range rest[:min(most, len(rest))] {
		index := from + uint64(i) + 1
		s.Reach(entry.Level)
		results, err := s.Apply(index, entry.At, entry.Commands)
		if err != nil {
			t.Fatalf("replay from %d: %v", from, err)
		}
		outcomes, digest := releasedlog.Outcomes(results), s.View().Digest().String()
		if digest != entry.Digest || !slices.Equal(outcomes, entry.Outcomes) {
			t.Fatalf("replay from %d: entry %d at level %d differs: digest %s, recorded %s\n%s",
				from, index, entry.Level, digest, entry.Digest, describeReleased(entry, outcomes))
		}
	}
}

func describeReleased(entry releasedlog.Entry, outcomes []string) string {
	var text strings.Builder
	for i, data := range entry.Commands {
		var command wire.Command
		must(proto.Unmarshal(data, &command))
		fmt.Fprintf(&text, "%.2000s\n  now:      %s\n  recorded: %s\n", command.String(), outcomes[i], entry.Outcomes[i])
	}
	return text.String()
}
