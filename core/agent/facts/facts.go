// Package facts measures an agent's machine for health checks. It does not evaluate the measurements, and
// never blocks on a source that may hang.
package facts

import (
	"bytes"
	"context"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/sdk/abi"
)

// patience bounds the wait for what others have to answer: file servers, systemd.
const patience = 2 * time.Second

// Gauge measures. One measurement at a time.
type Gauge struct{ mounts mounts }

// New returns a gauge.
func New() *Gauge {
	return &Gauge{mounts: mounts{patience: patience, stat: unix.Statfs}}
}

// Measure returns what the machine says of itself, within a few seconds. What an agent knows
// better is left for it to fill in: its jobs, what it offers to them, its version, its clock.
func (g *Gauge) Measure(ctx context.Context) abi.Facts {
	facts := abi.Facts{PCI: pciDevices("/sys"), FailedUnits: failedUnits(ctx)}
	facts.Filesystems, facts.OtherFilesystems = g.mounts.measure()
	var name unix.Utsname
	if unix.Uname(&name) == nil {
		facts.Kernel = string(name.Release[:bytes.IndexByte(name.Release[:], 0)])
	}
	var system unix.Sysinfo_t
	if unix.Sysinfo(&system) == nil {
		facts.UptimeSeconds = uint64(system.Uptime)
	}
	if proc, err := procfs.NewDefaultFS(); err == nil {
		readMemory(&facts, proc)
		readLoad(&facts, proc)
	}
	return facts
}

func readMemory(to *abi.Facts, proc procfs.FS) {
	memory, err := proc.Meminfo()
	if err != nil {
		return
	}
	for _, size := range []struct {
		to **uint64
		is *uint64
	}{
		{&to.MemoryMiB, memory.MemTotalBytes},
		{&to.AvailableMiB, memory.MemAvailableBytes},
		{&to.SwapMiB, memory.SwapTotalBytes},
		{&to.SwapFreeMiB, memory.SwapFreeBytes},
	} {
		if size.is != nil {
			mebibytes := *size.is >> 20
			*size.to = &mebibytes
		}
	}
}

func readLoad(to *abi.Facts, proc procfs.FS) {
	if load, err := proc.LoadAvg(); err == nil {
		to.Load1, to.Load5, to.Load15 = load.Load1, load.Load5, load.Load15
	}
}
