package shim

import (
	"encoding/binary"
	"errors"
	"math"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/test/testenv"
)

func TestRerunMovesOnlyARegularFileOfItsOwn(t *testing.T) {
	written := func(path string) error { return os.WriteFile(path, []byte("text"), 0o640) }
	for name, test := range map[string]struct {
		create    func(path string) error
		submitted time.Time
		want      []string
	}{
		"its own":        {create: written, want: []string{".out.7-12", "out"}},
		"an older job's": {create: written, submitted: time.Now().Add(time.Hour), want: []string{"out"}},
		"a link":         {create: func(path string) error { return os.Symlink("elsewhere", path) }, want: []string{"out"}},
		"none":           {create: func(string) error { return nil }},
	} {
		dir := t.TempDir()
		path := filepath.Join(dir, "out")
		for _, err := range []error{test.create(path), written(filepath.Join(dir, ".out.7-2"))} {
			if err != nil {
				t.Fatal(err)
			}
		}
		j := &job{
			info:  &core.Job{ID: 7, Spec: &core.JobSpec{}, SubmittedAt: test.submitted},
			order: &wire.RunJob{Launch: &wire.Launch{EarlierOutput: &wire.EarlierOutput{Attempt: 12, ExpiredAttempt: 2}}},
		}
		err := j.moveEarlierOutput(account{}, path)
		entries, _ := os.ReadDir(dir)
		var got []string
		for _, entry := range entries {
			got = append(got, entry.Name())
		}
		if err != nil || !slices.Equal(got, test.want) {
			t.Errorf("%s: the directory has %q, want %q: %v", name, got, test.want, err)
		}
	}
}

func TestFirstAttemptKeepsTheDefaultOutputOfAnOlderJobWithItsID(t *testing.T) {
	dir := t.TempDir()
	j := &job{info: &core.Job{ID: 7, Attempt: 1, Spec: &core.JobSpec{}, SubmittedAt: time.Now().Add(time.Hour)}}
	for name, isKept := range map[string]bool{"slurm-7.out": true, "chosen.out": false} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("results"), 0o600); err != nil {
			t.Fatal(err)
		}
		err := j.moveEarlierOutput(account{}, filepath.Join(dir, name))
		if kept, _ := os.ReadFile(filepath.Join(dir, "."+name+".7-0")); err != nil || (string(kept) == "results") != isKept {
			t.Errorf("%s: kept %q: %v", name, kept, err)
		}
	}
}

func rerunOfJob7() *job {
	return &job{
		info:  &core.Job{ID: 7, Spec: &core.JobSpec{}},
		order: &wire.RunJob{Launch: &wire.Launch{EarlierOutput: &wire.EarlierOutput{Attempt: 1}}},
	}
}

func TestRerunsOutputHasTheACLOfTheEarlierFile(t *testing.T) {
	const attribute, anyone = "system.posix_acl_access", math.MaxUint32
	type entry struct {
		Tag, Permissions uint16
		ID               uint32
	}
	// u::rw,u:1234:r,g::-,m::r,o::-
	acl, _ := binary.Append([]byte{2, 0, 0, 0}, binary.LittleEndian, []entry{
		{1, 6, anyone}, {2, 4, 1234}, {4, 0, anyone}, {0x10, 4, anyone}, {0x20, 0, anyone},
	})
	path := filepath.Join(t.TempDir(), "out")
	if err := errors.Join(os.WriteFile(path, []byte("text"), 0o600), unix.Setxattr(path, attribute, acl, 0)); err != nil {
		testenv.Missing(t, "ACLs: %v", err)
	}
	if err := rerunOfJob7().moveEarlierOutput(account{}, path); err != nil {
		t.Fatal(err)
	}
	got := make([]byte, len(acl))
	if _, err := unix.Getxattr(path, attribute, got); err != nil || !slices.Equal(got, acl) {
		t.Errorf("the new file has the ACL %x, want %x: %v", got, acl, err)
	}
}

func TestEarlierOutputLeavesRoomForTheRerun(t *testing.T) {
	dir := t.TempDir()
	if err := unix.Mount("tmpfs", dir, "tmpfs", 0, "size=64k"); err != nil {
		testenv.Missing(t, "a small file system: %v", err)
	}
	t.Cleanup(func() { _ = unix.Unmount(dir, 0) })
	path := filepath.Join(dir, "out")
	for _, test := range []struct {
		bytes  int
		isKept bool
	}{{40_000, false}, {20_000, true}} {
		if err := os.WriteFile(path, make([]byte, test.bytes), 0o600); err != nil {
			t.Fatal(err)
		}
		err := rerunOfJob7().moveEarlierOutput(account{}, path)
		entries, _ := os.ReadDir(dir)
		if errors.As(err, new(notKeptError)) == test.isKept || (len(entries) == 2) != test.isKept {
			t.Errorf("%d bytes: the directory has %v: %v", test.bytes, entries, err)
		}
		if err := os.WriteFile(path, make([]byte, test.bytes), 0o600); err != nil {
			t.Errorf("the rerun cannot write its %d bytes: %v", test.bytes, err)
		}
	}
}
