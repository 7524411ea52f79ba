package state

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestWhoChangesTheTimeLimitOfARunningJob(t *testing.T) {
	start, owner := time.Unix(1000, 0), uint32(1000)
	job := &core.Job{ID: 7, State: core.JobRunning, StartedAt: start, Spec: &core.JobSpec{
		TimeLimit: time.Hour, Terms: &core.Terms{End: start.Add(3 * time.Hour)},
	}}
	for name, test := range map[string]struct {
		owner    *uint32
		limit    time.Duration
		deadline *time.Time
		old      bool // the command predates the field Running
		want     core.Kind
		refused  bool
	}{
		"the owner shortens":            {owner: &owner, limit: time.Minute},
		"the owner extends":             {owner: &owner, limit: 2 * time.Hour, refused: true, want: core.Denied},
		"the owner lifts it":            {owner: &owner, limit: core.Unlimited, refused: true, want: core.Denied},
		"an operator extends":           {limit: 3 * time.Hour},
		"past the deadline":             {limit: 4 * time.Hour, refused: true, want: core.Conflict},
		"with the deadline removed":     {limit: core.Unlimited, deadline: &time.Time{}},
		"in the log of an older leader": {limit: time.Minute, old: true, refused: true, want: core.Conflict},
	} {
		err := updatable(job, &core.UpdateJobs{
			JobSelection: core.JobSelection{Owner: test.owner}, Running: !test.old,
			Changes: core.JobChanges{TimeLimit: &test.limit, End: test.deadline},
		})
		if (err != nil) != test.refused || err != nil && core.KindOf(err) != test.want {
			t.Errorf("%s: %v", name, err)
		}
	}
}
