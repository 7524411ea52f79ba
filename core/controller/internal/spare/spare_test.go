package spare

import (
	"fmt"
	"iter"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

type site struct {
	spec  core.ClusterSpec
	nodes []*core.Node
	jobs  []*core.Job
}

func (s *site) Rules() *cluster.Rules          { return cluster.New(&s.spec) }
func (s *site) Nodes() iter.Seq[*core.Node]    { return slices.Values(s.nodes) }
func (s *site) Allocated() iter.Seq[*core.Job] { return slices.Values(s.jobs) }
func (s *site) Node(name string) *core.Node    { return s.nodes[name[1]-'1'] }

func TestReplace(t *testing.T) {
	now := time.Unix(1<<30, 0)
	for want, edit := range map[string]func(*site, *core.Reservation){
		"[{n[2,5] []}]": func(*site, *core.Reservation) {},
		"[{n[5-6] []}]": func(_ *site, r *core.Reservation) { r.Replace = core.ReplaceBusy },
		"[{n[2,6] []}]": func(s *site, r *core.Reservation) {
			s.spec.Nodes, r.Select = []core.NodeSpec{{Nodes: "n6", Features: []string{"ib"}}}, "ib"
		},
		"[{n[2,6] [{n6 4 }]}]": func(s *site, r *core.Reservation) {
			s.nodes[5].Capacity.CPUs, r.Parts = 4, []core.ReservedPart{{Nodes: "n1", CPUs: 4}}
		},
		"[]": func(_ *site, r *core.Reservation) { r.Replace = "" },
	} {
		// n1 is down, n2 and n3 run a job, and n4 is in another reservation.
		s := &site{jobs: []*core.Job{{Spec: &core.JobSpec{}, Placements: []core.Placement{{Node: "n2"}, {Node: "n3"}}}}}
		for i := 1; i <= 6; i++ {
			s.nodes = append(s.nodes, &core.Node{Name: fmt.Sprint("n", i), Down: i == 1})
		}
		s.nodes[1].Jobs, s.nodes[2].Jobs = 1, 1
		s.spec.Reservations = []core.Reservation{
			{Name: "a", Start: now, End: now.Add(time.Hour), Nodes: "n[1-2]", Replace: core.ReplaceDown},
			{Name: "b", Start: now.Add(time.Minute), End: now.Add(time.Hour), Nodes: "n4"},
		}
		edit(s, &s.spec.Reservations[0])
		s.spec.Normalize()
		type nodes struct {
			list  string
			parts []core.ReservedPart
		}
		got := []nodes{}
		for _, r := range Replace(s, now).Blocks.Reservations {
			got = append(got, nodes{r.Nodes, r.Parts})
		}
		if fmt.Sprint(got) != want {
			t.Errorf("got %v, want %s", got, want)
		}
	}
}
