package hook

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// program writes a hook.
func program(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "hook")
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"+text+"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestTaskPrologChangesTheTask(t *testing.T) {
	hooks := Tasks{Prolog: program(t, "echo export A=$B-$SLURM_SCRIPT_CONTEXT; echo unset B; echo print hello; echo noise"), Timeout: time.Minute}
	var out bytes.Buffer
	environment, err := hooks.Before([]string{"A=1", "B=2", "C=3"}, "/", &out)
	if want := []string{"C=3", "A=2-prolog_task"}; err != nil || !slices.Equal(environment, want) || out.String() != "hello\n" {
		t.Errorf("environment %q, printed %q (%v), want %q and hello", environment, out.String(), err, want)
	}
}

func TestTaskHooksThatFailSayWhy(t *testing.T) {
	for name, test := range map[string]struct {
		hook    string
		timeout time.Duration
		want    string
	}{
		"exit code": {program(t, "echo no scratch disk >&2; exit 4"), time.Minute, "exit code 4: no scratch disk"},
		"signal":    {program(t, "kill -9 $$"), time.Minute, "killed by SIGKILL"},
		"too slow":  {program(t, "exec sleep 300"), 100 * time.Millisecond, "timed out after 100ms"},
		"missing":   {"/no/such/hook", time.Minute, "no such file or directory"},
	} {
		_, err := Tasks{Prolog: test.hook, Timeout: test.timeout}.Before(nil, "/", &bytes.Buffer{})
		if err == nil || !strings.Contains(err.Error(), "task prolog "+test.hook+": ") || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: prolog: %v, want %q", name, err, test.want)
		}
		err = Tasks{Epilog: test.hook, Timeout: test.timeout}.After(nil, "/")
		if err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: epilog: %v, want %q", name, err, test.want)
		}
	}
}
