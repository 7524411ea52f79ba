package plugin

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"go.uber.org/goleak"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
	"github.com/rowelhq/rowel/test/testguest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// zooModule returns a policy that misbehaves as the seed of its input says.
func zooModule(t testing.TB) []byte { return testguest.Module(t, "core/plugin/testdata/zoo") }

// load loads a module that must be accepted.
func load(t testing.TB, module []byte, limits Limits) *Plugin {
	t.Helper()
	return loadWith(t, Config{CacheDir: cacheFor(t, module)}, module, limits)
}

func loadWith(t testing.TB, cfg Config, module []byte, limits Limits) *Plugin {
	t.Helper()
	host, err := Open(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	p, err := host.Load(t.Context(), t.Name(), module, limits)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := p.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	return p
}

// refuse loads a module that must not be accepted and returns the error.
func refuse(t *testing.T, module []byte, limits Limits) error {
	t.Helper()
	host, err := Open(t.Context(), Config{CacheDir: cacheFor(t, module)})
	if err != nil {
		t.Fatal(err)
	}
	p, err := host.Load(t.Context(), "bad.wasm", module, limits)
	if err == nil {
		_ = p.Close(context.Background())
		t.Fatal("the module was accepted")
	}
	return err
}

// picture is a small cluster; the zoo takes the seed as what to do.
func picture(seed uint64) *abi.Picture {
	p := sdktest.New().Nodes(2, 8, 1000).
		Queue(sdktest.Job{ID: 1, CPUs: 4, Limit: time.Hour}, sdktest.Job{ID: 2}, sdktest.Job{ID: 3}).Picture()
	p.Cycle, p.Seed = 42, seed
	return p
}

// recorder is a logger that keeps what it is told.
func recorder() (hclog.Logger, *strings.Builder) {
	var response strings.Builder
	return hclog.New(&hclog.LoggerOptions{Output: &response, Level: hclog.Debug, DisableTime: true}), &response
}

// cacheFor returns the shared code cache for a Go guest. Small modules get none, so that every run validates them.
func cacheFor(t testing.TB, module []byte) string {
	if len(module) < 1<<20 {
		return ""
	}
	return testguest.CodeCache(t)
}
