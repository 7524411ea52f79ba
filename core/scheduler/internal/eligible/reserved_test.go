package eligible

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
)

// reservation returns ann's, which is called r.
func reservation(nodes string, from, to time.Duration) core.Reservation {
	return core.Reservation{Name: "r", Nodes: nodes, Start: epoch.Add(from), End: epoch.Add(to), Users: []string{"ann"}}
}

var inside = terms(core.Terms{Reservation: "r"})

func TestJobWaitsForTheEndOfAReservationThatItWouldRunInto(t *testing.T) {
	s := newSite(t, 2)
	s.reserve(reservation("n[1-2]", 2*time.Hour, 3*time.Hour))
	s.SubmitMany(2, sitetest.By("bob"))
	s.Submit(inside)
	s.Submit(sitetest.CPUs(9))
	s.offers("1@n1,n2 2@n1,n2")
	s.Now = epoch.Add(time.Hour + time.Minute)
	s.offers("")
	s.explains("1 ReqNodeNotAvail", "2 ReqNodeNotAvail", "3 Reservation", "4 BadConstraints")
	s.update()
	sitetest.Equal(t, "time alone may help", s.Queue.Timed, true)
	sitetest.Equal(t, "forecasts", AfterReservations(s.scope()),
		[]core.ExpectedStart{expected(1, 3*time.Hour, "n1"), expected(2, 3*time.Hour, "n1"), expected(3, 2*time.Hour, "n1")})
	sitetest.Equal(t, "explained", Explain(s.scope(), s.Job(1), Restriction{}, true).Expected, expected(1, 3*time.Hour, "n1"))
	sitetest.Equal(t, "without a forecast", Explain(s.scope(), s.Job(1), Restriction{}, false).Expected, core.ExpectedStart{})

	s.Now = epoch.Add(2 * time.Hour)
	s.offers("3@n1,n2")
	s.Now = epoch.Add(3 * time.Hour)
	s.Cancel(3)
	s.offers("1@n1,n2 2@n1,n2")
	sitetest.Equal(t, "time alone may help afterwards", s.Queue.Timed, false)
}

func TestForecastAfterAReservationWaitsForRunningJobsAndNamesItsPartition(t *testing.T) {
	s := newSite(t, 2)
	s.Partitions(core.Partition{Name: "main", Nodes: "n1"}, core.Partition{Name: "other", Nodes: "n2"})
	s.Run("n1", sitetest.CPUs(4), sitetest.Lasts(9*time.Hour))
	s.Run("n2", sitetest.CPUs(4), sitetest.Lasts(4*time.Hour), sitetest.In("other"))
	second := reservation("n2", 4*time.Hour+time.Minute, 6*time.Hour)
	s.given.Hidden = map[string]bool{"n1": true}
	second.Name = "second"
	s.reserve(reservation("n[1-2]", 0, 3*time.Hour), second)
	s.Submit(sitetest.By("bob"), sitetest.In("main,other"))
	s.update()
	s.explains("3 ReqNodeNotAvail")
	want := expected(3, 6*time.Hour, "n2")
	want.Partition = "other"
	sitetest.Equal(t, "forecasts", AfterReservations(s.scope()), []core.ExpectedStart{want})
}

func TestMagneticReservationTakesAJobIfItHasRoomOrNothingElseWould(t *testing.T) {
	s := newSite(t, 2)
	magnet := reservation("n2", 0, 9*time.Hour)
	magnet.Magnetic = true
	s.reserve(magnet)
	s.Submit(sitetest.CPUs(4))
	s.Submit(sitetest.By("bob"))
	s.offers("1@n2 2@n1")
	s.Run("n2", inside)
	s.offers("1@n1 2@n1")
	s.given.Hidden = map[string]bool{"n1": true}
	s.offers("1@n2")
}

// divided reserves two CPUs of n1 and of n2 for ann.
func divided(t *testing.T, nodes int) *site {
	s := newSite(t, nodes)
	r := reservation("n[1-2]", 0, 99*time.Hour)
	r.Parts = []core.ReservedPart{{Nodes: "n[1-2]", CPUs: 2}}
	s.reserve(r)
	return s
}

