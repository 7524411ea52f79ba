package dispatch_test

import (
	"fmt"
	"testing"
	"time"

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

func TestSlowestNodeDoesNotHoldTheOthers(t *testing.T) {
	busy := func(r *room) string {
		time.Sleep(3 * time.Second)
		return fmt.Sprint(r.store.View().Node("n1").Jobs, r.store.View().Node("n2").Jobs, r.store.View().Node("n3").Jobs)
	}
	for name, test := range map[string]struct {
		firstHangs bool
		want       string
	}{"another node hangs": {false, "0 0 1"}, "the first node hangs": {true, "1 0 1"}} {
		t.Run(name, func(t *testing.T) {
			inRoom(t, func(t *testing.T, r *room) {
				r.confirmsEnds = true
				n1, n2 := r.connect("n1", "a"), r.connect("n2", "b")
				r.connect("n3", "c")
				id := r.start("n1", "n2", "n3")
				n1.launched()
				if test.firstHangs {
					r.cancel(id)
				} else {
					n1.report(core.JobCompleted, id)
				}
				if got := busy(r); got[2:] != "1 1" {
					t.Errorf("the jobs on the nodes are %s before n2 has answered", got)
				}
				if order := n2.next(); !order.GetTerminate().GetConfirm() {
					t.Fatalf("n2 was told %v, want to confirm the end", order)
				}
				n2.sayReports(&wire.JobReports{Cleared: running(id)})
				if got := busy(r); got != test.want || r.job(id).State != core.JobCompleting {
					t.Errorf("the job is %v, and the jobs on the nodes are %s, want %s", r.job(id).State, got, test.want)
				}
			})
		})
	}
}
