package eligible

import (
	"fmt"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/sitetest"
)

var ownBlocks = terms(core.Terms{ExclusiveTopology: true})

// blocks gives the cluster one for each host list.
func (s *site) blocks(lists ...string) {
	s.T.Helper()
	var all []core.Block
	for i, nodes := range lists {
		all = append(all, core.Block{Name: fmt.Sprint("b", i), Nodes: nodes})
	}
	s.Specify(func(spec *core.ClusterSpec) {
		spec.Topologies = []core.Topology{{Name: "t", Default: true, Blocks: all}}
	})
}

func TestJobOwnsNoBlocksWhereThereAreNone(t *testing.T) {
	s := newSite(t, 2)
	spec := s.Job(s.Submit(ownBlocks)).Spec
	scope := s.scope()
	sitetest.Equal(t, "in a flat topology", scope.OwnsBlocks(spec), false)
	scope.Topology = nil
	sitetest.Equal(t, "without a topology", scope.OwnsBlocks(spec), false)
}

func TestJobWithItsOwnBlocksGetsTheLastIdleOne(t *testing.T) {
	s := newSite(t, 4)
	s.blocks("n[1-2]", "n[3-4]")
	s.Submit(ownBlocks)
	sitetest.Equal(t, "of an idle cluster", s.offers("1@n1,n2,n3,n4")[0].Size, 4)
	s.Run("n1")
	sitetest.Equal(t, "with a busy block", s.offers("1@n3,n4")[0].Size, 2)
}

func TestJobWaitsForAsManyIdleBlocksAsItNeeds(t *testing.T) {
	s := newSite(t, 4)
	s.blocks("n[1-2]", "n[3-4]")
	s.tiered()
	s.Run("n1")
	s.Submit(sitetest.Lasts(2 * time.Hour))
	s.Submit()
	s.Submit(ownBlocks, sitetest.Wide(3), sitetest.In("high"))
	s.offers("2@ 3@n1,n2,n3,n4")
	sitetest.Equal(t, "the reason", s.explain(4).Coded, core.NewMessage("blocks_busy"))
}

func TestNodeOutsideAllBlocksServesAJobWithItsOwnBlocks(t *testing.T) {
	s := newSite(t, 3)
	s.blocks("n[1-2]")
	s.Run("n1")
	s.Submit(ownBlocks)
	s.offers("2@n3")
}

func TestIdleBlockMustHoldAllSharesOfAJob(t *testing.T) {
	s := sized(t, 1, 1, 1, 4)
	s.blocks("n[1-2]", "n[3-4]")
	s.given.Splits = true
	s.Submit(ownBlocks, tasks(5, 2))
	s.offers("1@n1,n2,n3,n4")
	s.Run("n3")
	s.offers("")
}

func TestJobBeyondALimitClaimsNoBlocks(t *testing.T) {
	s := newSite(t, 2)
	s.blocks("n[1-2]")
	s.Run("n1")
	s.Submit(ownBlocks, tasks(6, 2))
	s.Submit(sitetest.Lasts(2 * time.Hour))
	s.Partitions(core.Partition{Name: "main", MaxNodes: 1})
	s.offers("3@n1,n2")
	s.explains("2 PartitionNodeLimit", "3 Priority")
}
