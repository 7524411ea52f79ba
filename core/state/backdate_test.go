package state

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestOutageIsNotBilled(t *testing.T) {
	const s = time.Second
	for name, test := range map[string]struct {
		endedAt, ran time.Duration // as reported, 100 s after the start
		start, end   time.Duration
	}{
		"late report":         {8 * s, 8 * s, 0, 8 * s},
		"late launch":         {58 * s, 8 * s, 50 * s, 58 * s},
		"clock set back":      {-time.Hour, 8 * s, 0, 8 * s},
		"clock set forward":   {time.Hour, 8 * s, 92 * s, 100 * s},
		"older shim":          {8 * s, 0, 0, 8 * s},
		"impossible run time": {8 * s, time.Hour, 0, 100 * s},
	} {
		r := newReplica(t)
		r.addNode("n1", 8, 0)
		r.bill(func(*core.ClusterSpec) {})
		id := r.runFor("ann", "", "n1")
		start := r.View().Job(id).StartedAt
		r.now = r.now.Add(99 * s)
		r.apply(core.ReportJobs{Reports: []core.JobReport{
			{Job: id, Attempt: 1, State: core.JobCompleted, EndedAt: start.Add(test.endedAt), Ran: test.ran},
		}})
		ended := r.View().Job(id)
		want(t, name, []time.Duration{ended.StartedAt.Sub(start), ended.EndedAt.Sub(start)}, []time.Duration{test.start, test.end})
		want(t, name+": cost", r.costs()[r.View().Rules().Payer(ended.Spec)], uint64((test.end-test.start)/s))
	}
}

func TestJobOfALostNodeEndsAtItsLastHeartbeat(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 8, 0)
	r.bill(func(*core.ClusterSpec) {})
	id := r.runFor("ann", "", "n1")
	heard := r.View().Job(id).StartedAt.Add(5 * time.Second)
	r.now = r.now.Add(30 * time.Second)
	r.apply(core.SuspendJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{whole(id)}}, By: "root"})
	r.now = r.now.Add(30 * time.Second)
	r.apply(core.MarkNodes{Marks: []core.NodeMark{{Name: "n1", Down: true, HeardAt: heard}}})
	ended := r.View().Job(id)
	want(t, "end", ended.EndedAt, heard)
	want(t, "suspended", ended.Paused().Earlier, 0)
	want(t, "cost", r.costs()[r.View().Rules().Payer(ended.Spec)], 5)
}
