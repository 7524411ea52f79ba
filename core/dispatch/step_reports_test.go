package dispatch_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// reportStep reports a step that took a minute and ended a minute ago by the node's clock, and perhaps its job's end.
func (a *agent) reportStep(job core.JobID, clock time.Time, ends ...*wire.JobReport) {
	step := wire.FromStep(&core.Step{
		Name: "a.out", State: core.JobCompleted, StartedAt: clock.Add(-2 * time.Minute), EndedAt: clock.Add(-time.Minute),
	})
	steps := []*wire.StepReport{{
		Range: &wire.StepRange{Job: uint64(job), Attempt: 1, End: 9}, Steps: []*wire.StepRecord{step},
	}}
	a.say(&wire.AgentMessage{
		SentAt: wire.FromTime(clock), Kind: &wire.AgentMessage_Reports{Reports: &wire.JobReports{Steps: steps, Reports: ends}},
	})
}

func TestStepsPrecedeTheEndOfTheirJobOnTheLeadersClock(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		time.Sleep(time.Until(time.Unix(1_800_001_000, 0))) // after the room's log
		a := r.connect("n1", "a1")
		defer a.hangUp()
		id := r.start("n1")
		a.launched()
		end := wire.FromReport(core.JobReport{Job: id, Attempt: 1, State: core.JobCompleted})
		a.reportStep(id, time.Now().Add(5*time.Hour), end)
		if ack := a.next().GetAck(); len(ack.GetSteps()) != 1 {
			t.Fatalf("first acknowledgement: %v", ack)
		}
		a.acked()
		batch := slices.Collect(r.View().StepsSince(0))[0]
		step := batch.Steps[0]
		if batch.Index > r.job(id).ModifyIndex || step.Job != id ||
			time.Since(step.StartedAt) != 2*time.Minute || time.Since(step.EndedAt) != time.Minute {
			t.Errorf("at index %d and %v: %+v", batch.Index, time.Now(), step)
		}
	})
}

func TestStepsOfRunningJobsShareALogEntry(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		a, other := r.connect("n1", "a1"), r.connect("n2", "a2")
		defer a.hangUp()
		defer other.hangUp()
		ids := []core.JobID{r.start("n1"), r.start("n1")}
		a.launched()
		a.launched()
		other.reportStep(ids[0], time.Now()) // not the job's first node
		other.acked()
		a.reportStep(ids[0], time.Now())
		a.reportStep(ids[1], time.Now())
		a.acked()
		if batches := slices.Collect(r.View().StepsSince(0)); len(batches) != 1 || len(batches[0].Steps) != 2 {
			t.Errorf("batches: %+v", batches)
		}
	})
}

func TestLiveStepsSkipsNodesThatDoNotAnswer(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		old := r.connect("old", "a")
		r.stepQueries = true
		live, hung := r.connect("live", "a"), r.connect("hung", "a")
		defer live.hangUp()
		defer hung.hangUp()
		defer old.hangUp()
		r.node("gone")
		var jobs []*core.Job
		for _, node := range []string{"live", "old", "gone", "hung", "hung", "hung"} {
			jobs = append(jobs, r.job(r.start(node)))
		}
		live.launched()
		synctest.Wait()
		go func() {
			running := wire.FromStep(&core.Step{State: core.JobRunning})
			answer := &wire.StepAnswer{Request: (<-live.down).GetStepQuery().GetRequest(), Steps: []*wire.StepRecord{running}}
			live.say(&wire.AgentMessage{Kind: &wire.AgentMessage_StepAnswer{StepAnswer: answer}})
		}()
		began := time.Now()
		steps, unreachable, err := r.LiveSteps(t.Context(), jobs, false, false)
		if err != nil || len(steps) != 1 || steps[0].Job != jobs[0].ID ||
			!slices.Equal(unreachable, []string{"gone", "hung"}) {
			t.Errorf("steps %+v, unreachable %v, %v", steps, unreachable, err)
		}
		if waited := time.Since(began); waited != 3*time.Second {
			t.Errorf("waited %v of virtual time, want one timeout", waited)
		}
	})
}
