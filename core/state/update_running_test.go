package state

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/queue"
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
		err := queue.Updatable(job, &core.UpdateJobs{
			JobSelection: core.JobSelection{Owner: test.owner}, Running: !test.old,
			Changes: core.JobChanges{TimeLimit: &test.limit, End: test.deadline},
		}, 6)
		if (err != nil) != test.refused || err != nil && core.KindOf(err) != test.want {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestUpdateMayRepeatTheQOSAndPartitionOfARunningJob(t *testing.T) {
	running := &core.Job{State: core.JobRunning, Spec: &core.JobSpec{Partition: "main", QOS: "normal", Terms: &core.Terms{Partitions: "big,main"}}}
	for i, test := range []struct {
		changes  core.JobChanges
		level    uint32
		accepted bool
	}{
		{core.JobChanges{Partition: new("main"), QOS: new("normal")}, 6, true},
		{core.JobChanges{Partition: new("big,main")}, 6, true},
		{core.JobChanges{Partition: new("main")}, 5, false},
		{core.JobChanges{Partition: new("main,other")}, 6, false},
		{core.JobChanges{QOS: new("fast")}, 6, false},
	} {
		if err := queue.Updatable(running, &core.UpdateJobs{Changes: test.changes}, test.level); (err == nil) != test.accepted {
			t.Errorf("case %d: %v", i, err)
		}
	}
}
