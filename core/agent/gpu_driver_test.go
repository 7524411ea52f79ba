package agent

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/gpu"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/test/testenv"
)

func TestWaitForTheDriverIsBoundedAndNeedsAReason(t *testing.T) {
	withTool := t.TempDir()
	if err := os.WriteFile(filepath.Join(withTool, "nvidia-smi"), nil, 0o755); err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		gres               core.Gres
		uptime, path, with string
		want               time.Duration
	}{
		"configured GPUs":     {gres: "gpu:1", uptime: "60.00 1.00", want: 4 * time.Minute},
		"an installed driver": {path: withTool, uptime: "60.00 1.00", want: 4 * time.Minute},
		"a driver at work":    {gres: "gpu:1", uptime: "60.00 1.00", with: "nvidia", want: 4 * time.Minute},
		"no driver installed": {uptime: "60.00 1.00"},
		"another driver":      {gres: "gpu:1", uptime: "60.00 1.00", with: "vfio-pci"},
		"other resources":     {gres: "nic:1", path: withTool, uptime: "60.00 1.00"},
		"long after the boot": {gres: "gpu:1", uptime: "300.00 1.00"},
	} {
		t.Setenv("PATH", test.path)
		if name == "no driver installed" && slices.ContainsFunc(driverTools[gpu.NVIDIA], isInstalled) {
			continue // this machine has one
		}
		tree := testenv.NewTree(t, 1, 1, 1)
		tree.Unbound(0)
		tree.Write("proc/uptime", test.uptime)
		if test.with != "" {
			tree.PCI("0000:10:00.0", test.with, 0)
		}
		synctest.Test(t, func(t *testing.T) {
			began, cfg := time.Now(), Config{Capacity: core.Resources{Gres: test.gres}, Hardware: Hardware{Root: tree.Root}}
			if err := AwaitDrivers(t.Context(), cfg, hclog.NewNullLogger()); err != nil || time.Since(began) != test.want {
				t.Errorf("%s: waited %v, want %v: %v", name, time.Since(began), test.want, err)
			}
		})
	}
}

func TestCardWithoutADriverIsDeniedAndRestartsNoAgent(t *testing.T) {
	tree := testenv.NewTree(t, 1, 1, 1)
	tree.Unbound(0)
	tree.NVIDIA(0, 0)
	tree.Unbound(1)
	cfg := Config{Capacity: core.Resources{Gres: "gpu:2"}, Hardware: Hardware{Root: tree.Root}}
	if in := inspected(t, tree.Root, cfg); in.Gres != "gpu:1" || !strings.Contains(strings.Join(in.Lacks, "\n"), "until its driver") {
		t.Errorf("got %+v", in)
	}
	a := &Agent{cfg: cfg, shares: sharesOf(t, tree, cfg)}
	a.shares.isolated = true
	share, _ := a.shares.take(spool.Attempt{Job: 1}, threadsDemand(1).with(core.CPULayout{}, "gpu:1"))
	if got := share.GetDeniedDevices(); !slices.Equal(got, []string{"195:1"}) {
		t.Errorf("denied: %v", got)
	}
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if a.AwaitLateDriver(ctx) {
			t.Error("the agent restarts without a new driver")
		}
	})

	cfg.Hardware.IsolateGPUs = new(true)
	if _, err := inspect(cfg); core.KindOf(err) != core.Unavailable {
		t.Errorf("with isolate_gpus: %v", err)
	}
}
