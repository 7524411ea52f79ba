package cgroup

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// A plain directory stands in for the mount: on a hybrid machine, version 2 has no controllers.
func TestUnifiedWritesTheLimitsOfItsControllers(t *testing.T) {
	all, limits := []string{"cpuset", "cpu", "io", "memory", "pids"}, Limits{MemoryMiB: 5000, CPUs: "0-3,8", Processes: 9}
	for _, c := range []struct {
		controllers []string
		limits      Limits
		enabled     string
		files       map[string]string
	}{
		{all, Limits{}, "+cpu +memory +pids", nil},
		{[]string{"pids"}, limits, "+pids", map[string]string{"pids.max": "9"}},
		{all, limits, "+cpu +cpuset +memory +pids", map[string]string{
			"cpuset.cpus": "0-3,8", "memory.max": "5242880000", "pids.max": "9", "cgroup.subtree_control": "+memory",
		}},
	} {
		mount := t.TempDir()
		want := map[string]string{"cgroup.subtree_control": c.enabled, "rowel/cgroup.subtree_control": c.enabled}
		for name := range want {
			writeFile(t, filepath.Join(mount, name), "")
		}
		want["cgroup.controllers"] = strings.Join(c.controllers, " ")
		writeFile(t, filepath.Join(mount, "cgroup.controllers"), want["cgroup.controllers"])
		for name, value := range c.files {
			want["rowel/job/"+name] = value
		}
		if _, err := (&unified{mount: mount}).create("job", c.limits); err != nil {
			t.Fatal(err)
		}
		got := map[string]string{}
		err := fs.WalkDir(os.DirFS(mount), ".", func(name string, _ fs.DirEntry, err error) error {
			if text, err := os.ReadFile(filepath.Join(mount, name)); err == nil {
				got[name] = string(text)
			}
			return err
		})
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Errorf("%v, %+v: %v\n%s", c.controllers, c.limits, err, diff)
		}
	}
}

func TestUnifiedReportsOnlyKillsAsOutOfMemory(t *testing.T) {
	u := &unified{mount: t.TempDir()}
	writeFile(t, filepath.Join(u.mount, "cgroup.controllers"), "")
	g, err := u.create("job", Limits{})
	if err != nil {
		t.Fatal(err)
	}
	for kills, want := range map[string]bool{"0": false, "2": true} {
		writeFile(t, filepath.Join(u.mount, "rowel/job/memory.events"), "max 7\noom 3\noom_kill "+kills+"\noom_group_kill 0\n")
		if (&Group{g}).OutOfMemory() != want {
			t.Errorf("%s kills: out of memory is not %v", kills, want)
		}
	}
}

func TestUnifiedPrefersTheDelegatedCgroupAndSweepsBoth(t *testing.T) {
	mount := t.TempDir()
	delegated := filepath.Join(mount, delegatedCgroup)
	writeFile(t, filepath.Join(mount, "cgroup.controllers"), "")
	u, err := openUnified(mount)
	if err != nil {
		t.Fatal(err)
	}
	h := &Host{hierarchy: u}
	if _, err := h.Create("old", Limits{}); err != nil {
		t.Fatal(err)
	}
	writeFile(t, filepath.Join(mount, "cgroup.controllers"), "memory pids")
	writeFile(t, filepath.Join(delegated, "cgroup.controllers"), "pids")
	g, err := h.Create("new", Limits{})
	if err != nil || g.ProcsFile() != filepath.Join(delegated, "rowel/new/main/cgroup.procs") {
		t.Fatalf("got %+v, %v", g, err)
	}
	if enabled, err := os.ReadFile(filepath.Join(delegated, "cgroup.subtree_control")); string(enabled) != "+pids" {
		t.Errorf("the delegated cgroup has enabled %q (%v)", enabled, err)
	}
	if err := errors.Join(h.Sweep(func(string) bool { return false }), h.Close()); err != nil {
		t.Error(err)
	}
	for _, path := range []string{"cgroup.subtree_control", "rowel", delegatedCgroup + "/rowel/new"} {
		if _, err := os.Stat(filepath.Join(mount, path)); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s exists (%v)", path, err)
		}
	}
}

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}
