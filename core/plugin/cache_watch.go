package plugin

import (
	"context"
	"errors"
	"os"
	"runtime"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/internal/cputime"
)

const (
	// A build counts as hung if it has used less than leastCPU in cacheWait. Its duration is no measure: under a CPU
	// quota a build takes minutes.
	cacheWait  = 5 * time.Second
	leastCPU   = 20 * time.Millisecond
	buildCheck = 500 * time.Millisecond
)

var errCacheHangs = errors.New("the plugin cache does not answer")

// buildProgress lets watchBuild see whether a build is making progress.
type buildProgress struct {
	thread  atomic.Int64 // the ID of the build's thread
	child   atomic.Pointer[os.Process]
	waiting atomic.Bool // for another process's build, which has a time limit
}

func (p *buildProgress) cpuTime() (used time.Duration) {
	if id := p.thread.Load(); id != 0 {
		used = cputime.Thread(int(id))
	}
	if child := p.child.Load(); child != nil {
		used += cputime.Process(child.Pid)
	}
	return used
}

// watchBuild runs a build that reads and writes the cache, and returns errCacheHangs if it stops making progress. The
// build is then abandoned, and closes its own engine.
func (h *Host) watchBuild(
	ctx context.Context, build func(context.Context, *buildProgress) (*engine, error),
) (*engine, error) {
	type result struct {
		engine *engine
		err    error
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	progress := new(buildProgress)
	built := make(chan result)
	abandoned := make(chan struct{})
	go func() {
		// The thread's CPU time must be the build's alone. The child's parent-death signal is tied to it too.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		progress.thread.Store(int64(unix.Gettid()))
		e, err := build(ctx, progress)
		select {
		case built <- result{engine: e, err: err}:
		case <-abandoned:
			h.hungBuilds.Add(-1)
			if err == nil {
				e.close(ctx)
			}
		}
	}()

	// Wait for the result while the build makes progress.
	checks := time.NewTicker(buildCheck) // it drops ticks, so a pause of this process counts as one
	defer checks.Stop()
	var last time.Duration
	for idle := time.Duration(0); idle < cacheWait; idle += buildCheck {
		select {
		case r := <-built:
			return r.engine, r.err
		case <-checks.C:
		}
		used := progress.cpuTime()
		if (used-last).Abs() >= leastCPU || progress.waiting.Load() {
			last = used
			idle = 0
		}
	}

	// Abandon it.
	h.hungBuilds.Add(1)
	close(abandoned)
	if child := progress.child.Load(); child != nil {
		_ = child.Kill() // fails only if the child has just exited
	}
	return nil, errCacheHangs
}

// CacheHangs reports whether modules are compiled without the cache, because a call on its files has not returned.
func (h *Host) CacheHangs() bool { return h.hungBuilds.Load() > 0 }
