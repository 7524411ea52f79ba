package eligible

import (
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
)

func TestJobReclaimsOnlyWhatItLacksOfEachLicense(t *testing.T) {
	s := reclaiming(t)
	s.Specify(func(spec *core.ClusterSpec) { spec.Licenses = "a:4,b:2,c:9" })
	s.Submit(sitetest.In("high"), needs("a:1,b:2,c:3"))
	c := s.offers("5/high@n1,n2")[0]
	sitetest.Equal(t, "missing", amounts(c.Missing), []uint64{1})
	sitetest.Equal(t, "takes", amounts(c.Takes), []uint64{2, 3})
}

func TestJobBeginsToReclaimWhenItsLicenseIsTaken(t *testing.T) {
	s := reclaiming(t)
	s.Submit(sitetest.In("high"), needs("a:1"))
	sitetest.Equal(t, "while one is free", amounts(s.update()[0].Missing), nil)
	running := s.Run("n2", needs("a:1"))
	sitetest.Equal(t, "then", amounts(s.offers("5/high@n1,n2")[0].Missing), []uint64{1})
	s.Finish(running)
	sitetest.Equal(t, "once it is free again", amounts(s.update()[0].Missing), nil)
}

func TestJobAtAnotherLimitReclaimsNoLicenses(t *testing.T) {
	s := reclaiming(t)
	s.Specify(func(spec *core.ClusterSpec) {
		spec.QOS = []core.QOS{{Name: "one", Limits: core.Limits{PerUser: core.Bounds{Jobs: bound(1)}}}}
		spec.Partitions[slices.IndexFunc(spec.Partitions, func(p core.Partition) bool { return p.Name == "high" })].QOS = "one"
	})
	s.Submit(sitetest.In("high"), needs("a:2"))
	s.offers("")
	s.explains("5 QOSMaxJobsPerUserLimit")
}

func TestHolderIsSparedIfAnotherVictimFreesEnough(t *testing.T) {
	s := reclaiming(t)
	s.Finish(1)
	s.Finish(2)
	large := s.Run("n2", needs("a:2"))
	s.Run("n2", needs("a:1"))
	s.Submit(sitetest.In("high"), needs("a:2"))
	victims, _ := new(Reclaimed).Victims(&s.Queue.Limits, s.update()[0].Request, nil, nil)
	sitetest.Equal(t, "victims", victims, []core.JobID{large})
}
