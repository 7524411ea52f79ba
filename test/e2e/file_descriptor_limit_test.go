package e2e

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// TestClientsCannotUseUpTheDescriptors gives each controller more waiting admins than it may open files.
func TestClientsCannotUseUpTheDescriptors(t *testing.T) {
	t.Parallel()
	for name, secure := range map[string]bool{"TLS": true, "insecure": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := &cluster{t: t, dir: t.TempDir()}
			if secure {
				c.secure = newAuthority(t)
			}
			c.form(3, "  snapshot_threshold = 2\n  snapshot_interval = \"1s\"\n", "")
			for _, r := range c.replicas {
				r.kill()
				r.binary, r.args = "/bin/sh", append([]string{"-c", `ulimit -n 128 && exec "$@"`, "sh", r.binary}, r.args...)
				r.start()
			}
			job := c.submit(c.script("awaited", ""))[0]
			c.leader()
			ctx, cancel := context.WithCancel(t.Context())
			var waiters sync.WaitGroup
			var refused, completed atomic.Int64
			var once sync.Once
			defer waiters.Wait()
			defer cancel()
			const each = 150
			for _, r := range c.replicas {
				for range each {
					client, err := api.New([]string{r.api}, append(slices.Clip(r.options), api.WithRetryTimeout(hangTimeout))...)
					if err != nil {
						t.Fatal(err)
					}
					waiters.Go(func() {
						defer client.Close()
						switch _, err := client.Wait(ctx, core.JobRef{ID: job}); {
						case err == nil:
							completed.Add(1)
						case core.KindOf(err) == core.Exhausted:
							refused.Add(1)
						case ctx.Err() == nil:
							once.Do(func() { t.Errorf("wait: %v", err) })
						}
					})
				}
			}
			eventually(t, hangTimeout, "the surplus clients are refused", func() bool { return refused.Load() >= 3*(each-35) })

			for _, r := range c.replicas {
				before := r.metric(t, `rowel_raft_index{of="snapshot"}`)
				eventually(t, hangTimeout, r.name+" writes a snapshot", func() bool {
					return r.metric(t, `rowel_raft_index{of="snapshot"}`) > before
				})
				eventually(t, hangTimeout, r.name+" is ready", r.ready)
			}
			c.leader() // asks for the status on new connections
			c.addAgent("n1", 1)
			waiters.Wait()
			if completed.Load() == 0 {
				t.Error("no client saw the job end")
			}
			eventually(t, hangTimeout, "a new client is served", func() bool {
				client, err := api.New(c.addresses(), append(slices.Clip(c.secure.options()), api.WithRetryTimeout(hangTimeout))...)
				if err != nil {
					t.Fatal(err)
				}
				defer client.Close()
				_, err = client.Wait(ctx, core.JobRef{ID: job})
				return err == nil
			})
			for _, r := range c.replicas {
				if log := r.log.String(); strings.Contains(log, "too many open files") || !strings.Contains(log, "limit on open files is low") {
					t.Errorf("%s ran out of descriptors, or did not warn of its limit", r.name)
				}
			}
		})
	}
}
