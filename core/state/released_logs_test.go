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

// TestReleasedLogsReplayAsRecorded replays the logs of test/releasedlog/record.sh from their start and from each of
// their snapshots. A failure means that an upgraded controller would diverge from that release: put the change behind
// a feature level. Never record a release again to make this pass.
func TestReleasedLogsReplayAsRecorded(t *testing.T) {
	for _, release := range testenv.Releases() {
		for _, cluster := range []string{"new", "upgraded"} {
			name := release.Name + "-" + cluster
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				log, err := releasedlog.Read(filepath.Join("testdata", "logs", name+".gob.gz"))
				if err != nil {
					t.Fatalf("%v; record it: test/releasedlog/record.sh %s %s", err, release.Name, release.Commit)
				}
				want(t, "feature level", int(log.Entries[len(log.Entries)-1].Level), release.Level)
				replayReleased(t, log, New())
				for _, saved := range log.Snapshots {
					replayReleased(t, log, restoreReleased(t, log, saved))
				}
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

// replayReleased applies the rest of a log, and stops at the first entry whose effect differs from the recording.
func replayReleased(t *testing.T, log *releasedlog.Log, s *Store) {
	t.Helper()
	from := s.View().Index()
	for i, entry := range log.Entries[from:] {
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
	if from == 0 {
		final := log.Snapshots[len(log.Snapshots)-1]
		want(t, "records at the end", snapshotRecords(t, s), snapshotRecords(t, restoreReleased(t, log, final)))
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
