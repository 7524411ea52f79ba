package scheduler_test

import (
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/backfill"
)

func TestPreemptionForLicenses(t *testing.T) {
	type request struct {
		tasks    uint32
		licenses core.Gres
	}
	for name, test := range map[string]struct {
		off     bool
		first   []int // the policy prefers these holders
		mode    string
		urgent  []request
		victims []int // among holders of 2, 1 and 1 of the 5 licenses, each with one of the 8 CPUs
		starts  int
	}{
		"not enabled":                 {off: true, mode: core.PreemptRequeue, urgent: []request{{1, "lic:2"}}},
		"suspension":                  {mode: core.PreemptSuspend, urgent: []request{{1, "lic:2"}}},
		"no room on nodes":            {mode: core.PreemptRequeue, urgent: []request{{9, "lic:2"}}},
		"the youngest":                {mode: core.PreemptRequeue, urgent: []request{{1, "lic:2"}}, victims: []int{2}, starts: 1},
		"only those needed":           {mode: core.PreemptCancel, urgent: []request{{1, "lic:4"}}, victims: []int{0, 2}, starts: 1},
		"with unequal shares":         {mode: core.PreemptRequeue, urgent: []request{{5, "lic:2"}}, victims: []int{2}, starts: 1},
		"also for nodes":              {mode: core.PreemptRequeue, urgent: []request{{6, "lic:3"}}, victims: []int{1, 2}, starts: 1},
		"the policy's choice":         {first: []int{1}, mode: core.PreemptRequeue, urgent: []request{{1, "lic:2"}}, victims: []int{1}, starts: 1},
		"one large holder":            {first: []int{0}, mode: core.PreemptCancel, urgent: []request{{1, "lic:3"}}, victims: []int{0}, starts: 1},
		"a choice that is too little": {first: []int{1}, mode: core.PreemptCancel, urgent: []request{{1, "lic:3"}}, victims: []int{1, 2}, starts: 1},
		"no choice of a suspension":   {first: []int{0}, mode: core.PreemptSuspend, urgent: []request{{1, "lic:2"}}},
		"two jobs":                    {mode: core.PreemptRequeue, urgent: []request{{1, "lic:2"}, {1, "lic:1"}}, victims: []int{1, 2}, starts: 2},
		"enough for one":              {mode: core.PreemptRequeue, urgent: []request{{1, "lic:3"}, {1, "lic:3"}}, victims: []int{1, 2}, starts: 1},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, size(4, 1000), size(4, 1000))
			c.specify(func(s *core.ClusterSpec) {
				s.Jobs.ReclaimLicenses, s.Licenses = new(!test.off), "lic:5"
				s.Partitions = []core.Partition{{Name: "main", Default: true, Preempt: test.mode}, {Name: "urgent", Tier: 1}}
			})
			submit := func(partition string, requests ...request) (ids []core.JobID) {
				for _, r := range requests {
					ids = append(ids, c.submit(1, inPartition(partition), func(s *core.JobSpec) {
						s.Tasks, s.MaxNodes, s.Terms = r.tasks, r.tasks, &core.Terms{Licenses: r.licenses}
					}))
				}
				return ids
			}
			holders := submit("main", request{1, "lic:2"}, request{1, "lic:1"}, request{1, "lic:1"})
			var options backfill.Options
			if test.first != nil {
				options.LicenseVictimScore = func(c *sdk.Cycle, _, row uint32) int64 {
					return int64(slices.Index(test.first, slices.Index(holders, core.JobID(c.Running.Job[row]))))
				}
			}
			s := c.sharing(options)
			c.runCycles(s)
			urgent := submit("urgent", test.urgent...)
			var victims []int
			for range 3 {
				for i, id := range holders {
					if c.runCycles(s); c.job(id).State == core.JobCompleting {
						c.end(id)
						victims = append(victims, i)
					}
				}
			}
			if slices.Sort(victims); !slices.Equal(victims, test.victims) {
				t.Errorf("holders %v were preempted, want %v", victims, test.victims)
			}
			for i, id := range urgent {
				if state := c.job(id).State; (state == core.JobRunning) != (i < test.starts) {
					t.Errorf("urgent job %d is %v", i, state)
				}
			}
		})
	}
}
