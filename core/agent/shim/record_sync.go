package shim

import (
	"sync"
	"time"

	"github.com/rowelhq/rowel/core/agent/spool"
)

// syncDelay is how long a job's result may be in the page cache only. The controllers have most results by then, and
// their records are gone, so short jobs cost no disk flush.
const syncDelay = 100 * time.Millisecond

// recordSyncer writes the results of jobs to the disk in the background.
type recordSyncer struct {
	sync    func(spool.Attempt)
	closing chan struct{}
	running sync.WaitGroup
}

func newRecordSyncer(sync func(spool.Attempt)) *recordSyncer {
	return &recordSyncer{sync: sync, closing: make(chan struct{})}
}

func (r *recordSyncer) schedule(attempt spool.Attempt) {
	r.running.Go(func() {
		select {
		case <-time.After(syncDelay):
		case <-r.closing:
		}
		r.sync(attempt)
	})
}

// close syncs the scheduled records at once, and waits for that.
func (r *recordSyncer) close() {
	close(r.closing)
	r.running.Wait()
}
