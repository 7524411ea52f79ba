package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"
)

// hangTimeout ends a wait whose duration the test does not assert. It is long enough for a busy machine.
const hangTimeout = 2 * time.Minute

// eventually waits until a condition holds; what names it in the failure.
func eventually(t testing.TB, limit time.Duration, what string, holds func() bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	for began := time.Now(); !holds(); {
		pause := 20 * time.Millisecond
		// Many conditions run rowel. At the full rate, that would take a core from the cluster.
		if _, benchmark := t.(*testing.B); !benchmark && limit == hangTimeout {
			pause += min(time.Since(began)/10, 200*time.Millisecond)
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			t.Fatalf("not within %v: %s", limit, what)
		}
	}
}

// waitFor waits for d or for ctx and reports whether ctx still lasts.
func waitFor(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}

// timeout returns a context of the test that ends after so long.
func timeout(t testing.TB, limit time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(t.Context(), limit)
}

func (p *process) awaitLogged(text string) {
	p.t.Helper()
	eventually(p.t, hangTimeout, "the log says "+text, func() bool { return strings.Contains(p.log.String(), text) })
}

// awaitOutput returns once a command's output has a text.
func (c *cluster) awaitOutput(text string, args ...string) {
	c.t.Helper()
	eventually(c.t, hangTimeout, fmt.Sprintf("%q prints %q", args, text), func() bool { return strings.Contains(c.rowel(args...), text) })
}

// awaitSlurmSettings returns once each controller has the leader's slurm block. Commands read it from any controller,
// and a follower learns of a change with the leader's next message.
func (c *cluster) awaitSlurmSettings() {
	c.t.Helper()
	spec, _, err := c.client.Spec(c.t.Context())
	if err != nil {
		c.t.Fatal(err)
	}
	for _, r := range c.replicas {
		local := r.root()
		eventually(c.t, hangTimeout, r.name+" has the slurm block", func() bool {
			settings, err := local.SlurmSettings(c.t.Context())
			return err == nil && reflect.DeepEqual(settings, spec.Slurm)
		})
	}
}

// awaitFile is a shell command that waits for a file.
func awaitFile(name string) string { return "until [ -e " + name + " ]; do sleep 0.05; done" }

// untilFile is a shell command that waits for a file.
func untilFile(name string) string { return "until test -e " + name + "; do sleep 0.05; done; " }

func (c *cluster) waitForFile(name string) {
	c.t.Helper()
	eventually(c.t, hangTimeout, name+" exists", func() bool {
		_, err := os.Stat(filepath.Join(c.dir, name))
		return err == nil
	})
}

// awaitFile waits until a file below the cluster's directory contains a text a number of times.
func (c *cluster) awaitFile(name, text string, times int) {
	c.t.Helper()
	eventually(c.t, hangTimeout, fmt.Sprintf("%s contains %q %d times", name, text, times), func() bool {
		content, _ := os.ReadFile(filepath.Join(c.dir, name))
		return strings.Count(string(content), text) >= times
	})
}
