package eligible

import (
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
)

// countingSource counts the searches for the usage of a limit.
type countingSource struct {
	Source
	searches int
}

func (c *countingSource) Used(count *cluster.Count) uint64 {
	c.searches++
	return c.Source.Used(count)
}

func TestUsageIsSearchedAgainOnlyIfItHasChanged(t *testing.T) {
	s := newSite(t, 2)
	s.limit(core.Limits{PerUser: core.Bounds{CPUs: bound(9)}})
	for _, user := range []string{"al", "ann", "bob"} {
		s.Run("n1", sitetest.By(user))
	}
	s.Submit()
	limit := s.update()[0].Takes[0].Limit
	var stored storedUsage
	read := func() []int {
		source := &countingSource{Source: s.View()}
		stored.follow(s.View())
		return []int{int(stored.used(source, limit)), source.searches}
	}
	read()
	read()
	sitetest.Equal(t, "without a change", read(), []int{1, 0})
	s.Run("n2", sitetest.By("al"))
	s.Run("n2", sitetest.By("bob"))
	sitetest.Equal(t, "after starts of others", read(), []int{1, 0})
	s.Run("n2")
	sitetest.Equal(t, "after a start of its own", read(), []int{2, 1})
}

func TestLimitFollowsASourceThatIsNoView(t *testing.T) {
	s := newSite(t, 1)
	s.given.Source = &editedView{}
	s.limit(core.Limits{PerUser: core.Bounds{CPUs: bound(3)}})
	s.Submit(sitetest.Array("1-9"))
	for _, want := range []string{"1x3@n1", "1x2@n1", "1@n1"} {
		s.offers(want)
		s.Run("n1")
	}
}
