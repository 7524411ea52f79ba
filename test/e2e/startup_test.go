package e2e

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/test/testguest"
)

// stallLoading gives a stopped controller a code cache in which loading one module goes on and on, as a compilation on a
// very busy machine does: the module's file is a FIFO that does not end. resume lets the load finish, from the shared
// cache.
func (r *replica) stallLoading(module []byte) (resume func()) {
	t := r.t
	t.Helper()
	cache, shared := filepath.Join(r.data, "cache"), testguest.CodeCache(t)
	stalled := filepath.Join(cache, fmt.Sprintf("%x", sha256.Sum256(module)))
	if err := errors.Join(os.RemoveAll(cache), os.MkdirAll(stalled, 0o700)); err != nil {
		t.Fatal(err)
	}
	entries, err := os.ReadDir(shared)
	for _, entry := range entries {
		if entry.Name() != filepath.Base(stalled) {
			err = errors.Join(err, os.Symlink(filepath.Join(shared, entry.Name()), filepath.Join(cache, entry.Name())))
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	marks, _ := filepath.Glob(filepath.Join(shared, "*", "host-*")) // with one, the controller itself reads the entry
	for _, name := range append(marks, "sha256") {
		writeFile(t, stalled, filepath.Base(name), "", 0o600)
	}
	end := feedFIFO(t, filepath.Join(stalled, "metered.wasm"))
	return func() {
		t.Helper()
		if err := os.RemoveAll(stalled); err != nil {
			t.Fatal(err)
		}
		if err := os.Symlink(filepath.Join(shared, filepath.Base(stalled)), stalled); err != nil {
			t.Fatal(err)
		}
		end()
	}
}

// feedFIFO makes a FIFO, and writes to it until end is called. Its reader uses enough CPU time not to count as hung.
func feedFIFO(t testing.TB, path string) (end func()) {
	t.Helper()
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	pipe, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		chunk := make([]byte, 1<<20)
		for range time.Tick(20 * time.Millisecond) {
			if _, err := pipe.Write(chunk); err != nil {
				return
			}
		}
	}()
	return endOnce(t, func() { _ = pipe.Close() })
}

// restartStalled restarts a cluster's only controller with stallLoading, and requires it to become ready.
func (c *cluster) restartStalled(module []byte) (resume func()) {
	c.t.Helper()
	r := c.replicas[0]
	r.stop()
	resume = r.stallLoading(module)
	r.start()
	eventually(c.t, hangTimeout, "the controller is ready", r.ready)
	return resume
}

func (c *cluster) wantWarning(text string) {
	c.t.Helper()
	status, err := c.client.Status(c.t.Context())
	if err != nil || !strings.Contains(strings.Join(status.GetWarnings(), "\n"), text) {
		c.t.Errorf("status warns of %q (%v), want %q", status.GetWarnings(), err, text)
	}
}

func TestJobsRunWhileTheDefaultPolicyCompiles(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	c.restartStalled(plugin.Embedded())
	c.addAgent("n1", 1)
	if job := c.finish(c.submit(c.script("early", ""))[0], hangTimeout); job.State != core.JobCompleted {
		t.Errorf("the job ended %s", job.State)
	}
	c.wantWarning("runs natively")
	if code := c.replicas[0].stop(); code != core.ExitOK {
		t.Errorf("exit %d on SIGTERM during the compilation", code)
	}
}

func TestJobsWaitForTheSitesPolicy(t *testing.T) {
	t.Parallel()
	const fifo = "plugins/policy/fifo"
	for name, config := range map[string]string{
		"installed":  "plugin \"fifo\" { file = %q }\n",
		"configured": "plugins { policy = %q }\n",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 1, fmt.Sprintf(config, testguest.File(t, fifo)))
			c.addAgent("n1", 1)
			resume := c.restartStalled(testguest.Module(t, fifo))
			id := c.submit(c.script("early", ""))[0]
			c.addAgent("n2", 1) // time for a cycle
			c.wantWarning("pending jobs wait for it")
			resume()
			if by := c.finish(id, hangTimeout).PlacedBy().Policy; !strings.HasPrefix(by, "fifo@") {
				t.Errorf("the job was placed by %q", by)
			}
		})
	}
}

func TestInvalidConfiguredPolicyEndsTheController(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "plugins {\n}\n")
	r := c.replicas[0]
	r.stop()
	file := filepath.Join(c.dir, "policy.wasm")
	edit(t, r.config, "plugins {", fmt.Sprintf("plugins {\n  policy = %q", file))
	for says, module := range map[string][]byte{"invalid header": []byte("text"), "not a policy": testguest.Module(t, "plugins/admission/limits")} {
		writeFile(t, c.dir, "policy.wasm", string(module), 0o644)
		r.start()
		if code := r.wait(hangTimeout); code != core.ExitBadConfig || !strings.Contains(r.log.tail(3), says) {
			t.Errorf("exit %d, want %d and %q:\n%s", code, core.ExitBadConfig, says, r.log.tail(3))
		}
	}
}

// TestNoJobPassesWhileItsRuleLoads uses limits, whose on_failure is allow.
func TestNoJobPassesWhileItsRuleLoads(t *testing.T) {
	t.Parallel()
	const limits = "plugins/admission/limits"
	for _, when := range []string{"restart", "first start"} {
		t.Run(when, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 1, fmt.Sprintf("plugin \"limits\" {\n  file = %q\n  config = { max = { time_seconds = 60 } }\n}\n", testguest.File(t, limits)))
			if when == "first start" {
				r := c.replicas[0]
				r.stop()
				if err := errors.Join(os.RemoveAll(filepath.Join(r.data, "raft")), os.Remove(filepath.Join(r.data, "history.db"))); err != nil {
					t.Fatal(err)
				}
			}
			resume := c.restartStalled(testguest.Module(t, limits))
			c.wantWarning("submissions and job updates wait for it")
			long := c.script("long", "")
			long.Spec.TimeLimit = time.Hour
			once, err := api.New(c.addresses(), api.WithRetryTimeout(time.Nanosecond))
			if err != nil {
				t.Fatal(err)
			}
			defer once.Close()
			if _, err := once.Submit(t.Context(), api.NewRequestKey(), []core.Submission{long}); core.KindOf(err) != core.Unavailable ||
				!strings.Contains(err.Error(), "still loading") {
				t.Errorf("while the rule loads: %v, want a retryable error", err)
			}
			resume()
			if _, err := c.client.Submit(t.Context(), api.NewRequestKey(), []core.Submission{long}); core.KindOf(err) != core.Denied {
				t.Errorf("afterwards: %v, want the rule's refusal", err)
			}
		})
	}
}
