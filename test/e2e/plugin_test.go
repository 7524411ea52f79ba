package e2e

import (
	"bytes"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// TestInstalledPluginsOutliveTheLeader installs plugins through a controller that does
// not lead, kills the leader in the middle of the stream of them, and starts it again:
// everyone has each plugin that was acknowledged, once.
func TestInstalledPluginsOutliveTheLeader(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, "")
	leader := c.leader()
	follower := c.replicas[(c.indexOf(leader)+1)%3]
	client, err := api.New([]string{follower.api}, api.WithRetryTimeout(time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	var installed []string
	killed := make(chan struct{})
	for i, name := range []string{"lie", "loop", "trap"} {
		module, err := os.ReadFile(buildPolicy(t, name))
		if err != nil {
			t.Fatal(err)
		}
		if i == 1 {
			go func() {
				defer close(killed)
				time.Sleep(50 * time.Millisecond) // a fault at some moment of the installation, whichever it hits
				leader.kill()
			}()
		}
		plugin, _, err := client.InstallPlugin(t.Context(), module, "", "", nil)
		if err != nil {
			t.Fatalf("install %s: %v", name, err)
		}
		if _, again, err := client.InstallPlugin(t.Context(), bytes.Clone(module), plugin.SHA256, "", nil); err != nil || !again {
			t.Errorf("install %s again: duplicate %v, %v", name, again, err)
		}
		installed = append(installed, plugin.SHA256)
	}
	<-killed
	leader.start()
	slices.Sort(installed)
	for _, r := range c.replicas {
		eventually(t, hangTimeout, r.name+" is ready", r.ready)
		if got := pluginsOf(t, r); !slices.Equal(got, installed) {
			t.Errorf("%s has the plugins %v, want %v", r.name, got, installed)
		}
	}
	_, _, err = client.InstallPlugin(t.Context(), []byte("#!/bin/sh\n"), "", "", nil)
	if core.KindOf(err) != core.Invalid {
		t.Errorf("a script is refused with %v", err)
	}
}

// pluginsOf returns the SHA-256s of what is installed, as one controller says, in order.
func pluginsOf(t *testing.T, r *replica) []string {
	t.Helper()
	client, err := api.New([]string{r.api}, api.WithRetryTimeout(10*time.Second))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	list, err := client.Plugins(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, plugin := range list.Plugins {
		got = append(got, plugin.SHA256)
	}
	slices.Sort(got)
	return got
}
