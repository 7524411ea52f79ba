package spool

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/test/testenv"
)

func TestSweepRemovesOldOutputOfForgottenJobs(t *testing.T) {
	s, err := Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	for name, age := range map[string]time.Duration{"1.1.out": 8, "1.1.err": 6, "2.1.out": 9, "README": 30} {
		path := filepath.Join(s.dir, "output", name)
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(path, now, now.Add(-age*24*time.Hour)); err != nil {
			t.Fatal(err)
		}
	}
	held := func(a Attempt) bool { return a.Job == 2 }
	if err := s.Sweep(now.Add(-7*24*time.Hour), 0, held); err != nil {
		t.Fatal(err)
	}
	entries, err := os.ReadDir(s.dir + "/output")
	if err != nil {
		t.Fatal(err)
	}
	var left []string
	for _, entry := range entries {
		left = append(left, entry.Name())
	}
	if diff := cmp.Diff([]string{"1.1.err", "2.1.out", "README"}, left); diff != "" {
		t.Errorf("left (-want +got):\n%s", diff)
	}
}

func TestSweepKeepsTheNewestWithinItsSize(t *testing.T) {
	s, err := Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	for name, age := range map[string]time.Duration{"1.1.out": 3, "2.1.out": 2, "3.1.out": 1} {
		path := filepath.Join(s.dir, "output", name)
		if err := os.WriteFile(path, make([]byte, 100), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(path, now, now.Add(-age*time.Minute)); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.Sweep(now.Add(-time.Hour), 250, func(Attempt) bool { return false }); err != nil {
		t.Fatal(err)
	}
	left, err := filepath.Glob(filepath.Join(s.dir, "output", "*"))
	if err != nil || len(left) != 2 || filepath.Base(left[0]) != "2.1.out" {
		t.Errorf("left %v (%v), want the newest two", left, err)
	}
}

func TestSweepDropsTheOutputOfTheUserWhoHasMost(t *testing.T) {
	testenv.Root(t, "create another user's file")
	s, err := Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	older, large := s.OutputPath(Attempt{1, 1}, Stdout), s.OutputPath(Attempt{2, 1}, Stdout)
	now := time.Now()
	err = errors.Join(
		os.WriteFile(older, make([]byte, 10), 0o600), os.Chown(older, 65534, 65534), os.Chtimes(older, now, now.Add(-time.Minute)),
		os.WriteFile(large, make([]byte, 100), 0o600), s.Sweep(now.Add(-time.Hour), 100, func(Attempt) bool { return false }),
	)
	if left, _ := filepath.Glob(filepath.Join(s.dir, "output", "*")); err != nil || len(left) != 1 || left[0] != older {
		t.Errorf("left %v (%v), want the other user's small file", left, err)
	}
}
