package eligible

import (
	"fmt"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
)

func (q *Queue) kindOf(record int) Kind { return q.Groups.Kinds[q.Entries[record].Kind] }

func TestFootprintHasTheGPUsAndThePreemptionLevel(t *testing.T) {
	s := newSite(t, 0)
	s.Register("n1", core.Resources{CPUs: 4, Gres: "gpu:2"})
	s.Partitions(core.Partition{Name: "main", Preempt: core.PreemptCancel}, core.Partition{Name: "high", Tier: 2})
	s.Submit(func(spec *core.JobSpec) { spec.Gres = "gpu:1" })
	s.update()
	f := s.Queue.Groups.Footprints[s.Queue.kindOf(0).Footprint]
	sitetest.Equal(t, "the footprint", []any{f.Gres, f.Level.Preempt}, []any{core.Gres("gpu:1"), core.PreemptCancel})
}

func TestFootprintFollowsTheNodeCountOfASpreadJob(t *testing.T) {
	s := newSite(t, 3)
	s.Submit(tasks(3, 3), terms(core.Terms{Spread: true}))
	for _, want := range []uint32{3, 2} {
		s.update()
		sitetest.Equal(t, "nodes", s.Queue.Groups.Footprints[s.Queue.kindOf(0).Footprint].Nodes, want)
		s.Run(fmt.Sprint("n", want), exclusive)
	}
}

func TestBucketFollowsATimeLimitThatADeadlineShortens(t *testing.T) {
	s := newSite(t, 1)
	s.Submit(sitetest.Lasts(core.Unlimited), terms(core.Terms{End: epoch.Add(9 * time.Hour)}))
	s.Submit()
	for _, hours := range []time.Duration{0, 8} {
		s.Now = epoch.Add(hours * time.Hour)
		s.update()
		sitetest.Equal(t, "shares a bucket", s.Queue.kindOf(0).Bucket == s.Queue.kindOf(1).Bucket, hours == 8)
	}
}
