package runcmd

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
)

func TestOnlyAFileThatTheJobCanHaveWrittenIsItsOutput(t *testing.T) {
	file, pipe := filepath.Join(t.TempDir(), "out"), filepath.Join(t.TempDir(), "pipe")
	if err := errors.Join(os.WriteFile(file, nil, 0o600), unix.Mkfifo(pipe, 0o600)); err != nil {
		t.Fatal(err)
	}
	owner, earlier := uint32(os.Geteuid()), time.Now().Add(-time.Hour)
	for name, test := range map[string]struct {
		path    string
		uid     uint32
		started time.Time
		opens   bool
	}{
		"its own":        {path: file, uid: owner, started: earlier, opens: true},
		"another user's": {path: file, uid: owner + 1, started: earlier},
		"an older one":   {path: file, uid: owner, started: time.Now().Add(time.Hour)},
		"a pipe":         {path: pipe, uid: owner, started: earlier},
	} {
		opened, err := openOutput(&core.Job{Spec: &core.JobSpec{UID: test.uid}, StartedAt: test.started}, test.path)
		if err == nil {
			_ = opened.Close()
		}
		if (err == nil) != test.opens {
			t.Errorf("%s: %v", name, err)
		}
	}
}
