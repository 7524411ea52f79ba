package main

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/prometheus/procfs"
)

// A run stops before it leaves the machine less than these.
const (
	memoryReserve = 1 << 30
	diskReserve   = 1 << 30
)

var proc, _ = procfs.NewDefaultFS() // without /proc, checkFree fails

// mostNodes returns how many agents this process can simulate. Each has a connection to every controller.
func mostNodes() int {
	var files syscall.Rlimit
	_ = syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files) // fails only for an unknown resource
	return (int(min(files.Max, 1<<30)) - 1000) / controllers
}

// checkMachine compares a generous estimate of a run's needs with the machine.
func checkMachine(o options) error {
	if o.Nodes > mostNodes() {
		return fmt.Errorf("the open file limit allows %d nodes, not %d: raise ulimit -Hn, or lower -nodes", mostNodes(), o.Nodes)
	}
	jobs, nodes := float64(o.Jobs), float64(o.Nodes)
	return checkFree(os.TempDir(), controllers*jobs*(3<<10)+nodes*(400<<10), controllers*jobs*(8<<10))
}

// checkFree returns an error unless that many bytes of memory and of disk in dir are free, besides the reserves.
func checkFree(dir string, memory, disk float64) error {
	info, err := proc.Meminfo()
	if err != nil {
		return err
	}
	if free, need := float64(*info.MemAvailableBytes), memory+memoryReserve; free < need {
		return fmt.Errorf("out of memory: %.0f MB are available, %.0f MB are required: lower -jobs or -nodes", free/1e6, need/1e6)
	}
	var stat syscall.Statfs_t
	if err := syscall.Statfs(dir, &stat); err != nil {
		return fmt.Errorf("read the free space of %s: %w", dir, err)
	}
	if free, need := float64(stat.Bavail)*float64(stat.Bsize), disk+diskReserve; free < need {
		return fmt.Errorf("out of disk space: %s has %.0f MB, %.0f MB are required: set TMPDIR, or lower -jobs", dir, free/1e6, need/1e6)
	}
	return nil
}

// stolenSeconds returns the CPU time that a hypervisor has withheld from this machine since its boot.
func stolenSeconds() float64 {
	stat, _ := proc.Stat()
	return stat.CPUTotal.Steal
}

// diskUsage returns the bytes allocated below dir. Files that disappear meanwhile are left out.
func diskUsage(dir string) (bytes float64) {
	_ = filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error {
		var stat syscall.Stat_t
		if syscall.Lstat(path, &stat) == nil {
			bytes += float64(stat.Blocks) * 512
		}
		return nil
	})
	return bytes
}
