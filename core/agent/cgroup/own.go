package cgroup

import (
	"os"
	"path/filepath"
	"strings"
	"time"
)

// Own is the cgroup of the job that this process belongs to. Its methods need no privileges. Outside such a cgroup it has
// no limits, and counts nothing.
type Own struct {
	memory, pids string // directories; empty: the controller is missing
	unified      bool
}

// FindOwn returns this process's cgroup.
func FindOwn() Own {
	text, _ := os.ReadFile("/proc/self/cgroup")
	return parseOwn(string(text), unifiedMount)
}

func parseOwn(text, mount string) (own Own) {
	for line := range strings.Lines(text) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		switch {
		case len(fields) < 3 || !strings.HasPrefix(filepath.Base(fields[2]), "rowel-"):
		case fields[1] == "memory":
			own.memory = filepath.Join(mount, "memory", fields[2])
		case fields[1] == "pids":
			own.pids = filepath.Join(mount, "pids", fields[2])
		case fields[1] == "":
			dir := filepath.Join(mount, fields[2])
			return Own{memory: dir, pids: dir, unified: true}
		}
	}
	return own
}

// OwnOOMKills returns the OOMKills of this process's cgroup.
func OwnOOMKills() uint64 { return FindOwn().OOMKills() }

// OOMKills returns how many of the job's processes the kernel has killed for lack of memory.
func (o Own) OOMKills() uint64 {
	if o.unified {
		return figureOf(o.memory, "memory.events", "oom_kill ")
	}
	return figureOf(o.memory, "memory.oom_control", "oom_kill ")
}

// RefusedForks returns how often the job has reached its limit on processes.
func (o Own) RefusedForks() uint64 { return figureOf(o.pids, "pids.events", "max ") }

// MemoryLimit returns the job's bytes of memory, or 0 without a limit.
func (o Own) MemoryLimit() uint64 {
	if o.unified {
		return figureOf(o.memory, "memory.max", "")
	}
	const unlimited = 1 << 62 // version 1 shows the highest number of pages
	if limit := figureOf(o.memory, "memory.limit_in_bytes", ""); limit < unlimited {
		return limit
	}
	return 0
}

// ProcessLimit returns how many processes and threads the job may have, or 0 without a limit.
func (o Own) ProcessLimit() uint64 { return figureOf(o.pids, "pids.max", "") }

func figureOf(dir, file, key string) uint64 {
	if dir == "" {
		return 0
	}
	return figure(dir, file, key)
}

// pollInterval is how often Watch looks at the memory of version 1, whose notifications need privileges.
const pollInterval = time.Second

// Watch blocks until done is closed. It calls check whenever the job may have reached its limit on memory or on processes,
// possibly from several goroutines at once.
func (o Own) Watch(done <-chan struct{}, check func()) {
	var poll <-chan time.Time
	if file, err := os.Open(filepath.Join(o.memory, "memory.events")); o.memory != "" && err == nil {
		defer file.Close()
		go follow(file, check)
	} else if o.MemoryLimit() > 0 {
		poll = time.Tick(pollInterval)
	}
	if file, err := os.Open(filepath.Join(o.pids, "pids.events")); o.pids != "" && err == nil {
		defer file.Close()
		go follow(file, check)
	}
	for {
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
