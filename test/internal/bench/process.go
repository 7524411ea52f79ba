package bench

import (
	"slices"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// Group returns the processes of a process group, such as a controller and its guard.
func Group(id int) procfs.Procs {
	all, _ := procfs.AllProcs() // Isolate has mounted /proc
	return slices.DeleteFunc(all, func(p procfs.Proc) bool {
		group, _ := unix.Getpgid(p.PID) // it may have exited
		return group != id
	})
}

// Usage is the resource use of some processes.
type Usage struct {
	CPU                 float64 // seconds since they started
	Resident, Anonymous float64 // bytes; the files that they all map count once
}

// UsageOf leaves out the processes that have exited.
func UsageOf(processes procfs.Procs) (u Usage) {
	var mapped uint64
	for _, p := range processes {
		// The clock of clock_getcpuclockid(3) sums schedstat's run time over all threads, including finished ones.
		var clock unix.Timespec
		_ = unix.ClockGettime(int32(^p.PID<<3|2), &clock)
		u.CPU += float64(clock.Nano()) / 1e9
		status, _ := p.NewStatus()
		u.Anonymous += float64(status.RssAnon)
		mapped = max(mapped, status.RssFile+status.RssShmem)
	}
	u.Resident = u.Anonymous + float64(mapped)
	return u
}
