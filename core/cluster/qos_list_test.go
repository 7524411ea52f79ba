package cluster

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestAListOfQOSGivesTheHighestThatAllowsTheJob(t *testing.T) {
	rules := rulesOf(t, core.ClusterSpec{
		Partitions: []core.Partition{{Name: "cpu", Default: true}, {Name: "slow", Deny: core.Access{QOS: []string{"short"}}}},
		QOS: []core.QOS{
			{Name: "long", Priority: 1, Limits: core.Limits{PerJob: core.Bounds{Wall: hours(48)}}},
			{Name: "short", Priority: 9, Limits: core.Limits{PerJob: core.Bounds{Wall: hours(1)}}},
			{Name: "closed"},
		},
		Accounts: []core.Account{{Name: "physics", QOS: []string{"long", "short"}, DefaultQOS: "long"}},
	})
	for _, c := range []struct {
		list, partition string
		hours           time.Duration
		want            string
		refused         bool
	}{
		{list: "long,short", hours: 1, want: "short"},
		{list: "LONG,,Short", hours: 1, want: "short"},
		{list: "short,long", hours: 2, want: "long"},
		{list: "long,short", hours: 99, want: "short"},
		{list: "short,long", partition: "slow", hours: 1, want: "long"},
		{list: "long", hours: 1, want: "long"},
		{list: ",", hours: 1, want: ""},
		{list: "long,closed", hours: 1, refused: true},
		{list: "long,unknown", hours: 1, refused: true},
	} {
		job := ask(func(j *core.JobSpec) { j.QOS, j.Partition, j.TimeLimit = c.list, c.partition, c.hours*time.Hour })
		job.Name, job.WorkDir = "job", "/"
		if err := rules.ChooseQOS(job); (err != nil) != c.refused || (err == nil && job.QOS != c.want) {
			t.Errorf("%+v: got %q, %v", c, job.QOS, err)
		}
	}
}
