package e2e

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/rowelhq/rowel/test/testguest"
)

// ownCodeCache replaces a stopped controller's link to the shared cache with a directory, which has a link to each entry.
func (r *replica) ownCodeCache() (dir string) {
	r.t.Helper()
	dir, shared := filepath.Join(r.data, "cache"), testguest.CodeCache(r.t)
	entries, err := filepath.Glob(filepath.Join(shared, "*"))
	err = errors.Join(err, os.Remove(dir), os.Mkdir(dir, 0o700))
	for _, entry := range entries {
		err = errors.Join(err, os.Symlink(entry, filepath.Join(dir, filepath.Base(entry))))
	}
	if err != nil {
		r.t.Fatal(err)
	}
	return dir
}

func TestCacheLosesTheCodeOfARemovedPlugin(t *testing.T) {
	t.Parallel()
	const kept, removed = "plugins/admission/limits", "plugins/admission/require-account"
	c := newCluster(t, 1, "")
	rule := c.install(t, testguest.File(t, removed))
	c.rowel("plugin", "activate", rule.String())
	c.rowel("plugin", "activate", c.install(t, testguest.File(t, kept)).String())
	r := c.replicas[0]
	r.stop()
	cache := r.ownCodeCache()
	r.start()
	eventually(t, hangTimeout, "the controller is ready", r.ready)
	hasCode := func(dir string) bool {
		_, err := os.Stat(filepath.Join(cache, fmt.Sprintf("%x", sha256.Sum256(testguest.Module(t, dir)))))
		return err == nil
	}
	if !hasCode(kept) || !hasCode(removed) {
		t.Fatal("the cache lacks the code of an active plugin")
	}

	c.rowel("plugin", "deactivate", rule.Name)
	if err := c.client.RemovePlugin(t.Context(), rule); err != nil {
		t.Fatal(err)
	}
	eventually(t, hangTimeout, "the removed plugin's code is deleted", func() bool { return !hasCode(removed) })
	if !hasCode(kept) {
		t.Error("the code of the active plugin was deleted too")
	}
}
