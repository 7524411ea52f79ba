package agent

import (
	"fmt"
	"os"
	"runtime"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/internal/gpu"
	"github.com/rowelhq/rowel/core/agent/internal/sysfs"
)

// measureMemory returns the memory of the CPUs, and that of the GPUs which the kernel counts with it.
func measureMemory(root *sysfs.Root) (mib, gpuMiB uint64, err error) {
	meminfo := root.Read("proc/meminfo")
	if meminfo == "" && root.Dir != "/" {
		return measureMemory(sysfs.Open("/"))
	}
	for _, node := range gpu.MemoryNodes(root) {
		text := root.Read(fmt.Sprintf("sys/devices/system/node/node%d/meminfo", node))
		size, _ := memTotalMiB([]byte(strings.ReplaceAll(text, fmt.Sprintf("Node %d ", node), ""))) // 0 while it is offline
		gpuMiB += size
	}
	if mib, err = memTotalMiB([]byte(meminfo)); gpuMiB >= mib { // CPUs and GPU have one memory
		return mib, 0, err
	}
	return mib - gpuMiB, gpuMiB, nil
}

// tmpMiB returns the size of the file system of /tmp.
func tmpMiB() (mib uint64, known bool) {
	var tmp unix.Statfs_t
	err := unix.Statfs("/tmp", &tmp)
	return tmp.Blocks * uint64(tmp.Bsize) >> 20, err == nil
}

func memTotalMiB(meminfo []byte) (uint64, error) {
	for line := range strings.Lines(string(meminfo)) {
		fields := strings.Fields(line)
		if len(fields) < 2 || fields[0] != "MemTotal:" {
			continue
		}
		kib, err := strconv.ParseUint(fields[1], 10, 64)
		if err != nil {
			return 0, fmt.Errorf("MemTotal in /proc/meminfo: %w", err)
		}
		return kib / 1024, nil
	}
	return 0, fmt.Errorf("/proc/meminfo has no MemTotal")
}

// loadAverage returns the one-minute load, 0 if the system does not tell.
func loadAverage() float64 {
	text, _ := os.ReadFile("/proc/loadavg")
	first, _, _ := strings.Cut(string(text), " ")
	load, _ := strconv.ParseFloat(first, 64) // 0 without the file
	return load
}

// freeMemoryMiB returns the memory that the operating system does not use, or 0 if that is unknown.
func freeMemoryMiB() uint64 {
	var info unix.Sysinfo_t
	if unix.Sysinfo(&info) != nil {
		return 0
	}
	return uint64(info.Freeram) * uint64(info.Unit) >> 20
}

// osName returns such as "linux 6.18.0 amd64".
func osName() string {
	var name unix.Utsname
	if err := unix.Uname(&name); err != nil {
		return runtime.GOOS + " " + runtime.GOARCH
	}
	return runtime.GOOS + " " + unix.ByteSliceToString(name.Release[:]) + " " + runtime.GOARCH
}
