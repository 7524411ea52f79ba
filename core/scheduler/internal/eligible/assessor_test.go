package eligible

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
)

func TestJobThatItsPartitionOrALimitRefusesHasThatReason(t *testing.T) {
	for want, change := range map[string]func(*site){
		"1 PartitionDown":      func(s *site) { s.Partitions(core.Partition{Name: "main", State: core.PartitionDown}) },
		"1 PartitionNodeLimit": func(s *site) { s.Partitions(core.Partition{Name: "main", MaxNodes: 1}) },
		"1 QOSMaxCpuPerNode":   func(s *site) { s.limit(core.Limits{PerJob: core.Bounds{PerNode: "cpu=2"}}) },
	} {
		s := newSite(t, 2)
		s.Submit(tasks(6, 2))
		change(s)
		s.offers("")
		s.explains(want)
	}
}

func TestQueueIsTimedWhileAReservationRestrictsAnyJob(t *testing.T) {
	for name, edit := range map[string]sitetest.Edit{
		"it runs into one": sitetest.Lasts(9 * time.Hour),
		"it waits for one": inside,
		"in a partition list": func(spec *core.JobSpec) {
			sitetest.In("main,high")(spec)
			spec.TimeLimit = 9 * time.Hour
		},
	} {
		s := newSite(t, 2)
		s.tiered()
		s.reserve(reservation("n1", 2*time.Hour, 3*time.Hour))
		id := s.Submit(edit)
		s.SubmitMany(blockSize)
		for range 2 {
			s.update()
			sitetest.Equal(t, name, s.Queue.Timed, true)
		}
		s.Cancel(id)
		s.update()
		sitetest.Equal(t, name+", and has left", s.Queue.Timed, false)
	}
}

func TestQueueIsUnchangedUntilAJobWouldRunIntoAReservation(t *testing.T) {
	s := newSite(t, 2)
	s.reserve(reservation("n1", 2*time.Hour, 3*time.Hour))
	s.Submit()
	s.offers("1@n1,n2")
	s.Now = epoch.Add(time.Minute)
	s.offers("1@n1,n2")
	sitetest.Equal(t, "is unchanged", s.Queue.Unchanged, true)
	s.Now = epoch.Add(time.Hour + time.Minute)
	s.offers("1@n2")
}

func TestJobMovesToAnotherPartitionOnlyWithinItsLimitOnSubmittedJobs(t *testing.T) {
	for most, want := range map[uint32]string{1: "1/other@n2", 3: "1/other@n2 2x2/other@n2"} {
		s := apart(t, 4, 4)
		s.Submit(sitetest.In("other"))
		s.Submit(sitetest.In("main,other"), sitetest.Array("1-9"))
		s.Specify(func(spec *core.ClusterSpec) {
			spec.QOS = []core.QOS{{Name: "few", Limits: core.Limits{PerUser: core.Bounds{Submitted: bound(most)}}}}
			spec.Partitions[1].QOS = "few"
		})
		s.given.Hidden = map[string]bool{"n1": true}
		s.offers(want)
	}
}

func TestLimitIsTheReasonOnlyWhileItKeepsAJobOffNodesWithRoom(t *testing.T) {
	s := sized(t, 8, 4)
	s.Submit(exclusive)
	s.Run("n2")
	s.limit(core.Limits{PerJob: core.Bounds{CPUs: bound(6)}})
	s.offers("1@n2")
	sitetest.Equal(t, "while n1 is idle", s.explain(1).Reason, "QOSMaxCpuPerJobLimit")
	s.explains("1 QOSMaxCpuPerJobLimit")
	s.Run("n1")
	s.settles("1 Priority")

	s.Finish(2)
	sitetest.Equal(t, "while n2 is idle", s.explain(1).Reason, core.ReasonPriority)
	s.limit(core.Limits{PerJob: core.Bounds{CPUs: bound(8)}})
	sitetest.Equal(t, "within the limit on any node", s.offers("1@n1,n2")[0].Narrowed, nil)
}

func TestJobThatExcludesOtherUsersAsksForIdleNodesButGetsOnlyItsCPUs(t *testing.T) {
	s := newSite(t, 1)
	s.Submit(terms(core.Terms{ExclusiveUser: true}))
	c := s.update()[0]
	sitetest.Equal(t, "its request", []any{c.Whole, c.Need.CPUs, c.Allocation().CPUs}, []any{true, uint32(4), uint32(1)})
}

func TestSpreadJobTakesNoMoreNodesThanItAsksFor(t *testing.T) {
	s := newSite(t, 4)
	s.Submit(tasks(4, 2), terms(core.Terms{Spread: true}))
	c := s.update()[0]
	sitetest.Equal(t, "nodes", c.Nodes, 2)
	sitetest.Equal(t, "has chosen", s.Queue.HasChosenNodes(c), true)
}
