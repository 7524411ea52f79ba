package shim

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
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
