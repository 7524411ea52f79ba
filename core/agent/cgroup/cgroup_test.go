package cgroup

import (
	"crypto/rand"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rowelhq/rowel/test/testenv"
)

// hosts returns the versions of control groups that this machine has, both on a hybrid
// one. Making groups needs root.
func hosts(t *testing.T) map[string]*Host {
	t.Helper()
	testenv.Root(t, "create cgroups")
	found, prefix := map[string]*Host{}, "rowel-test-"+rand.Text()+"-"
	if legacy, err := openLegacy(); err == nil {
		found["version 1"] = &Host{legacy, prefix}
	}
	for _, mount := range []string{unifiedMount, unifiedMount + "/unified"} {
		if unified, err := openUnified(mount); err == nil {
			found["version 2"] = &Host{unified, prefix} // the parent cgroup stays: another run may be about to use it
		}
	}
	for _, h := range found {
		t.Cleanup(func() {
			if err := h.Close(); err != nil {
				t.Error(err)
			}
		})
	}
	if len(found) == 0 {
		testenv.Missing(t, "writable cgroups")
	}
	return found
}

// run runs a shell line in a group and returns what it printed.
func run(t *testing.T, g *Group, line string) (string, error) {
	t.Helper()
	cmd := exec.Command("/bin/sh", "-c", line)
	var out strings.Builder
	cmd.Stdout = &out
	cmd.SysProcAttr = &syscall.SysProcAttr{}
	if err := g.Start(cmd.SysProcAttr, cmd.Start); err != nil {
		t.Fatal(err)
	}
	err := cmd.Wait()
	return out.String(), err
}

func TestProcessIsInItsGroupFromTheStart(t *testing.T) {
	for name, h := range hosts(t) {
		t.Run(name, func(t *testing.T) {
			g, err := h.Create(t.Name()[len("TestProcess"):len("TestProcess")+4], Limits{})
			if err != nil {
				t.Fatal(err)
			}
			before, err := os.ReadFile("/proc/thread-self/cgroup")
			if err != nil {
				t.Fatal(err)
			}
			if strings.Contains(string(before), h.prefix) {
				t.Fatalf("this process is in the group: %s", before)
			}
			if out, err := run(t, g, "cat /proc/self/cgroup"); err != nil || !strings.Contains(out, "/"+h.prefix) {
				t.Errorf("the process is in %s (%v)", out, err)
			}
			if err := errors.Join(g.Remove(), h.Close()); err != nil {
				t.Error(err)
			}
			names, err := h.hierarchy.names()
			if left := strings.Join(names, " "); err != nil || strings.Contains(left, h.prefix) {
				t.Errorf("left: %s (%v)", left, err)
			}
		})
	}
}

func TestAddedProcessIsListed(t *testing.T) {
	for name, h := range hosts(t) {
		t.Run(name, func(t *testing.T) {
			g, err := h.Create("added", Limits{})
			if err != nil {
				t.Fatal(err)
			}
			cmd := exec.Command("sleep", "600")
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			added := g.Add(cmd.Process.Pid)
			list, err := os.ReadFile(g.ProcsFile())
			_, _ = cmd.Process.Kill(), cmd.Wait()
			err = errors.Join(added, err, g.Remove())
			if err != nil || !slices.Contains(strings.Fields(string(list)), strconv.Itoa(cmd.Process.Pid)) {
				t.Errorf("the group has %q, want %d (%v)", list, cmd.Process.Pid, err)
			}
		})
	}
}

func TestSweepRemovesWhatIsNotHeld(t *testing.T) {
	for name, h := range hosts(t) {
		t.Run(name, func(t *testing.T) {
			for _, name := range []string{"a", "b"} {
				if _, err := h.Create(name, Limits{}); err != nil {
					t.Fatal(err)
				}
			}
			left := func() (held []string) {
				names, err := h.hierarchy.names()
				if err != nil {
					t.Fatal(err)
				}
				for _, full := range names {
					if name, ours := strings.CutPrefix(full, h.prefix); ours {
						held = append(held, name)
					}
				}
				return held
			}
			if err := h.Sweep(func(name string) bool { return name == "b" }); err != nil {
				t.Fatal(err)
			}
			if got := left(); len(got) != 1 || got[0] != "b" {
				t.Errorf("left %v, want b", got)
			}
			if err := h.Sweep(func(string) bool { return false }); err != nil || len(left()) != 0 {
				t.Errorf("left %v, %v", left(), err)
			}
		})
	}
}

