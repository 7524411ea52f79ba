package test

import (
	"bytes"
	"context"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core/api"
)

// period is a span of the test's own clock.
type period struct{ from, until time.Time }

// rollbacks holds the periods from a save until its restore. The restore undoes their writes.
type rollbacks struct {
	running sync.Mutex // held during a restore: a second upload would replace its own

	mu      sync.Mutex
	periods []period // guarded by mu
	pending int      // guarded by mu; restores without an outcome yet
}

func (r *rollbacks) inProgress() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.pending > 0
}

// touch reports whether a restore may have undone what happened in a period.
func (r *rollbacks) touch(p period) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.periods, func(q period) bool { return p.from.Before(q.until) && q.from.Before(p.until) })
}

// restoreSnapshot saves a snapshot, and restores it at the fault's end. In between, exports may fail.
func (c *chaos) restoreSnapshot(f chaosFault) func() {
	repair := func() {}
	if f.variant%3 > 0 {
		repair = c.failExports(f)
	}
	var saved bytes.Buffer
	began := time.Now()
	ctx, cancel := timeout(c.t, 3*time.Second)
	defer cancel()
	if err := c.client.SaveSnapshot(ctx, false, func(int64) (io.Writer, error) { saved.Reset(); return &saved, nil }); err != nil {
		c.logf("save a snapshot: error %v", err)
		return repair
	}
	r := &c.rollbacks
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.pending++
		c.operator.Go(func() {
			defer repair()
			c.restoreUntilDone(saved.Bytes())
			r.mu.Lock()
			defer r.mu.Unlock()
			r.periods, r.pending = append(r.periods, period{began, time.Now()}), r.pending-1
		})
	}
}

// restoreUntilDone repeats a restore until it succeeds, since one with an unknown outcome could take effect at any time.
func (c *chaos) restoreUntilDone(snapshot []byte) {
	c.rollbacks.running.Lock()
	defer c.rollbacks.running.Unlock()
	all, cancel := timeout(c.t, chaosRecovery)
	defer cancel()
	for {
		ctx, cancel := context.WithTimeout(all, 10*time.Second)
		restored, err := c.client.RestoreSnapshot(ctx, snapshot, api.RestoreOptions{}, nil)
		cancel()
		c.logf("restore: %+v, error %v", restored, err)
		if err == nil {
			return
		}
		if !waitFor(all, 300*time.Millisecond) {
			c.t.Errorf("no restore succeeded within %s: %v", chaosRecovery, err)
			return
		}
	}
}

// rolledBack reports whether a restore may have removed a job or queued it again.
func (l *chaosLoad) rolledBack(job chaosJob) bool {
	life := period{job.submitted, time.Now()}
	ended, found := l.readMark(job.name, scriptEnded, 0)
	if _, again := l.readMark(job.name, scriptBegan, 1); found && !again && !l.lostItsNode(nil, job.submitted) {
		life.until = slices.MaxFunc([]time.Time{ended.at, job.acknowledged}, time.Time.Compare)
		if began, _ := l.readMark(job.name, scriptBegan, 0); began.at.After(life.until) { // a restore has reset the count
			life.until = began.at
		}
	}
	return l.rollbacks.touch(life)
}
