package shim

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core/agent/spool"
)

func TestResultsAreSyncedSoonAndBeforeTheShimExits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		synced, began := make(chan time.Duration, 2), time.Now()
		syncer := newRecordSyncer(func(spool.Attempt) { synced <- time.Since(began) })
		syncer.schedule(spool.Attempt{Job: 1})
		first := <-synced
		syncer.schedule(spool.Attempt{Job: 2})
		syncer.close()
		if first != syncDelay || len(synced) != 1 || <-synced != syncDelay {
			t.Errorf("the first record was synced after %v, want %v and the second one at the exit", first, syncDelay)
		}
	})
}