// limited returns a group on a host that has a controller; others skip the test.
func limited(t *testing.T, controller string, limits Limits) *Group {
	t.Helper()
	for _, h := range hosts(t) {
		if strings.Contains(strings.Join(h.hierarchy.active(), " "), controller) {
			g, err := h.Create(controller, limits)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() {
				if err := g.Remove(); err != nil {
					t.Error(err)
				}
			})
			return g
		}
	}
	testenv.Missing(t, "the cgroup controller %s", controller)
	return nil
}

func TestMemoryHogIsKilledAndToldApart(t *testing.T) {
	testenv.Slow(t)
	g := limited(t, "memory", Limits{MemoryMiB: 40})
	if _, err := run(t, g, "exit 0"); err != nil || g.OutOfMemory() {
		t.Errorf("a small process: %v, out of memory: %v", err, g.OutOfMemory())
	}
	// tail keeps what may turn out to be the last line.
	if _, err := run(t, g, "head -c 200M /dev/zero | tail -n 1 > /dev/null"); err == nil || !g.OutOfMemory() {
		t.Errorf("the hog ended with %v, out of memory: %v", err, g.OutOfMemory())
	}
}

func TestMemoryIsThatOfAllProcesses(t *testing.T) {
	testenv.Slow(t)
	g := limited(t, "memory", Limits{})
	out, err := os.CreateTemp(t.TempDir(), "")
	if err != nil {
		t.Fatal(err)
	}
	// Each shell holds 20 MB in a variable, and says so.
	cmd := exec.Command("/bin/sh", "-c", `hold() { x=$(head -c 20000000 /dev/zero | tr '\0' x); echo held; read wait; }; hold <&3 & hold <&3 & wait`)
	gate, release, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer gate.Close()
	cmd.Stdout, cmd.ExtraFiles, cmd.SysProcAttr = out, []*os.File{gate}, &syscall.SysProcAttr{}
	if err := g.Start(cmd.SysProcAttr, cmd.Start); err != nil {
		t.Fatal(err)
	}
	for said := ""; strings.Count(said, "held") < 2; time.Sleep(time.Millisecond) {
		text, err := os.ReadFile(out.Name())
		if err != nil {
			t.Fatal(err)
		}
		said = string(text)
	}
	if got := g.Memory(); got < 40_000_000 {
		t.Errorf("two processes with 20 MB each hold %d bytes", got)
	}
	release.Close()
	if err := cmd.Wait(); err != nil {
		t.Error(err)
	}
}

func TestProcessesAndCPUsAreLimited(t *testing.T) {
	g := limited(t, "pids", Limits{Processes: 4})
	if out, err := run(t, g, "sleep 1 & sleep 1 & sleep 1 & sleep 1 & echo more; wait"); err == nil {
		t.Errorf("five processes ran in a group of four: %q", out)
	}
	g = limited(t, "cpuset", Limits{CPUs: "0"})
	if out, err := run(t, g, "grep Cpus_allowed_list /proc/self/status"); err != nil || !strings.HasSuffix(out, "\t0\n") {
		t.Errorf("it may use %q (%v), want CPU 0", out, err)
	}
}

func TestProcessStartsInItsGroupOnAnOldKernel(t *testing.T) {
	hosts(t) // for its requirements
	testenv.OldKernel(t, TestProcessIsInItsGroupFromTheStart)
}

func TestCgroupsThatAJobCreatedAreRemovedToo(t *testing.T) {
	for name, h := range hosts(t) {
		t.Run(name, func(t *testing.T) {
			g, err := h.Create("nested", Limits{})
			if err != nil {
				t.Fatal(err)
			}
			dir := filepath.Dir(g.ProcsFile())
			if err := errors.Join(os.MkdirAll(filepath.Join(dir, "a", "b"), 0o755), g.Remove(), h.Close()); err != nil {
				t.Error(err)
			}
			if _, err := os.Stat(dir); !errors.Is(err, os.ErrNotExist) {
				t.Errorf("%s is left (%v)", dir, err)
			}
		})
	}
}
