package cgroup

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core/agent/internal/cgroupfs"
)

func TestOwnCgroupIsReadInBothVersions(t *testing.T) {
	mount := t.TempDir()
	for name, text := range map[string]string{
		"a/rowel-7.1/memory.max": "1000\n", "a/rowel-7.1/memory.events": "oom 9\noom_kill 2\n",
		"a/rowel-7.1/pids.max": "30\n", "a/rowel-7.1/pids.events": "max 4\n",
		"memory/rowel-7.1/memory.limit_in_bytes": "2000\n", "memory/rowel-7.1/memory.oom_control": "oom_kill_disable 0\noom_kill 3\n",
		"pids/rowel-7.1/pids.max": "max\n", "pids/rowel-7.1/pids.events": "max 5\n",
		"memory/rowel-8.1/memory.limit_in_bytes": "9223372036854771712\n",
		"a/other/memory.max":                     "1\n",
	} {
		path := filepath.Join(mount, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for text, want := range map[string][4]uint64{
		"0::/a/rowel-7.1\n": {1000, 2, 30, 4},
		"5:pids:/rowel-7.1\n4:memory:/rowel-7.1\n0::/\n": {2000, 3, 0, 5},
		"4:memory:/rowel-8.1\n":                          {},
		"0::/a/rowel-7.1/step-0/task-1\n":                {1000, 2, 30, 4},
		"0::/a/other\n":                                  {},
	} {
		own := parseOwn(text, mount)
		if got := [4]uint64{own.MemoryLimit(), own.OOMKills(), own.ProcessLimit(), own.RefusedForks()}; got != want {
			t.Errorf("%q: got %v, want %v", text, got, want)
		}
	}
}

func TestMemoryLimitWithoutNotificationsIsPolled(t *testing.T) {
	for limit, want := range map[string]int{"1000\n": 3, "": 0} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "memory.limit_in_bytes"), []byte(limit), 0o600); err != nil {
			t.Fatal(err)
		}
		synctest.Test(t, func(t *testing.T) {
			done, checks := make(chan struct{}), 0
			time.AfterFunc(3*cgroupfs.SampleInterval+time.Millisecond, func() { close(done) })
			Own{memory: dir}.Watch(done, func() { checks++ })
			if checks != want {
				t.Errorf("with the limit %q: %d checks, want %d", limit, checks, want)
			}
		})
	}
}
