package e2e

import (
	"crypto/rand"
	"encoding/hex"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/cgroup"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/test/testenv"
)

// restartLimited starts a controller again in a cgroup with a memory limit.
func (r *replica) restartLimited(dir string, memoryMiB uint64) *cgroup.Group {
	t := r.t
	t.Helper()
	host, err := cgroup.Open(dir)
	if err != nil || slices.Contains(host.Lacks(), "memory") {
		testenv.Missing(t, "the memory controller of cgroups")
	}
	group, err := host.Create("controller", cgroup.Limits{MemoryMiB: memoryMiB})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		r.kill()
		_, _ = group.Remove(), host.Close()
	})
	r.stop()
	r.attr = new(syscall.SysProcAttr)
	_ = group.Start(r.attr, func() error { r.start(); return nil })
	eventually(t, hangTimeout, "the controller is ready", r.ready)
	return group
}

func TestFloodIsRefusedBeforeTheControllerRunsOutOfMemory(t *testing.T) {
	testenv.Slow(t)
	testenv.Root(t, "create cgroups")
	t.Parallel()
	// TMPDIR may be a tmpfs, whose files count as memory that the cgroup cannot reclaim.
	dir, err := os.MkdirTemp("/var/tmp", "rowel-flood-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	c := (&cluster{t: t, dir: dir}).form(1, "  stall_timeout = \"1m\"\n", "")
	group := c.replicas[0].restartLimited(c.dir, 384)
	const clients, jobBytes = 8, 1 << 20
	var mu sync.Mutex
	var accepted []core.JobID
	submit := func() error {
		random := make([]byte, jobBytes/2)
		_, _ = rand.Read(random)
		job := c.script("flood", "#"+hex.EncodeToString(random))
		job.Spec.Hold = true
		response, err := c.client.Submit(t.Context(), api.NewRequestKey(), []core.Submission{job})
		mu.Lock()
		defer mu.Unlock()
		accepted = append(accepted, response.Jobs...)
		return err
	}
	var flood sync.WaitGroup
	for range clients {
		flood.Go(func() {
			for range 1000 {
				err := submit()
				if err != nil && core.KindOf(err) != core.Exhausted {
					t.Errorf("submit: %v", err)
					return
				}
				if err != nil && strings.Contains(err.Error(), "its cgroup's memory limit") {
					return
				}
			}
			t.Error("no submission was refused for memory")
		})
	}
	flood.Wait()
	if group.OutOfMemory() || len(accepted) == 0 {
		t.Fatalf("out of memory, or nothing was accepted: %d jobs", len(accepted))
	}
	c.checkQueued(accepted)
	for _, id := range accepted {
		if _, err := c.client.Cancel(t.Context(), core.JobSelection{Refs: []core.JobRef{{ID: id}}}); err != nil {
			t.Fatal(err)
		}
	}
	eventually(t, hangTimeout, "submissions are accepted again", func() bool { return submit() == nil })
}
