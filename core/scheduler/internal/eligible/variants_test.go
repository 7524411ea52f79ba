package eligible

import (
	"fmt"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
)

func TestJobTakesNodesWithFewerThreadsIfOnlyTheirCoresHaveRoom(t *testing.T) {
	s := newSite(t, 0)
	s.threaded("n1", 4)
	s.Run("n1", sitetest.CPUs(8))
	s.Submit()
	s.Submit(terms(core.Terms{MinTime: time.Minute}))
	sitetest.Equal(t, "CPUs of a large core", s.offers("2@n1 3@n1")[0].Need.CPUs, 4)

	s.threaded("n2", 2)
	s.Run("n2", sitetest.CPUs(6))
	c := s.offers("2@n2 3@n2")[0]
	sitetest.Equal(t, "CPUs of a small core", c.Need.CPUs, 2)
	sitetest.Equal(t, "has chosen", s.Queue.HasChosenNodes(c), true)
}

func TestVariantsFollowTheThreadsOfANewNode(t *testing.T) {
	s := newSite(t, 0)
	s.threaded("n1", 4)
	s.Run("n1", sitetest.CPUs(8))
	s.Submit(terms(core.Terms{MinTime: time.Minute}))
	s.offers("2@n1")
	s.Apply(core.RegisterNode{
		Name: "n2", Agent: "n2", Capacity: core.Resources{CPUs: 2}, Labels: map[string]string{core.LabelThreads: "2"},
	})
	s.offers("2@n2")
}

func TestJobGetsTheDefaultsOfEachOfItsPartitions(t *testing.T) {
	s := newSite(t, 2)
	s.Partitions(
		core.Partition{Name: "main", Nodes: "n1", TimeLimit: core.Duration(time.Hour)},
		core.Partition{Name: "other", Nodes: "n2", TimeLimit: core.Duration(10 * time.Minute)},
	)
	s.Submit(sitetest.In("main,other"), omits(core.OmittedTime), terms(core.Terms{MinTime: 30 * time.Minute}))
	c := s.offers("1@n1")[0]
	sitetest.Equal(t, "time limits", []uint32{c.TimeLimit, s.Queue.OtherPartitions(c)[0].TimeLimit}, []uint32{1800, 600})
}

func TestJobWithoutChoicesIsOfferedWithItsOwnRequest(t *testing.T) {
	s := apart(t, 4, 4)
	s.Submit(memory(1))
	s.Submit(memory(1), sitetest.In("main,other"))
	for _, c := range s.offers("1@n1 2@n1") {
		sitetest.Equal(t, "is not copied", c.Spec == c.Job.Spec, true)
		sitetest.Equal(t, "nor for its own partition", s.Queue.InPartition(c.Spec, "main") == c.Spec, true)
	}
}

func TestVariantsAreKeptUntilTheRulesChange(t *testing.T) {
	for _, hasThreads := range []bool{false, true} {
		s := newSite(t, 1)
		if hasThreads {
			s.threaded("n1", 2)
		}
		s.Submit(memory(1), terms(core.Terms{MinTime: time.Minute, Spread: true}))
		first := s.update()[0].Spec
		sitetest.Equal(t, "in the next cycle", s.update()[0].Spec == first, true)
		s.tiered()
		sitetest.Equal(t, "with other rules", s.update()[0].Spec == first, false)
	}
}

func TestJobThatNoPartitionTakesHasTheReasonOfTheFirst(t *testing.T) {
	for list, want := range map[string]string{"main,other": "2 QOSMaxJobsPerUserLimit", "other,main": "2 PartitionDown"} {
		s := apart(t, 4, 4)
		s.limit(core.Limits{PerUser: core.Bounds{Jobs: bound(1)}})
		s.Run("n1")
		s.Submit(sitetest.In(list))
		s.Specify(func(spec *core.ClusterSpec) { spec.Partitions[1].State = core.PartitionDown })
		s.settles(want)
	}
}

func TestJobHasRoomOnceTheLastOfItsEarliestNodesHas(t *testing.T) {
	s := newSite(t, 4)
	for i, hours := range []time.Duration{4, 3, 1, 2} {
		s.Run(fmt.Sprint("n", i+1), sitetest.CPUs(3), sitetest.Lasts(hours*time.Hour))
	}
	for nodes := range uint32(4) {
		s.Submit(sitetest.Wide(nodes+1), sitetest.CPUs(2))
	}
	s.Submit()
	var got []string
	for _, c := range s.update() {
		got = append(got, after(s.Queue.AvailableAt(c)))
	}
	sitetest.Equal(t, "times", got, []string{"1h0m0s", "2h0m0s", "3h0m0s", "4h0m0s", "now"})
}

func TestUnequalSharesHaveRoomOnlyNowOrWhenEvenOnesHave(t *testing.T) {
	s := sized(t, 1, 4, 4)
	s.given.Splits = true
	s.Run("n2", sitetest.CPUs(2))
	s.Run("n3", sitetest.CPUs(2), sitetest.Lasts(2*time.Hour))
	s.Submit(tasks(6, 2))
	sitetest.Equal(t, "its time", after(s.Queue.AvailableAt(s.update()[0])), "2h0m0s")
}
