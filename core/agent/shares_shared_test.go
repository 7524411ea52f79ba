package agent

import (
	"fmt"
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/test/testenv"
)

func TestSharingJobsGetTheLeastUsedCPUs(t *testing.T) {
	t.Parallel()
	for _, layout := range []core.CPULayout{{}, {WholeCores: true}} {
		s := sharesOf(t, testenv.NewTree(t, 1, 4, 2), Config{})
		private, _ := s.take(spool.Attempt{Job: 1}, threadsDemand(2).with(layout, ""))
		users := map[uint32]int{}
		for job, cpus := range []uint32{4, 4, 4} {
			d := threadsDemand(cpus).with(layout, "")
			d.shared = true
			share, _ := s.take(spool.Attempt{Job: core.JobID(2 + job)}, d)
			if distinct := slices.Compact(slices.Sorted(slices.Values(share.GetCpus()))); len(distinct) != int(cpus) {
				t.Fatalf("%+v: job %d has the CPUs %v", layout, job, share.GetCpus())
			}
			for _, id := range share.GetCpus() {
				users[id]++
			}
		}
		for id, count := range users {
			if count != 2 || slices.Contains(private.GetCpus(), id) {
				t.Errorf("%+v: jobs by CPU are %s beside a job on %v", layout, fmt.Sprint(users), private.GetCpus())
				break
			}
		}
	}
}