func TestFirstJobThatAFullPartKeepsWaitingClaimsTheNodesWithRoomFirst(t *testing.T) {
	bob := sitetest.By("bob")
	s := divided(t, 2)
	s.Run("n1", bob, sitetest.Lasts(3*time.Hour))
	running := s.Run("n2", bob)
	s.Submit(bob, sitetest.Lasts(2*time.Hour))
	s.Submit(bob, sitetest.CPUs(2), sitetest.Wide(2), func(spec *core.JobSpec) { spec.Nice = 1 })
	s.Submit(bob, sitetest.CPUs(2))
	s.Submit(bob)
	s.Submit(bob, sitetest.Lasts(2*time.Hour))
	s.Submit(bob, sitetest.Lasts(2*time.Hour), sitetest.Wide(2))
	s.Submit(inside, sitetest.Lasts(2*time.Hour))
	jobs, q := s.offers("3@n1,n2 6@n1,n2 7@n1 9@n1,n2"), &s.Queue
	sitetest.Equal(t, "the latest ends", []time.Time{
		q.LatestEnd(jobs[0], []string{"n2"}), q.LatestEnd(jobs[1], []string{"n1"}), q.LatestEnd(jobs[1], []string{"n2"}), q.LatestEnd(jobs[3], []string{"n2"}),
	}, []time.Time{{}, {}, epoch.Add(time.Hour), {}})
	sitetest.Equal(t, "the reason", Explain(s.scope(), s.Job(5), Restriction{}, false).Coded, core.NewMessage("reserved_parts_full"))
	s.Finish(running)
	s.offers("3@n1,n2 5@n2 6@n1,n2 7@n1,n2 8@n1,n2 9@n1,n2")
}

func TestClaimOnAPartThatIsHeldForEverBindsOnlyJobsWithoutALimit(t *testing.T) {
	s := divided(t, 2)
	s.Run("n1", inside)
	s.Run("n2", sitetest.By("bob"), sitetest.Lasts(core.Unlimited))
	s.Submit(sitetest.By("bob"), sitetest.CPUs(2), sitetest.Wide(2))
	s.Submit(sitetest.By("bob"), sitetest.Lasts(9*time.Hour))
	s.Submit(sitetest.By("bob"), sitetest.Lasts(core.Unlimited))
	s.offers("4@n1,n2")
}

func TestUnequalSharesStayOffPartlyReservedNodes(t *testing.T) {
	s := divided(t, 4)
	s.given.Splits = true
	s.Submit(sitetest.By("bob"), tasks(4, 4), func(spec *core.JobSpec) { spec.Nodes = 2 })
	c := s.offers("1@n3,n4")[0]
	sitetest.Equal(t, "while the others have room", []any{c.Uneven, c.Size}, []any{true, uint32(2)})
	sitetest.Equal(t, "may ask for whole nodes", s.Queue.MakeExclusive(c), false)
	s.Run("n3", sitetest.CPUs(4))
	sitetest.Equal(t, "has even shares", s.offers("1@n1,n2,n3,n4")[0].Split == nil, true)
}

func TestReservedLicensesAreKeptFromOtherJobs(t *testing.T) {
	s := newSite(t, 2)
	s.Specify(func(spec *core.ClusterSpec) { spec.Licenses = "a:5,b:1" })
	r := reservation("", 0, 9*time.Hour)
	r.Licenses = "a:2"
	s.reserve(r)
	bob := sitetest.By("bob")
	s.Run("n1", bob, needs("b:1"), sitetest.Lasts(time.Minute))
	running := s.Run("n1", bob, needs("a:1"), sitetest.Lasts(2*time.Hour))
	s.Submit(bob, needs("a:3"))
	leader := s.SubmitHet(sitetest.Submission(bob, needs("a:2")), sitetest.Submission(bob, needs("a:1")))
	jobs := s.offers("4@n1,n2 5@n1,n2")
	sitetest.Equal(t, "the components", s.Queue.CheckComponents(s.Job(leader), byID(jobs)).Coded.Code(), "licenses_reserved")
	s.explains("3 Licenses", "4 Priority", "5 Priority")
	sitetest.Equal(t, "forecasts", AfterReservations(s.scope()), []core.ExpectedStart{expected(3, 2*time.Hour, "n1")})

	s.Finish(running)
	jobs = s.offers("3@n1,n2 4@n1,n2 5@n1,n2")
	sitetest.Equal(t, "the components later", s.Queue.CheckComponents(s.Job(leader), byID(jobs)).Reason, "")
}

