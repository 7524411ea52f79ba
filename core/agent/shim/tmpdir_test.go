package shim

import (
	"math"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/test/testenv"
)

func tmpDirNameOf(change func(*core.Job, *wire.RunJob)) string {
	j := &job{info: &core.Job{ID: 7, Attempt: 1, SubmittedAt: time.Unix(9, 0), Spec: &core.JobSpec{}}, order: &wire.RunJob{}}
	change(j.info, j.order)
	return j.tmpDirName()
}

// Ray adds 68 bytes, and the path of a socket has at most 107.
func TestDefaultTmpDirLeavesRoomForSockets(t *testing.T) {
	name := tmpDirNameOf(func(j *core.Job, _ *wire.RunJob) { j.ID, j.Attempt = math.MaxUint32, 1000 })
	if path := "/var/lib/rowel/spool/tmp/" + name; len(path) > 107-68 {
		t.Errorf("%s has %d bytes", path, len(path))
	}
}

func TestTmpDirHasOneNameOnAllNodesOfOneAttempt(t *testing.T) {
	first := tmpDirNameOf(func(*core.Job, *wire.RunJob) {})
	for name, c := range map[string]struct {
		change func(*core.Job, *wire.RunJob)
		same   bool
	}{
		"a component":        {func(j *core.Job, _ *wire.RunJob) { j.ID, j.Spec.Terms = 8, &core.Terms{HetOffset: 1, HetSize: 2} }, true},
		"a component's host": {func(j *core.Job, order *wire.RunJob) { j.ID, order.HetLeader = 8, 7 }, true},
		"another job":        {func(j *core.Job, _ *wire.RunJob) { j.ID = 8 }, false},
		"another attempt":    {func(j *core.Job, _ *wire.RunJob) { j.Attempt = 2 }, false},
		"another cluster":    {func(j *core.Job, _ *wire.RunJob) { j.SubmittedAt = time.Unix(9, 1) }, false},
	} {
		if got := tmpDirNameOf(c.change); (got == first) != c.same {
			t.Errorf("%s has %s, and the first node %s", name, got, first)
		}
	}
}

func TestNodesThatShareAParentGetDirectoriesOfTheirOwn(t *testing.T) {
	parent := t.TempDir()
	first, err := makeTmpDir(parent, "name", nil)
	if first != parent+"/name" || err != nil {
		t.Fatalf("got %s, %v", first, err)
	}
	second, err := makeTmpDir(parent, "name", nil)
	info, _ := os.Stat(second)
	if err != nil || second == first || info.Mode() != os.ModeDir|0o700 {
		t.Errorf("the second node gets %s: %v, %v", second, info, err)
	}
}

func TestAnotherUserCannotTakeTheNameOfATmpDir(t *testing.T) {
	testenv.Root(t, "create the files of other users")
	parent := t.TempDir()
	for _, err := range []error{os.Symlink(t.TempDir(), parent+"/name"), os.Lchown(parent+"/name", 5002, 5002)} {
		if err != nil {
			t.Fatal(err)
		}
	}
	dir, err := makeTmpDir(parent, "name", &syscall.Credential{Uid: 5001, Gid: 5001})
	info, _ := os.Lstat(dir)
	if dir != parent+"/name" || err != nil || info.Mode() != os.ModeDir|0o700 || info.Sys().(*syscall.Stat_t).Uid != 5001 {
		t.Errorf("got %s: %+v, %v", dir, info, err)
	}
}

func TestOnlyTheLostAttemptsTmpDirsAreRemoved(t *testing.T) {
	s, err := spool.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	parent, lost, older := t.TempDir(), spool.Attempt{Job: 8, Number: 1}, spool.Attempt{Job: 7, Number: 1}
	stays := map[string]bool{
		parent + "/noted": false, parent + "/other": true,
		parent + "/rowel-7.1-4711": false, parent + "/rowel-7.10-4711": true, // as in 0.4.0
		s.TmpDir() + "/" + shortHash("7.1")[:8] + "ABCDEF": false, parent + "/" + shortHash("7.10")[:8] + "ABCDEF": true, // 0.5.0
	}
	for dir := range stays {
		if err := os.MkdirAll(filepath.Join(dir, "below"), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	stays[tmpDirNote(s, lost)] = false
	for _, err := range []error{
		os.Symlink(parent+"/noted", tmpDirNote(s, lost)), removeLostTmpDirs(s, parent, lost), removeLostTmpDirs(s, parent, older),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	for dir, want := range stays {
		if _, err := os.Lstat(dir); (err == nil) != want {
			t.Errorf("%s: %v; want it to stay: %v", dir, err, want)
		}
	}
}
