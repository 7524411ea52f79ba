package sinfo

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/wire"
)

// site is the part of the cluster that sinfo shows.
type site struct {
	spec  *core.ClusterSpec
	rules *cluster.Rules
	nodes []*node // sorted by name, with n2 before n10
}

// node is a node with what the specification and the leader add to it.
type node struct {
	*core.Node
	rank        int // the position in site.nodes
	state       state
	features    string
	weight      uint32
	reservation string         // the active one, if any
	load        *wire.NodeLoad // nil: unknown
}

// load fetches what the request needs. A health check command that lists only its own node gets it from its agent.
func load(c *cli.Context, r *request, now time.Time) (*site, error) {
	own, err := slurmcli.OwnNode(strings.Join(r.nodes, ","))
	if err != nil {
		return nil, err
	}
	if own != nil {
		return newSite(&core.ClusterSpec{}, []*core.Node{own}, now), nil
	}
	var s *site
	err = slurmcli.Connect(c, false, func(from *client.Client, _ string) error {
		var spec *core.ClusterSpec
		var specErr error
		var both sync.WaitGroup
		both.Go(func() {
			spec, _, specErr = from.PartOfSpec(c.Context, client.SpecFilter{OnlyUsers: true, OnlyAccounts: true})
		})
		nodes, err := from.Nodes(c.Context, false)
		both.Wait()
		if err = cmp.Or(specErr, err); err != nil {
			return err
		}
		if !c.Bool("future") {
			nodes = slices.DeleteFunc(nodes, func(n *core.Node) bool { return n.Future })
		}
		s = newSite(spec, nodes, now)
		if !slurmcli.ShowsHidden(c, "SINFO_ALL") {
			shown := *spec // the rules keep all partitions
			s.spec = &shown
			if shown.Partitions, err = slurmcli.VisiblePartitions(c, from, spec.Partitions); err != nil {
				return err
			}
		}
		return s.addDetails(c, from, r)
	})
	return s, err
}

// addDetails fetches completing jobs and loads, unless the request does not depend on them.
func (s *site) addDetails(c *cli.Context, from *client.Client, r *request) error {
	busy := slices.ContainsFunc(s.nodes, func(n *node) bool { return n.Jobs > 0 })
	if busy && (len(r.states) > 0 || r.uses("StateCompact", "StateLong", "StateComplete")) {
		jobs, err := from.Jobs(c.Context, client.JobFilter{States: []core.JobState{core.JobCompleting}})
		if err != nil {
			return err
		}
		s.markCompleting(jobs)
	}
	if slurmcli.WantsDocument(c) || r.uses("CPUsLoad", "FreeMem") {
		loads, err := from.NodeLoads(c.Context)
		if err != nil {
			return err
		}
		for _, n := range s.nodes {
			if !n.Down {
				n.load = loads[n.Name]
			}
		}
	}
	return nil
}

func newSite(spec *core.ClusterSpec, nodes []*core.Node, now time.Time) *site {
	spec.Normalize()
	for i := range spec.Partitions { // the fields see only a partition
		spec.Partitions[i].Jobs = spec.JobRulesOf(&spec.Partitions[i])
	}
	s := &site{spec: spec, rules: cluster.New(spec)}
	created := slurmfmt.DynamicNodes(spec)
	slices.SortFunc(nodes, func(a, b *core.Node) int { return compareNames(a.Name, b.Name) })
	for i, n := range nodes {
		s.nodes = append(s.nodes, &node{
			Node: n, rank: i, state: stateOf(n, slurmfmt.NodeOrigin{Cloud: s.rules.IsCloud(n.Name), Dynamic: created[n.Name]}),
			features: strings.Join(slurmfmt.Features(s.rules.Features(n)), ","), weight: s.rules.Weight(n.Name),
		})
	}
	for i, r := range spec.Reservations {
		r = r.At(now)
		if spec.Reservations[i] = r; !active(r, now) {
			continue
		}
		parts := r.PartsByNode()
		for _, n := range s.named(r.Nodes) {
			if _, divided := parts[n.Name]; divided {
				continue
			}
			n.state |= reserved
			if n.reservation = r.Name; r.Maintenance {
				n.state |= maintenance
			}
		}
	}
	return s
}

// named returns the nodes of a reservation's host list.
func (s *site) named(list string) []*node {
	if list == core.AllNodes {
		return s.nodes
	}
	var nodes []*node
	names, _ := core.ExpandHosts(list) // the controller has validated it
	for _, name := range names {
		if n := s.find(name); n != nil {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

func (s *site) find(name string) *node {
	at, found := slices.BinarySearchFunc(s.nodes, name, func(n *node, name string) int {
		return compareNames(n.Name, name)
	})
	if !found {
		return nil
	}
	return s.nodes[at]
}

// markCompleting marks the nodes on which every job is completing.
func (s *site) markCompleting(jobs []*core.Job) {
	counts := map[string]uint32{}
	for _, job := range jobs {
		for _, p := range job.Placements {
			if job.State == core.JobCompleting {
				counts[p.Node]++
			}
		}
	}
	for name, count := range counts {
		if n := s.find(name); n != nil && n.Jobs == count {
			n.state |= completing
		}
	}
}

// members returns the nodes of a partition.
func (s *site) members(p *core.Partition) []*node {
	partition, err := s.rules.Partition(p.Name)
	if err != nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(s.nodes), func(n *node) bool { return !s.rules.Has(partition, n.Node) })
}

// compareNames orders host names by prefix and then by their final number.
func compareNames(a, b string) int {
	prefixA, prefixB := strings.TrimRight(a, "0123456789"), strings.TrimRight(b, "0123456789")
	return cmp.Or(strings.Compare(prefixA, prefixB), cmp.Compare(len(a), len(b)), strings.Compare(a, b))
}

func active(r core.Reservation, now time.Time) bool { return !now.Before(r.Start) && now.Before(r.End) }

// writeReservations implements --reservation.
func writeReservations(c *cli.Context, s *site, now time.Time) error {
	const format = "%-*s  %8s  %19s  %19s  %11s  %s\n"
	if len(s.spec.Reservations) == 0 {
		_, err := fmt.Fprintln(c.App.Writer, "No reservations in the system")
		return err
	}
	var b strings.Builder
	width := len("RESV_NAME")
	for _, r := range s.spec.Reservations {
		width = max(width, len(r.Name))
	}
	if !c.Bool("noheader") {
		fmt.Fprintf(&b, format, width, "RESV_NAME", "STATE", "START_TIME", "END_TIME", "DURATION", "NODELIST")
	}
	for _, r := range s.spec.Reservations {
		state, nodes := "INACTIVE", r.Nodes
		if active(r, now) {
			state = "ACTIVE"
		}
		if nodes == core.AllNodes {
			nodes = core.FoldHosts(names(s.nodes))
		}
		fmt.Fprintf(&b, format, width, r.Name, state,
			slurmfmt.Time(r.Start, now), slurmfmt.Time(r.End, now), notation.Duration(r.End.Sub(r.Start)), cmp.Or(nodes, "(null)"))
	}
	_, err := io.WriteString(c.App.Writer, b.String())
	return err
}
