package cgroup

import (
	"os"
	"path/filepath"
	"time"

	"github.com/rowelhq/rowel/core/agent/internal/cgroupfs"
)

// Own is the cgroup of the job that this process belongs to. Its methods need no privileges. Outside such a cgroup it has
// no limits, and counts nothing.
type Own struct {
	memory, pids string // directories; empty: the controller is missing
	unified      bool
}

// FindOwn returns this process's cgroup.
func FindOwn() Own { return parseOwn(cgroupfs.Membership("self"), unifiedMount) }

func parseOwn(text, mount string) Own {
	dirs := cgroupfs.JobDirs(text, mount)
	if dir := dirs[""]; dir != "" {
		return Own{memory: dir, pids: dir, unified: true}
	}
	return Own{memory: dirs["memory"], pids: dirs["pids"]}
}

// OwnOOMKills returns the OOMKills of this process's cgroup.
func OwnOOMKills() uint64 { return FindOwn().OOMKills() }

// OOMKills returns how many of the job's processes the kernel has killed for lack of memory. In version 1, those of a step
// count only while it runs.
func (o Own) OOMKills() uint64 {
	if o.unified || o.memory == "" {
		return cgroupfs.Figure(o.memory, "memory.events", "oom_kill ")
	}
	return cgroupfs.Dir{Path: o.memory}.OOMKills()
}

// RefusedForks returns how often the job has reached its limit on processes.
func (o Own) RefusedForks() uint64 { return cgroupfs.Figure(o.pids, "pids.events", "max ") }

// MemoryLimit returns the job's bytes of memory, or 0 without a limit.
func (o Own) MemoryLimit() uint64 {
	if o.unified {
		return cgroupfs.Figure(o.memory, "memory.max", "")
	}
	const unlimited = 1 << 62 // version 1 shows the highest number of pages
	if limit := cgroupfs.Figure(o.memory, "memory.limit_in_bytes", ""); limit < unlimited {
		return limit
	}
	return 0
}

// ProcessLimit returns how many processes and threads the job may have, or 0 without a limit.
func (o Own) ProcessLimit() uint64 { return cgroupfs.Figure(o.pids, "pids.max", "") }

// Watch blocks until done is closed. It calls check whenever the job may have reached its limit on memory or on processes,
// possibly from several goroutines at once.
func (o Own) Watch(done <-chan struct{}, check func()) {
	polls := false // the notifications of version 1 need privileges
	if file, err := os.Open(filepath.Join(o.memory, "memory.events")); o.memory != "" && err == nil {
		defer file.Close()
		go follow(file, check)
	} else {
		polls = o.MemoryLimit() > 0
	}
	if file, err := os.Open(filepath.Join(o.pids, "pids.events")); o.pids != "" && err == nil {
		defer file.Close()
		go follow(file, check)
	}
	for {
		var poll <-chan time.Time
		if polls {
			poll = cgroupfs.NextSample()
		}
		select {
		case <-poll:
			check()
		case <-done:
			return
		}
	}
}

// follow calls check at the start and after each change of a file, until that is closed. The runtime's poller is
// edge-triggered, and so reports the kernel's notifications although such a file is always readable.
func follow(file *os.File, check func()) {
	raw, err := file.SyscallConn()
	if err != nil {
		return
	}
	_ = raw.Read(func(uintptr) (done bool) {
		check()
		return false
	})
}
