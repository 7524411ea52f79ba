package scontrol

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmerr"
	"github.com/rowelhq/rowel/core"
)

func (b *booking) setNodes(a assignment) error {
	if b.named = true; strings.EqualFold(a.value, core.AllNodes) {
		b.r.Nodes = core.AllNodes
		return nil
	}
	names, err := b.changedHosts(b.nodesOf(b.r), a)
	b.r.Nodes, b.named = foldHosts(names), a.text() != ""
	return err
}

func (b *booking) nodesOf(r core.Reservation) []string {
	if r.Nodes == core.AllNodes {
		return nodeNames(b.nodes)
	}
	names, _ := core.ExpandHosts(r.Nodes) // it has been validated, or is empty
	return names
}

// chooseNodes turns a count, a partition or features into a list, and checks that the nodes are free.
func (b *booking) chooseNodes() error {
	r := &b.r
	if b.named && (r.Nodes == core.AllNodes && b.shown || int(b.count) == len(b.nodesOf(*r))) {
		b.count = 0
	}
	if b.shown && r.Nodes == core.AllNodes {
		b.amounts = amounts{}
	}
	switch nodeless := r.Nodes == "" && b.count == 0 && !b.given(); {
	case nodeless && r.Licenses != "" && (b.anyNodes || b.partition == "" && b.features == ""):
		r.Parts, r.Replace, r.Partition, r.Select = nil, "", "", ""
		return b.checkLicenses()
	case b.anyNodes:
		return usagef("ANY_NODES is for a reservation of Licenses alone; for jobs to run beside reserved nodes, use Flags=FLEX")
	}
	divides := b.divides()
	obstacles := b.obstacles(divides)
	pool, err := b.pool()
	err = cmp.Or(err, b.checkLicenses())
	switch narrowed := b.partition != "" || b.features != ""; {
	case err != nil:
		return err
	case divides:
		return b.chooseParts(pool, obstacles)
	case b.count > 0:
		if err := b.chooseCount(pool, obstacles); err != nil {
			return err
		}
	case narrowed && (r.Nodes == "" || r.Nodes == core.AllNodes):
		r.Nodes = foldHosts(nodeNames(pool))
	case narrowed && len(assignment{sign: "-"}.changed(b.nodesOf(*r), nodeNames(pool))) > 0:
		return usagef("not all of the nodes %.80s have that partition and those features", r.Nodes)
	}
	if r.Nodes == "" {
		return usagef("the reservation would have no nodes: give Nodes, NodeCnt, CoreCnt, TRES, Licenses or PartitionName")
	}
	for _, name := range b.nodesOf(*r) {
		if obstacles[name] != nil {
			return obstacles[name]
		}
	}
	return nil
}

// pool returns the nodes that the reservation may get.
func (b *booking) pool() ([]*core.Node, error) {
	nodes := slices.Clone(b.nodes)
	if b.partition != "" || !b.named {
		name := cmp.Or(b.partition, b.r.Partition, b.rules.Default().Name)
		if _, err := b.findPartition(name); err != nil {
			return nil, err
		}
		nodes = b.inventory.partition(name)
	}
	features := cmp.Or(b.features, b.r.Select)
	wanted, err := core.ParseConstraint(features)
	if err != nil || len(wanted.Counted) > 0 || len(wanted.Options) > 1 {
		return nil, usagef("invalid Features=%.80s: use names with & and |", b.features)
	}
	return slices.DeleteFunc(nodes, func(n *core.Node) bool {
		return features != "" && !wanted.Options[0].Match(b.rules.Features(n))
	}), nil
}

