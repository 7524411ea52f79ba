package gate

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
	"github.com/rowelhq/rowel/sdk/abi"
)

// threePartitions has a on n1 and n2, b on n3 and n4, and c on n5. The earlier one has the higher tier.
func threePartitions(t *testing.T) *site {
	s := newSite(t, 5)
	s.Partitions(
		core.Partition{Name: "a", Nodes: "n[1-2]", Tier: 3}, core.Partition{Name: "b", Nodes: "n[3-4]", Tier: 2},
		core.Partition{Name: "c", Nodes: "n5", Tier: 1},
	)
	return s
}

// closing defers the jobs of some partitions, until so many hours from the epoch, or for an unknown time.
func closing(hours map[string]int) answerer {
	return each(func(job abi.GateJob, _ *abi.GateRequest, a *abi.GateAnswer) {
		if after, isClosed := hours[job.Partition]; isClosed {
			a.DeferUntil(job.ID, epoch.Add(time.Duration(after)*time.Hour).UnixMilli(), job.Partition)
		}
	})
}

func TestRefusedJobTriesItsNextPartition(t *testing.T) {
	s := threePartitions(t)
	s.Submit(sitetest.In("a,b,c"))
	s.Submit(sitetest.In("b"))
	s.Submit(sitetest.In("a"))
	s.rule("r", closing(map[string]int{"a": 0}))
	s.offers("1/b@n3,n4 2/b@n3,n4")
	s.defers("3 r: a")
	sitetest.Equal(t, "its list", s.requests[0].Jobs[0].Partitions, []string{"a", "b", "c"})

	s.gates = nil
	s.rule("other", closing(map[string]int{"a": 0, "b": 0}))
	s.Submit(sitetest.In("c"))
	s.offers("1/c@n5 4/c@n5")
}

func TestJobThatMovesToALowerTierFollowsTheOthers(t *testing.T) {
	s := threePartitions(t)
	s.Submit(sitetest.In("a,c"))
	s.Submit(sitetest.In("b"))
	s.rule("r", closing(map[string]int{"a": 0}), abi.InputState)
	s.offers("2/b@n3,n4 1/c@n5")
	sitetest.Equal(t, "asked", s.asked(), "[1 2][2 1]")
	s.pass()
	sitetest.Equal(t, "asked without a change", s.asked(), "")
}

func TestJobThatIsRefusedEverywhereHasTheDeferralThatEndsFirst(t *testing.T) {
	for want, hours := range map[string]map[string]int{
		"1 r: a":              {"a": 0, "b": 0, "c": 0},
		"1 r: b until 2h0m0s": {"a": 0, "b": 2, "c": 3},
		"1 r: c until 1h0m0s": {"a": 2, "b": 0, "c": 1},
		"1 r: a until 1h0m0s": {"a": 1, "b": 1, "c": 0},
	} {
		s := threePartitions(t)
		s.Submit(sitetest.In("a,b,c"))
		s.rule("r", closing(hours))
		s.offers("")
		s.defers(want)
	}
}

func TestJobWithoutRoomAfterAnExclusionMovesOnlyToAPartitionWithRoom(t *testing.T) {
	for name, test := range map[string]struct {
		full, excluded []string
		want           string
	}{
		"room is left":           {excluded: []string{"n1"}, want: "/a@n2"},
		"the next has room":      {full: []string{"n2"}, excluded: []string{"n1"}, want: "/b@n3,n4"},
		"only the last has room": {full: []string{"n2", "n3", "n4"}, excluded: []string{"n1"}, want: "/c@n5"},
		"none has room":          {full: []string{"n2", "n3", "n4", "n5"}, excluded: []string{"n1"}, want: "/a@n2"},
		"the others are refused": {full: []string{"n2"}, excluded: []string{"n1", "n3", "n4", "n5"}, want: "/a@n2"},
		"all lose their room":    {full: []string{"n2", "n4", "n5"}, excluded: []string{"n1", "n3"}, want: "/a@n2"},
		"the first is refused":   {full: []string{"n3", "n4", "n5"}, excluded: []string{"n1", "n2"}, want: "/b@n3,n4"},
	} {
		t.Run(name, func(t *testing.T) {
			s := threePartitions(t)
			partitionOf := map[string]string{"n2": "a", "n3": "b", "n4": "b", "n5": "c"}
			for _, node := range test.full {
				s.Run(node, sitetest.In(partitionOf[node]), sitetest.CPUs(4))
			}
			id := s.Submit(sitetest.In("a,b,c"))
			s.rule("r", each(func(job abi.GateJob, _ *abi.GateRequest, a *abi.GateAnswer) { a.Exclude(test.excluded, "no", job.ID) }))
			s.offers(id.String() + test.want)
		})
	}
}

func TestEachAlternativeOfAJobIsJudgedInItsOwnCall(t *testing.T) {
	s := threePartitions(t)
	s.seesAlternatives = true
	s.Submit(sitetest.In("a,b,c"))
	s.Submit(sitetest.In("a,c"))
	s.Submit(sitetest.In("b"))
	s.rule("r", closing(map[string]int{"a": 0, "c": 0}))
	s.rule("shadow", deferring(), abi.InputState).Shadow = func(core.ShadowFinding) {}
	s.offers("1/b@n3,n4 3/b@n3,n4")
	sitetest.Equal(t, "asked", s.asked(), "[1 2 3][1 2][1][1 3]")
	s.defers("2 r: a", "2 r: c")
	sitetest.Equal(t, "reasons", []string{s.reason(1), s.reason(2)}, []string{"", "Policy r: a"})

	s.gates = s.gates[1:]
	s.offers("1/a@n1,n2 2/a@n1,n2 1/b@n3,n4 3/b@n3,n4 1/c@n5 2/c@n5")
	sitetest.Equal(t, "a shadow that sees all jobs", s.asked(), "[1 2 3]")
	s.gates[0].Shadow = nil
	s.offers("1/a@n1,n2 2/a@n1,n2 3/b@n3,n4")
}

func TestJobThatHasPassedTriesNoPartitionWithoutRoom(t *testing.T) {
	s := threePartitions(t)
	s.Run("n2", sitetest.In("a"), sitetest.CPUs(4))
	s.Run("n5", sitetest.In("c"), sitetest.CPUs(4))
	s.Submit(sitetest.In("a,c"))
	s.rule("r", each(func(job abi.GateJob, _ *abi.GateRequest, a *abi.GateAnswer) {
		a.Exclude([]string{"n1"}, "no", job.ID)
	}))
	s.offers("3/a@n2")
	sitetest.Equal(t, "asked", s.asked(), "[3]")
}

func TestExclusionInOnePartitionDoesNotHoldInTheNext(t *testing.T) {
	s := newSite(t, 2)
	s.Partitions(core.Partition{Name: "a", Tier: 2}, core.Partition{Name: "b"})
	s.Submit(sitetest.In("a,b"), func(spec *core.JobSpec) { spec.Terms.Spread = true })
	excluded := map[string][]string{"a": {"n1", "n2"}, "b": {"n1"}}
	s.rule("r", each(func(job abi.GateJob, _ *abi.GateRequest, a *abi.GateAnswer) {
		a.Exclude(excluded[job.Partition], "no", job.ID)
	}))
	s.offers("1/b@n2")
}
