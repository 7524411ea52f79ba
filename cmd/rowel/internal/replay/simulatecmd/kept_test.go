package simulatecmd

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/clitest"
	"github.com/rowelhq/rowel/core/simulation"
)

func TestFullDirectoryLosesOnlyItsLeastRecentlyUsedRun(t *testing.T) {
	k := &keptRuns{dir: t.TempDir()}
	pathOf := func(name any) string { return filepath.Join(k.dir, fmt.Sprint(name, keptSuffix)) }
	setAge := func(path string, hours int) {
		if err := os.Chtimes(path, time.Time{}, time.Now().Add(-time.Duration(hours)*time.Hour)); err != nil {
			t.Fatal(err)
		}
	}
	store := func(name any) {
		if err := k.store(pathOf(name), &simulation.Replayed{}); err != nil {
			t.Fatal(err)
		}
	}
	notes := clitest.WriteFile(t, filepath.Join(k.dir, "notes.txt"), "")
	setAge(notes, 1000)
	for i := range maxKeptRuns {
		store(i)
		setAge(pathOf(i), maxKeptRuns-i)
	}

	if k.read(pathOf(0), &simulation.Workload{}) == nil {
		t.Fatal("the oldest run cannot be read")
	}
	store("new")
	for path, wantsFile := range map[string]bool{notes: true, pathOf(0): true, pathOf(1): false, pathOf(2): true, pathOf("new"): true} {
		if _, err := os.Stat(path); (err == nil) != wantsFile {
			t.Errorf("%s: %v", filepath.Base(path), err)
		}
	}
}

func TestDamagedRunIsNotRead(t *testing.T) {
	k := &keptRuns{dir: t.TempDir()}
	path := filepath.Join(k.dir, "a"+keptSuffix)
	if err := k.store(path, &simulation.Replayed{}); err != nil {
		t.Fatal(err)
	}
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for length := range len(whole) {
		clitest.WriteFile(t, path, string(whole[:length]))
		if k.read(path, &simulation.Workload{}) != nil {
			t.Fatalf("%d of %d bytes are taken for a run", length, len(whole))
		}
	}
}
