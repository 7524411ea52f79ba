package dispatch_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// reportAt sends a report at a time of the node's clock, and waits until it has had its effect.
func (a *agent) reportAt(sent time.Time, report core.JobReport) {
	report.Attempt = 1
	a.say(&wire.AgentMessage{SentAt: wire.FromTime(sent), Kind: &wire.AgentMessage_Reports{
		Reports: &wire.JobReports{Reports: []*wire.JobReport{wire.FromReport(report)}},
	}})
	time.Sleep(100 * time.Millisecond)
	synctest.Wait()
}

func TestEndTimeIsCorrectedForSkewAndDelay(t *testing.T) {
	for _, skew := range []time.Duration{-time.Hour, time.Hour} {
		inRoom(t, func(t *testing.T, r *room) {
			a := r.connect("n1", "a")
			id, end := r.start("n1"), time.Now()
			a.say(&wire.AgentMessage{SentAt: wire.FromTime(end.Add(skew)), Kind: &wire.AgentMessage_Heartbeat{}})
			time.Sleep(10 * time.Second) // the report waits in the socket of a paused leader
			a.reportAt(end.Add(skew), core.JobReport{Job: id, State: core.JobCompleted, EndedAt: end.Add(skew)})
			if off := r.batches[0].Reports[0].EndedAt.Sub(end); off.Abs() > 20*time.Millisecond {
				t.Errorf("skew %v: the end is off by %v", skew, off)
			}
		})
	}
}

func TestLostTasksEndAJobOnlyFromItsOwnNodes(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		r.node("n1")
		second, other := r.connect("n2", "a"), r.connect("n3", "a")
		id := r.start("n1", "n2")
		other.reportAt(time.Now(), core.JobReport{Job: id, State: core.JobNodeFail, FaultyNode: "n2"})
		before := r.job(id).State
		second.reportAt(time.Now(), core.JobReport{Job: id, State: core.JobNodeFail})
		if after := r.job(id).State; before != core.JobRunning || after != core.JobNodeFail {
			t.Errorf("the job was %s, then %s; want RUNNING, then NODE_FAIL", before, after)
		}
	})
}
