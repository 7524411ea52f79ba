package dispatch_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func TestOrdersTellANodeOfAllSuspensions(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		a := r.connect("n1", "first")
		id := r.start("n1")
		a.launched()
		r.suspend(id)
		if order := a.next().GetSuspend(); order.GetSinceUnixNano() != r.job(id).Paused().Since.UnixNano() {
			t.Errorf("the suspension is %v", order)
		}
		r.skipped = time.Minute
		r.resume(id)
		if order := a.next().GetSuspend(); order.GetSinceUnixNano() != 0 || time.Duration(order.GetEarlierNanoseconds()) < time.Minute {
			t.Errorf("the resumption is %v", order)
		}
	})
}

func TestLastOrderCorrectsAllComponentsThatContinue(t *testing.T) {
	const minute = int64(time.Minute)
	for name, test := range map[string]struct {
		savedSuspended bool
		since          time.Duration // until now; 0: it is not suspended
		earlier        int64
		job            core.JobID // added to the leader's ID
		attempt        uint32     // added to the first
		isGone         bool
		want           string
	}{
		"resumed":                 {savedSuspended: true, earlier: 7 * minute, want: "RUNNING 7m0s"},
		"suspended":               {since: 5 * time.Minute, want: "RUNNING 5m0s"},
		"suspended again":         {since: 5 * time.Minute, earlier: 2 * minute, want: "RUNNING 7m0s"},
		"suspended in the future": {since: -5 * time.Minute, earlier: 2 * minute, want: "RUNNING 2m0s"},
		"as saved":                {savedSuspended: true, since: 5 * time.Minute, want: "SUSPENDED 0s"},
		"older than the save":     {since: 5 * time.Minute, earlier: -minute, want: "RUNNING 0s"},
		"of another attempt":      {earlier: 7 * minute, attempt: 1, want: "RUNNING 0s"},
		"of an unknown job":       {earlier: 7 * minute, job: 90, want: "RUNNING 0s"},
		"without its processes":   {earlier: 7 * minute, isGone: true, want: "COMPLETING 0s"},
	} {
		inRoom(t, func(t *testing.T, lost *room) {
			r := rebuildAfter(lost, func() {
				lost.startOnBoth()
				if test.savedSuspended {
					lost.suspend(savedLeader)
				}
			})
			defer r.stop()
			r.skipped = time.Hour
			order := &wire.SuspendJob{Job: uint64(savedLeader + test.job), Attempt: 1 + test.attempt, EarlierNanoseconds: test.earlier}
			if test.since != 0 {
				order.Suspended, order.SinceUnixNano = true, time.Now().Add(-test.since).UnixNano()
			}
			runs := []core.JobID{1, savedLeader + test.job, savedLeader}
			if test.isGone {
				runs = runs[:1]
			}
			r.recall("n1", &wire.Recalled{Suspensions: []*wire.SuspendJob{order}}, runs...)
			synctest.Wait()
			if got := r.stateAndSuspension(savedWorker); got != test.want {
				t.Errorf("%s: the component is %s, want %s", name, got, test.want)
			}
		})
	}
}

func TestResultWithoutAnOrderKeepsTheSavedSuspensions(t *testing.T) {
	inRoom(t, func(t *testing.T, lost *room) {
		r := rebuildAfter(lost, func() {
			lost.suspend(1)
			lost.skipped = 5 * time.Minute
			lost.resume(1)
		})
		defer r.stop()
		r.skipped = time.Hour
		r.recall("n1", r.cancelledAfter(1, 10*time.Minute, nil))
		if got := r.stateAndSuspension(1); got != "CANCELLED 5m0s" {
			t.Errorf("the job is %s", got)
		}
	})
}
