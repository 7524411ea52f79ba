package eligible

import (
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
)

func TestSizeOfAJobThatTakesWholeNodesHasThoseNodes(t *testing.T) {
	s := sized(t, 2, 4)
	job := s.Job(s.Submit(exclusive, sitetest.CPUs(3)))
	var sizer Sizer
	nodes := func() (names []string) {
		sizer.Begin(s.scope())
		c := sizer.Size(job, "main")
		sitetest.Equal(t, "is of the job", c.Job == job, true)
		for row := range sizer.Match.Sets.Nodes(c.Set).All() {
			names = append(names, sizer.Nodes.List[row].Name)
		}
		return names
	}
	sitetest.Equal(t, "at first", nodes(), []string{"n2"})
	s.Register("n1", core.Resources{CPUs: 4})
	s.Register("n2", core.Resources{CPUs: 2})
	sitetest.Equal(t, "after the nodes have changed", nodes(), []string{"n1"})
}