// chooseCount keeps the nodes that the reservation has or names, as far as it can. It adds idle nodes before others, and
// last those that a maintenance takes meanwhile.
func (b *booking) chooseCount(pool []*core.Node, obstacles map[string]error) error {
	own := b.reserved(b.r)
	if b.r.Nodes == core.AllNodes {
		own = nil
	}
	slices.SortStableFunc(own, func(x, y *core.Node) int { return cmp.Compare(min(y.Jobs, 1), min(x.Jobs, 1)) })
	maintained := map[string]int{}
	for _, other := range b.spec.Reservations {
		if other.Maintenance && b.r.Overlaps(&other) {
			for _, name := range b.nodesOf(other) {
				maintained[name] = 1
			}
		}
	}
	slices.SortStableFunc(pool, func(x, y *core.Node) int {
		return cmp.Or(maintained[x.Name]-maintained[y.Name], cmp.Compare(min(x.Jobs, 1), min(y.Jobs, 1)))
	})
	if b.named && len(own) >= int(b.count) {
		pool = nil
	}
	var chosen []string
	taken := map[string]bool{}
	for _, n := range append(own, pool...) {
		if _, out := n.Outage(); !taken[n.Name] && obstacles[n.Name] == nil && (!out || b.r.Maintenance) {
			chosen, taken[n.Name] = append(chosen, n.Name), true
		}
	}
	if len(chosen) < int(b.count) {
		return refusal(slurmerr.NodesBusy, "only %d of %d nodes are free then; choose a later start, another PartitionName or Flags=IGNORE_JOBS",
			len(chosen), b.count)
	}
	b.r.Nodes = foldHosts(chosen[:b.count])
	return nil
}

// checkLicenses refuses licenses that the other reservations of the period do not leave.
func (b *booking) checkLicenses() error {
	if b.r.Licenses == "" {
		return nil
	}
	left := b.spec.Licenses
	for _, other := range b.spec.Reservations {
		if other.Licenses != "" && !b.r.Overlap && !other.Overlap && b.r.Overlaps(&other) {
			left = left.Minus(other.Licenses)
		}
	}
	if _, enough := b.r.Licenses.From(left); !enough {
		return refusal(slurmerr.InvalidLicenses, "%s cannot be reserved: the licenses that are not reserved then are %s",
			b.r.Licenses, cmp.Or(left, "none"))
	}
	return nil
}

// outlasts reports whether another's job may still run when the reservation begins, and must not.
func (b *booking) outlasts(j *core.Job) bool {
	end, limited := j.ExpectedEnd()
	if !limited {
		end = j.StartedAt.Add(unlimitedDuration)
	}
	return !b.r.IgnoreJobs && j.State.Allocated() && end.After(b.r.Start) && j.Spec.On().Reservation != b.r.Name
}

// excludes reports whether the reservation and another cannot hold the same resources.
func (b *booking) excludes(other core.Reservation) bool {
	return !b.r.Maintenance && !other.Maintenance && !b.r.Overlap && !other.Overlap && b.r.Overlaps(&other)
}

// obstacles says why nodes cannot be reserved for the period, or with divides why no part of them can.
func (b *booking) obstacles(divides bool) map[string]error {
	why := map[string]error{}
	rechecks := len(b.before.Parts) > 0 // Slurm refuses an update while any other job has a part of a node
	for _, j := range b.jobs {
		if divides && !rechecks || !b.outlasts(j) {
			continue
		}
		for _, p := range j.Placements {
			why[p.Node] = refusal(slurmerr.NodesBusy, "job %s may still run on %s then; choose a later start or add Flags=IGNORE_JOBS",
				j.DisplayID(), p.Node)
		}
	}
	if !b.r.Start.Before(b.before.Start) && !rechecks {
		parts := b.before.PartsByNode()
		for _, name := range b.nodesOf(b.before) {
			if _, divided := parts[name]; !divided {
				delete(why, name)
			}
		}
	}
	for _, other := range b.spec.Reservations {
		if !b.excludes(other) {
			continue
		}
		parts := other.PartsByNode()
		for _, name := range b.nodesOf(other) {
			if _, divided := parts[name]; divided && divides {
				continue
			}
			why[name] = refusal(slurmerr.ReservationOverlap, "%s has node %s then; choose other nodes or add Flags=OVERLAP", other.Name, name)
		}
	}
	return why
}
