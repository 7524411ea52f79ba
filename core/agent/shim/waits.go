package shim

import (
	"errors"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/internal/procfs"
	"github.com/rowelhq/rowel/core/agent/internal/userfs"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	// A call or a process waits for a path if it has done so for this long.
	waitTime = 500 * time.Millisecond

	inspectionTime = time.Second // beyond waitTime
	maxPathWaits   = 8
)

// pathWaits returns the paths that the shim or the job's processes wait for.
func (j *job) pathWaits() (waits []*wire.ProcessWait) {
	for _, path := range j.calls.Waiting(waitTime) {
		waits = append(waits, &wire.ProcessWait{Path: path})
	}
	const inspected = "/proc"
	if len(waits) > 0 || len(j.inspections.Abandoned()) > 0 {
		return waits
	}
	uid := j.info.Spec.UID
	blocked, _ := userfs.Get(j.inspections.Within(waitTime+inspectionTime), inspected, func() ([]procfs.PathWait, error) {
		return procfs.PathWaits(procfs.Trees([]int{os.Getpid()})[0][1:], uid, waitTime), nil
	})
	hangingOutput := sync.OnceValue(j.hangingOutput)
	for _, wait := range blocked[:min(len(blocked), maxPathWaits)] {
		if wait.Path == "" { // every process closes the job's output when it exits
			wait.Path = hangingOutput()
		}
		if wait.Path != "" {
			waits = append(waits, &wire.ProcessWait{Name: wait.Name, Path: wait.Path})
		}
	}
	return waits
}

// hangingOutput returns an output file of the job whose server does not answer, or "".
func (j *job) hangingOutput() string {
	if earlier := j.probes.Abandoned(); len(earlier) > 0 {
		return earlier[0]
	}
	j.mu.Lock()
	files := j.parked
	j.mu.Unlock()
	for file, parked := range files {
		err := j.probes.Within(waitTime).Do(parked.name, func() error { return unix.Fstatfs(int(file.Fd()), new(unix.Statfs_t)) })
		if errors.As(err, new(*userfs.HangError)) {
			return parked.name
		}
	}
	return ""
}
