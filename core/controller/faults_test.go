package controller

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/internal/reach"
)

func (n *incidents) condition(leading bool) (own reach.Condition) {
	n.addTo(&own, leading)
	return own
}

func TestRestAfterAHandoverDoublesUntilTheFaultIsGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n incidents
		handOver := func(want time.Duration) {
			t.Helper()
			n.beginHandover(incident{At: time.Now(), Loop: "dispatch", Where: "f (f.go:1)"})
			time.Sleep(want - time.Second)
			resting := n.condition(false)
			if !resting.Stuck || len(resting.Warnings) != 1 || !strings.Contains(resting.Warnings[0], `"dispatch" was stuck in f (f.go:1)`) {
				t.Errorf("within a rest of %v: %+v", want, resting)
			}
			if n.condition(true).Stuck {
				t.Error("a leader is judged by its last handover")
			}
			time.Sleep(time.Second)
			if after := n.condition(false); after.Stuck || after.Warnings != nil {
				t.Errorf("after a rest of %v: %+v", want, after)
			}
		}
		for rest := firstRest; rest <= longestRest; rest *= 2 {
			handOver(rest)
		}
		handOver(longestRest)
		time.Sleep(repeatWithin)
		handOver(firstRest)

		undo := n.beginHandover(incident{At: time.Now(), Loop: nameServiceLoop})
		if own := n.condition(false); !own.NoNames || own.Stuck {
			t.Errorf("after a handover for the name service: %+v", own)
		}
		undo()
		if own := n.condition(false); own.NoNames {
			t.Errorf("after a handover that has failed: %+v", own)
		}
	})
}

func TestNextProcessNamesTheStallOfTheLastForAnHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), lastStallFile)
		var n incidents
		for _, corrupt := range []string{"", "{", "{}", "null"} {
			if err := os.WriteFile(path, []byte(corrupt), 0o644); err != nil {
				t.Fatal(err)
			}
			n.loadExit(path)
			if n.exit != nil {
				t.Errorf("%q is the record %+v", corrupt, n.exit)
			}
		}
		saveExit(path, incident{At: time.Now(), Loop: "apply", Where: "f (f.go:1)"})
		n.loadExit(path)
		want := []string{`it exited at 2000-01-01T00:00:00Z, because loop "apply" was stuck in f (f.go:1)`}
		if own := n.condition(true); !slices.Equal(own.Warnings, want) || own.Stuck {
			t.Errorf("got %+v", own)
		}
		time.Sleep(exitWarning)
		if own := n.condition(true); own.Warnings != nil {
			t.Errorf("after an hour: %+v", own)
		}
	})
}

func TestDiskWarnsBeforeItRunsOutOfAnything(t *testing.T) {
	const reserve = 100 * config.MiB
	for name, c := range map[string]struct {
		room       room
		snapshot   config.Size
		low, tight bool
		says       string
	}{
		"plenty":             {room: room{bytes: 2 * reserve, inodes: fewInodes, inodesIn: "/d"}, snapshot: reserve},
		"no limit on inodes": {room: room{bytes: 2 * reserve}},
		"near the reserve":   {room: room{bytes: reserve}, tight: true},
		"below the reserve":  {room: room{bytes: reserve - 1}, low: true, tight: true, says: "nearly full (99 MiB free"},
		"few inodes":         {room: room{bytes: 2 * reserve, inodes: inodeReserve, inodesIn: "/d"}, tight: true, says: "only 64 free inodes"},
		"too few inodes": {
			room: room{bytes: 2 * reserve, inodes: inodeReserve - 1, inodesIn: "/d"}, low: true, tight: true, says: "out of inodes (63 free)",
		},
		"a large snapshot": {room: room{bytes: 3 * reserve}, snapshot: 2 * reserve, says: "next snapshot (200 MiB"},
		"a limit on files": {room: room{bytes: 2 * reserve, fileLimit: "raise ulimit"}, says: "raise ulimit"},
	} {
		s := &space{reserve: reserve}
		c.room.bytesIn = "/d"
		s.last.Store(&c.room)
		said := strings.Join(s.earlyWarnings(c.snapshot), "\n")
		if s.low() {
			said += s.warning()
		}
		if s.low() != c.low || s.isTight() != c.tight || !strings.Contains(said, c.says) || (said == "") != (c.says == "") {
			t.Errorf("%s: low %t, tight %t, %q", name, s.low(), s.isTight(), said)
		}
	}
}

func TestSpaceIsThatOfTheFullerFileSystem(t *testing.T) {
	dir := t.TempDir()
	if err := os.Symlink("/proc", filepath.Join(dir, "raft")); err != nil { // which has no free blocks
		t.Fatal(err)
	}
	if s := newSpace(dir, 1, hclog.NewNullLogger()); !s.low() || !strings.HasSuffix(s.warning(), "/raft") {
		t.Errorf("low %t: %s", s.low(), s.warning())
	}
}