func TestJobWithItsOwnBlocksGetsIdleOnesOrClaimsTheFirstToBeIdle(t *testing.T) {
	s := newSite(t, 6)
	s.Specify(func(spec *core.ClusterSpec) {
		spec.Topologies = []core.Topology{{Name: "t", Default: true, Blocks: []core.Block{
			{Name: "a", Nodes: "n[1-2]"}, {Name: "b", Nodes: "n[3-4]"}, {Name: "c", Nodes: "n[5-6]"},
		}}}
	})
	s.Run("n1", sitetest.Lasts(3*time.Hour))
	s.Submit(terms(core.Terms{ExclusiveTopology: true}), sitetest.Wide(2))
	s.Submit()
	s.Submit(sitetest.Lasts(2 * time.Hour))
	s.offers("2@n3,n4,n5,n6 3@n1,n2,n3,n4,n5,n6 4@n1,n2,n3,n4,n5,n6")
	s.Run("n6", sitetest.Lasts(2*time.Hour))
	running := s.Run("n4")
	s.offers("3@n1,n2,n3,n4,n5,n6 4@n1,n2,n5,n6")
	sitetest.Equal(t, "the reason", Explain(s.scope(), s.Job(2), Restriction{}, false).Coded, core.NewMessage("blocks_busy"))
	s.Finish(running)
	s.offers("2@n3,n4 3@n1,n2,n3,n4,n5,n6 4@n1,n2,n3,n4,n5,n6")
}

func TestJobThatFitsOnlyInUnequalSharesWaitsForTheUndividedNodes(t *testing.T) {
	s := divided(t, 2)
	s.Register("n3", core.Resources{CPUs: 8})
	s.Register("n4", core.Resources{CPUs: 2})
	s.given.Splits = true
	s.Run("n3", sitetest.By("bob"))
	s.Submit(sitetest.By("bob"), tasks(10, 2))
	s.Submit(sitetest.By("bob"), tasks(11, 2))
	sitetest.Equal(t, "is uneven", s.offers("2@n3,n4")[0].Uneven, true)
	sitetest.Equal(t, "its start", s.explain(2).Expected, expected(2, time.Hour, "n3", "n4"))
}

func TestUnequalSharesTakeFewerNodesBesidePartlyReservedOnes(t *testing.T) {
	s := divided(t, 2)
	s.Register("n3", core.Resources{CPUs: 5})
	s.Register("n4", core.Resources{CPUs: 2})
	s.given.Splits = true
	s.Submit(sitetest.By("bob"), tasks(7, 4))
	c := s.offers("1@n3,n4")[0]
	sitetest.Equal(t, "nodes and CPUs", []uint32{c.Nodes, c.Need.CPUs}, []uint32{2, 4})
}

func TestUnequalSharesAreNotForcedAwayFromReservedParts(t *testing.T) {
	s := divided(t, 4)
	s.given.Splits = true
	s.Submit(sitetest.By("bob"), tasks(4, 2), terms(core.Terms{Exclude: "n[1-2]"}))
	sitetest.Equal(t, "is uneven", s.offers("1@n3,n4")[0].Uneven, false)
}

func TestClaimOnAPartIsForTheFirstEndThatLeavesRoom(t *testing.T) {
	bob := sitetest.By("bob")
	s := divided(t, 2)
	s.Run("n1", bob, sitetest.Lasts(2*time.Hour))
	s.Run("n2", bob, sitetest.Lasts(4*time.Hour))
	s.Run("n2", bob)
	s.Submit(bob, terms(core.Terms{NodeList: "n2"}))
	s.Submit(bob)
	c := s.offers("5@n1")[0]
	sitetest.Equal(t, "the latest end", s.Queue.LatestEnd(c, []string{"n2"}), epoch.Add(time.Hour))
}

func TestClaimOnAPartBindsByRankAndLeavesEachJobItsOtherNodes(t *testing.T) {
	bob, long := sitetest.By("bob"), sitetest.Lasts(9*time.Hour)
	s := divided(t, 4)
	s.tiered()
	s.Run("n1", bob, sitetest.Lasts(2*time.Hour))
	s.Run("n2", bob)
	s.Submit(bob, long)
	s.Submit(bob, long, terms(core.Terms{Exclude: "n4"}))
	s.Submit(bob, long, sitetest.In("high"), terms(core.Terms{NodeList: "n2"}))
	s.Submit(bob, sitetest.In("high"), sitetest.CPUs(2), terms(core.Terms{Exclude: "n[3-4]"}), nice(1))
	s.offers("5/high@n2 3@n1,n3,n4 4@n1,n3")
}

