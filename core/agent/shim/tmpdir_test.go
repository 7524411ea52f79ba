package shim

import (
	"math"
	"os"
	"path/filepath"
	"testing"

	"github.com/rowelhq/rowel/core/agent/spool"
)

// Ray adds 68 bytes, and the path of a socket has at most 107.
func TestDefaultTmpDirLeavesRoomForSockets(t *testing.T) {
	dir, err := makeTmpDir(t.TempDir(), spool.Attempt{Job: math.MaxUint32, Number: 1000}, nil)
	if path := "/var/lib/rowel/spool/tmp/" + filepath.Base(dir); err != nil || len(path) > 107-68 {
		t.Errorf("%s has %d bytes (%v)", path, len(path), err)
	}
}

func TestOnlyTheLostAttemptsTmpDirsAreRemoved(t *testing.T) {
	parent, lost := t.TempDir(), spool.Attempt{Job: 7, Number: 1}
	stays := map[string]bool{parent + "/rowel-7.1-4711": false, parent + "/rowel-7.10-4711": true} // as in 0.4.0
	for dir := range stays {
		if err := os.Mkdir(dir, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	for _, attempt := range []spool.Attempt{lost, lost, {Job: 7, Number: 10}, {Job: 71}} {
		dir, err := makeTmpDir(parent, attempt, nil)
		if err != nil {
			t.Fatal(err)
		}
		stays[dir] = attempt != lost
	}
	if err := removeTmpDirs(parent, lost); err != nil {
		t.Fatal(err)
	}
	for dir, want := range stays {
		if _, err := os.Stat(dir); (err == nil) != want {
			t.Errorf("%s: %v; want it to stay: %v", dir, err, want)
		}
	}
}
