package agent

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/gpu"
	"github.com/rowelhq/rowel/core/agent/internal/sysfs"
	"github.com/rowelhq/rowel/core/internal/retry"
)

// An agent detects GPUs once, at its start. A node that registers without the GPUs that it had is drained, so after a
// boot it first waits for their driver. If that loads even later, the agent must start again.

const (
	driverWait     = 5 * time.Minute // after the boot; half of the default health.reboot_timeout
	driverInterval = 2 * time.Second
)

// driverTools show that a vendor's driver is installed.
var driverTools = map[string][]string{gpu.NVIDIA: {"nvidia-smi"}, gpu.AMD: {"amd-smi", "rocm-smi"}}

// awaitedGPUs returns the cards that the node may offer once their driver has loaded.
func awaitedGPUs(cfg Config, root *sysfs.Root) []gpu.GPU {
	if gres := cfg.Capacity.Gres; cfg.NoGres || (gres != "" && !namesGPUs(gres)) {
		return nil
	}
	return gpu.Awaited(root, cfg.Hardware.GPUVendor)
}

func namesGPUs(gres core.Gres) bool { return gres.Count(core.GresGPU)+gres.Count(core.GresShard) > 0 }

func (h Hardware) open() *sysfs.Root { return sysfs.Open(cmp.Or(h.Root, "/")) }

// AwaitDrivers waits while the machine has just booted and a GPU's driver is expected. Call it before New. Its error is
// that of ctx.
func AwaitDrivers(ctx context.Context, cfg Config, logger hclog.Logger) error {
	isExpected := func(card gpu.GPU) bool {
		return namesGPUs(cfg.Capacity.Gres) || slices.ContainsFunc(driverTools[card.Vendor], isInstalled)
	}
	isLoading := func() bool { return slices.ContainsFunc(awaitedGPUs(cfg, cfg.Hardware.open()), isExpected) }
	up, known := uptime(cfg.Hardware.open())
	if !known || up >= driverWait || !isLoading() {
		return nil
	}
	logger.Info("waiting for the GPU driver", "duration", (driverWait - up).Round(time.Second))
	waiting, cancel := context.WithTimeout(ctx, driverWait-up)
	defer cancel()
	for isLoading() {
		if !retry.Sleep(waiting, driverInterval) {
			break
		}
	}
	return ctx.Err()
}

// AwaitLateDriver returns true once a driver has taken GPUs that had none when the agent was made, and false when ctx is
// done. Only a new agent offers them.
func (a *Agent) AwaitLateDriver(ctx context.Context) bool {
	atStart := len(a.shares.awaited)
	if atStart == 0 {
		<-ctx.Done()
		return false
	}
	for last := atStart; retry.Sleep(ctx, driverInterval); {
		left := len(awaitedGPUs(a.cfg, a.cfg.Hardware.open()))
		if left < atStart && left == last { // a driver takes its cards one by one
			return true
		}
		last = left
	}
	return false
}

func uptime(root *sysfs.Root) (_ time.Duration, known bool) {
	first, _, _ := strings.Cut(root.Read("proc/uptime"), " ")
	seconds, err := strconv.ParseFloat(first, 64)
	return time.Duration(seconds * float64(time.Second)), err == nil
}

func isInstalled(tool string) bool {
	return slices.ContainsFunc(filepath.SplitList(toolPath()), func(dir string) bool {
		_, err := os.Stat(filepath.Join(dir, tool))
		return err == nil
	})
}
