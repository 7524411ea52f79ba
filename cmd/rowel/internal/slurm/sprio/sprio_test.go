package sprio

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

func TestSprioShowsEligibleJobsWithoutTheBase(t *testing.T) {
	now := time.Now()
	of := func(priority uint32, terms core.Terms, held core.Hold) row {
		job := &core.Job{Priority: priority, Held: held, Spec: &core.JobSpec{Terms: &terms}}
		return row{Job: job, Factors: cluster.Factors{Base: core.BasePriority}}
	}
	dependent := of(core.BasePriority, core.Terms{}, core.NotHeld)
	dependent.Job.Awaits = &core.Awaits{}
	got := asInSlurm([]row{
		of(core.BasePriority+250, core.Terms{}, core.NotHeld), of(core.BasePriority-9, core.Terms{}, core.NotHeld), dependent,
		of(core.BasePriority, core.Terms{Begin: now.Add(time.Hour)}, core.NotHeld), of(core.BasePriority, core.Terms{}, core.NotHeld+1),
	}, now)
	if len(got) != 2 || got[0].Job.Priority != 250 || got[0].Factors.Base != 0 || got[1].Job.Priority != 1 {
		t.Errorf("got %+v", got)
	}
}
