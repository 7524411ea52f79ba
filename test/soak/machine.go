package main

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// A run stops before it leaves the machine less than these.
const (
	memoryReserve = 1 << 30
	diskReserve   = 1 << 30
)

// checkMachine compares a generous estimate of a run's needs with the machine.
func checkMachine(o options) error {
	var files syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files); err != nil {
		return err
	}
	if need := uint64(o.Nodes + 1000); files.Max < need {
		return fmt.Errorf("the open file limit is %d, and %d nodes require %d: raise ulimit -Hn, or lower -nodes", files.Max, o.Nodes, need)
	}
	jobs, nodes := float64(o.Jobs), float64(o.Nodes)
	return checkFree(os.TempDir(), controllers*jobs*(3<<10)+nodes*(400<<10), controllers*jobs*(8<<10))
}

// checkFree returns an error unless that many bytes of memory and of disk in dir are free, besides the reserves.
func checkFree(dir string, memory, disk float64) error {
	if free, need := procBytes("/proc/meminfo", "MemAvailable:"), memory+memoryReserve; free < need {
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

// procBytes returns a field that the kernel gives in KiB, or 0 if the process has exited.
func procBytes(file, field string) float64 {
	text, _ := os.ReadFile(file)
	_, rest, _ := strings.Cut(string(text), field)
	var kib float64
	_, _ = fmt.Sscan(rest, &kib)
	return kib * 1024
}

// stolenSeconds returns the CPU time that a hypervisor has withheld from this machine since its boot.
func stolenSeconds() float64 {
	text, _ := os.ReadFile("/proc/stat")
	fields := strings.Fields(string(text))
	if len(fields) < 9 {
		return 0
	}
	ticks, _ := strconv.ParseFloat(fields[8], 64) // steal of all CPUs, in hundredths of a second
	return ticks / 100
}

// groupUsage returns the CPU seconds, RSS and anonymous RSS of a process group: a controller and its guard.
func groupUsage(group int) (cpu, resident, anonymous float64) {
	processes, _ := filepath.Glob("/proc/[0-9]*")
	for _, dir := range processes {
		stat, _ := os.ReadFile(dir + "/stat")
		fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
		if len(fields) < 13 || fields[2] != strconv.Itoa(group) {
			continue
		}
		for _, field := range fields[11:13] { // utime and stime, in hundredths of a second
			ticks, _ := strconv.ParseFloat(field, 64)
			cpu += ticks / 100
		}
		resident += procBytes(dir+"/status", "VmRSS:")
		anonymous += procBytes(dir+"/status", "RssAnon:")
	}
	return cpu, resident, anonymous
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