func TestJobWithAnotherPartitionStaysEligibleBehindTheClaimOnAPart(t *testing.T) {
	bob := sitetest.By("bob")
	s := divided(t, 3)
	s.Partitions(core.Partition{Name: "main", Nodes: "n1"}, core.Partition{Name: "other", Nodes: "n3"})
	s.Run("n1", bob)
	s.Submit(bob, sitetest.CPUs(2))
	s.Submit(bob, sitetest.Lasts(2*time.Hour), sitetest.In("main,other"))
	others := s.Queue.OtherPartitions(s.offers("3@")[0])
	sitetest.Equal(t, "its other partition", s.Queue.describe(&others[0]), "3/other@n3")
}

func TestJobBeyondALimitClaimsNoPart(t *testing.T) {
	bob := sitetest.By("bob")
	s := divided(t, 2)
	s.Run("n1", bob)
	s.Submit(bob, tasks(4, 2))
	s.Submit(bob, sitetest.Lasts(2*time.Hour))
	s.Partitions(core.Partition{Name: "main", MaxNodes: 1})
	s.offers("3@n1,n2")
}

func TestMagneticReservationAttractsAJobOnceItBegins(t *testing.T) {
	s := newSite(t, 2)
	magnet := reservation("n2", 2*time.Hour, 9*time.Hour)
	magnet.Magnetic = true
	s.reserve(magnet)
	s.Submit()
	s.Submit(sitetest.Wide(2))
	s.update()
	s.Now = magnet.Start
	s.offers("1@n2")
	sitetest.Equal(t, "time alone may help", s.Queue.Timed, true)
	s.explains("1 Priority", "2 ReqNodeNotAvail")
}

func TestJobThatLacksALicenseAnywayDoesNotBlameAReservation(t *testing.T) {
	s := newSite(t, 1)
	s.Specify(func(spec *core.ClusterSpec) { spec.Licenses = "a:3" })
	s.Run("n1", sitetest.By("bob"), needs("a:2"))
	r := reservation("", 0, 9*time.Hour)
	r.Licenses = "a:1"
	s.reserve(r)
	s.Submit(sitetest.By("bob"), needs("a:2"))
	s.offers("")
	sitetest.Equal(t, "claimants", s.claimants(), []core.JobID{2})
}

func TestForecastWaitsForTheFirstEndsThatReturnEnoughLicenses(t *testing.T) {
	bob := sitetest.By("bob")
	for _, ends := range [][]time.Duration{{1, 2, 3, 0}, {3, 0, 2, 1}, {0, 2, 1, 3}} {
		s := newSite(t, 2)
		s.Specify(func(spec *core.ClusterSpec) { spec.Licenses = "a:7" })
		r := reservation("", 0, 9*time.Hour)
		r.Licenses = "a:3"
		s.reserve(r)
		for _, hours := range ends {
			s.Run("n2", bob, needs("a:1"), sitetest.Lasts(hours*time.Hour))
		}
		s.Submit(bob, needs("a:2"))
		s.settles("5 Licenses")
		sitetest.Equal(t, "forecasts", AfterReservations(s.scope()), []core.ExpectedStart{expected(5, 2*time.Hour, "n1")})
	}
}

func TestForecastsAfterReservationsAreMadeForOnlySoManyRequests(t *testing.T) {
	s := newSite(t, 1)
	s.reserve(reservation("n1", 0, time.Hour))
	var jobs []core.Submission
	for i := range maxForecastRequests + 1 {
		jobs = append(jobs, sitetest.Submission(sitetest.By("bob"), sitetest.Lasts(time.Duration(i+1)*time.Minute)))
	}
	s.SubmitAll(append(jobs, jobs[0]))
	s.update()
	s.reasons()
	s.Apply(core.ApplyPlan{Plan: core.Plan{Waits: s.Queue.Waits}})
	starts := AfterReservations(s.scope())
	sitetest.Equal(t, "forecasts", len(starts), maxForecastRequests+1)
	sitetest.Equal(t, "the last, of a known request", starts[len(starts)-1], expected(maxForecastRequests+2, time.Hour, "n1"))
}
