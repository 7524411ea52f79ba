package dispatch_test

import (
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func TestEndOfAJobWaitsForOtherNodesThatMayHaveTasks(t *testing.T) {
	for name, test := range map[string]struct {
		end               core.JobState
		olderAgent, waits bool
	}{
		"cancelled":     {end: core.JobCancelled, waits: true},
		"out of time":   {end: core.JobTimeout, waits: true},
		"out of memory": {end: core.JobOutOfMemory, waits: true},
		"exited":        {end: core.JobCompleted, waits: true},
		"failed":        {end: core.JobFailed, waits: true},
		"older agent":   {end: core.JobCancelled, olderAgent: true},
	} {
		t.Run(name, func(t *testing.T) {
			inRoom(t, func(t *testing.T, r *room) {
				r.confirmsEnds = !test.olderAgent
				n1, n2 := r.connect("n1", "a"), r.connect("n2", "b")
				id := r.start("n1", "n2")
				n1.launched()
				if test.end == core.JobCancelled {
					r.cancel(id)
					n1.terminated()
				}
				n1.report(test.end, id)
				if test.waits {
					if order := n2.next(); !order.GetTerminate().GetConfirm() {
						t.Fatalf("n2 was told %v, want to confirm the end", order)
					}
					n1.nothing()
					if got := r.job(id).State; got != core.JobCompleting {
						t.Errorf("the job is %v before n2 has answered", got)
					}
					n2.sayReports(&wire.JobReports{Cleared: running(id)})
				}
				n1.acked()
				if got := r.job(id).State; got != test.end {
					t.Errorf("the job is %v, want %v", got, test.end)
				}
			})
		})
	}
}
