package scontrol

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmattr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmerr"
	"github.com/rowelhq/rowel/core"
)

// amounts are the totals that a command asks for, in place of whole nodes.
type amounts struct {
	cpus  uint32
	cores []uint32 // one total, or a count for each of the nodes; ignored with cpus
	gres  core.Gres

	listed []core.ReservedPart // from NodeName and CoreIDs, with cores as CPUs
}

func (a *amounts) given() bool { return a.cpus > 0 || a.gres != "" || len(a.cores) > 0 }

func parseAmount(text string) (uint32, error) {
	digits, kilo := strings.CutSuffix(strings.ToLower(text), "k")
	n, err := strconv.ParseUint(digits, 10, 22)
	if err != nil {
		return 0, fmt.Errorf("%.40q is not a count", text)
	} else if kilo {
		n <<= 10
	}
	return uint32(n), nil
}

func (b *booking) setCores(a assignment) error {
	b.cores = nil
	for item := range strings.SplitSeq(a.value, ",") {
		n, err := parseAmount(item)
		if err != nil || n == 0 && a.value != "0" {
			return errors.New("use a positive number of cores, or one for each node")
		} else if n > 0 {
			b.cores = append(b.cores, n)
		}
	}
	return nil
}

func (b *booking) setTRES(a assignment) error {
	if a.sign != "" {
		return errors.New("this key takes no += or -=")
	}
	var gres, licenses core.Gres
	for _, item := range a.items() {
		name, value, _ := strings.Cut(item, "=")
		if n, err := parseAmount(value); err != nil || n == 0 {
			return errors.New("use positive counts, as in TRES=cpu=8,gres/gpu=2")
		}
		t := slurmattr.ParseTRES(item) // alone, because here a count without a type adds to those with one
		if t.Nodes+t.CPUs == 0 && t.Gres+t.Licenses == "" {
			return fmt.Errorf("%.40s cannot be reserved: use node, cpu, gres/NAME or license/NAME, the last two up to 1048576", name)
		}
		b.count, b.cpus = cmp.Or(uint32(t.Nodes), b.count), cmp.Or(uint32(t.CPUs), b.cpus)
		gres, licenses = gres.Plus(t.Gres), licenses.Plus(t.Licenses)
	}
	b.gres, b.r.Licenses = gres, cmp.Or(licenses, b.r.Licenses)
	return nil
}

// setCoreIDs takes the number of cores of the node that NodeName has named, as Slurm's show prints them.
func (b *booking) setCoreIDs(a assignment) error {
	ids, err := core.ParseCPUList(a.text())
	if len(b.listed) == 0 {
		return errors.New("give NodeName first")
	}
	b.listed[len(b.listed)-1].CPUs = uint32(len(ids))
	return err
}

// totalOf returns what a reservation holds of its nodes, and their cores.
func (v *inventory) totalOf(r core.Reservation) (total core.Resources, cores uint32) {
	parts := r.PartsByNode()
	for _, n := range v.reserved(r) {
		held, divided := parts[n.Name]
		if !divided {
			held.CPUs = n.Capacity.CPUs
		}
		total, cores = total.Plus(held), cores+held.CPUs/n.ThreadsPerCore()
	}
	return total, cores
}

// divides reports whether the reservation is to hold parts of nodes. An update keeps the totals that it does not give.
func (b *booking) divides() bool {
	if total, _ := b.totalOf(b.before); len(b.before.Parts) > 0 && (b.given() || b.r.Nodes != b.before.Nodes || b.count > 0) {
		b.gres = cmp.Or(b.gres, total.Gres)
		if b.cpus == 0 && b.cores == nil {
			b.cpus = total.CPUs
		}
	}
	all, cores := b.totalOf(core.Reservation{Nodes: b.r.Nodes})
	if b.given() && b.gres == "" && (b.cpus > 0 && b.cpus == all.CPUs || b.cpus == 0 && slices.Equal(b.cores, []uint32{cores})) {
		b.amounts, b.r.Parts = amounts{}, nil
	}
	return b.given() || len(b.r.Parts) > 0
}

// rooms returns what the nodes have left during the period, beside other reservations' parts and running jobs.
func (b *booking) rooms() map[string]core.Resources {
	rooms, counted, own := map[string]core.Resources{}, map[string]bool{b.r.Name: true}, b.before.PartsByNode()
	for _, n := range b.nodes {
		rooms[n.Name] = core.Resources{CPUs: n.Capacity.CPUs, Gres: n.Capacity.Gres}
	}
	for _, other := range b.spec.Reservations {
		if b.excludes(other) && len(other.Parts) > 0 {
			counted[other.Name] = true
			for name, part := range other.PartsByNode() {
				part.Gres, _ = part.Gres.From(rooms[name].Gres)
				rooms[name] = rooms[name].Minus(part)
			}
		}
	}
	free := maps.Clone(rooms)
	for _, j := range b.jobs {
		for _, p := range j.Placements {
			if b.outlasts(j) && !counted[j.Spec.On().Reservation] {
				free[p.Node] = free[p.Node].Minus(p.Resources)
			}
		}
	}
	for name, part := range own { // it keeps what it has, even if jobs were ignored
		if !b.r.Start.Before(b.before.Start) && !part.FitsIn(free[name]) && part.FitsIn(rooms[name]) {
			free[name] = part.From(rooms[name])
		}
	}
	return free
}

// chooseParts gives the reservation its amounts: evenly on the nodes that it names, or else on as few as possible.
func (b *booking) chooseParts(pool []*core.Node, obstacles map[string]error) error {
	rooms, nodes, parts := b.rooms(), b.reserved(b.r), b.r.PartsByNode()
	switch {
	case !b.given():
	case b.named && b.count == 0 || b.before.Name != "" && b.count == 0 && b.r.Replace == "":
		parts = b.spread(nodes, rooms)
	default:
		nodes, parts = b.chooseDivided(pool, rooms, obstacles)
	}
	for _, n := range nodes {
		if obstacles[n.Name] != nil {
			return obstacles[n.Name]
		} else if !parts[n.Name].FitsIn(rooms[n.Name]) {
			parts = nil
		}
	}
	if len(parts) == 0 {
		return refusal(slurmerr.NodesBusy, "too few cores or GRES are free then, or some node would get none; "+
			"choose other amounts or nodes, a later start or Flags=IGNORE_JOBS")
	}
	if !b.given() {
		return nil
	}
	byPart := map[core.Resources][]string{}
	for _, n := range nodes {
		if part := parts[n.Name]; part != (core.Resources{CPUs: n.Capacity.CPUs}) || b.gres != "" {
			byPart[part] = append(byPart[part], n.Name)
		}
	}
	b.r.Nodes, b.r.Parts = foldHosts(nodeNames(nodes)), slurmattr.ReservedParts(byPart)
	return nil
}

// chooseDivided takes NodeCnt nodes or the fewest: the reservation's own first, then those with the most room.
func (b *booking) chooseDivided(
	pool []*core.Node, rooms map[string]core.Resources, obstacles map[string]error,
) ([]*core.Node, map[string]core.Resources) {
	gres := func(n *core.Node) (count uint32) {
		for _, item := range b.gres.Items() {
			count += uint32(rooms[n.Name].Gres.CountOf(item))
		}
		return count
	}
	own := b.reserved(b.r)
	pool = slices.DeleteFunc(pool, func(n *core.Node) bool { return b.named || slices.Contains(own, n) })
	slices.SortStableFunc(pool, func(x, y *core.Node) int {
		return cmp.Or(cmp.Compare(gres(y), gres(x)), cmp.Compare(rooms[y.Name].CPUs, rooms[x.Name].CPUs))
	})
	pool = slices.DeleteFunc(append(own, pool...), func(n *core.Node) bool {
		_, out := n.Outage()
		return out || obstacles[n.Name] != nil
	})
	count := int(b.count)
	if len(b.cores) > 1 {
		count = len(b.cores)
	}
	var sum core.Resources
	for i, n := range pool {
		sum = sum.Plus(rooms[n.Name])
		if i+1 == count || count == 0 && (core.Resources{CPUs: b.cpus, Gres: b.gres}).FitsIn(sum) {
			if parts := b.spread(pool[:i+1], rooms); parts != nil {
				return pool[:i+1], parts
			}
		}
	}
	return nil, nil
}

// spread divides the amounts among nodes. It returns nil if they do not fit, or if a node would get nothing.
func (b *booking) spread(nodes []*core.Node, rooms map[string]core.Resources) map[string]core.Resources {
	parts := map[string]core.Resources{}
	unit, total := (*core.Node).ThreadsPerCore, uint32(0)
	if b.cpus > 0 {
		unit, total = func(*core.Node) uint32 { return 1 }, b.cpus
	} else if len(b.cores) == 1 {
		total = b.cores[0]
	}
	shares := evenShares(total, nodes, func(n *core.Node) uint32 { return rooms[n.Name].CPUs / unit(n) })
	if b.cpus == 0 && len(b.cores) > 1 {
		shares = b.cores
	}
	if len(shares) != len(nodes) {
		return nil
	}
	for i, n := range nodes {
		parts[n.Name] = core.Resources{CPUs: shares[i] * unit(n)}
		if at := slices.IndexFunc(b.listed, func(p core.ReservedPart) bool { return p.Nodes == n.Name }); at >= 0 {
			parts[n.Name] = core.Resources{CPUs: b.listed[at].CPUs * n.ThreadsPerCore()}
		}
	}
	for _, item := range b.gres.Items() {
		if shares = evenShares(item.Count, nodes, func(n *core.Node) uint32 { return uint32(rooms[n.Name].Gres.CountOf(item)) }); shares == nil {
			return nil
		}
		for i, n := range nodes {
			share, _ := core.ParseGres(fmt.Sprint(strings.TrimSuffix(item.Name+":"+item.Type, ":"), ":", shares[i]))
			parts[n.Name] = parts[n.Name].Plus(core.Resources{Gres: share})
		}
	}
	if slices.ContainsFunc(nodes, func(n *core.Node) bool { return parts[n.Name] == core.Resources{} }) {
		return nil
	}
	return parts
}

// evenShares divides a total as evenly as the nodes' rooms allow, or returns nil.
func evenShares(total uint32, nodes []*core.Node, room func(*core.Node) uint32) []uint32 {
	shares, rooms, sum := make([]uint32, len(nodes)), make([]uint32, len(nodes)), uint64(0)
	for i, n := range nodes {
		rooms[i] = room(n)
		sum += uint64(rooms[i])
	}
	if sum < uint64(total) {
		return nil
	}
	for i := 0; total > 0; i = (i + 1) % len(nodes) {
		if shares[i] < rooms[i] {
			shares[i], total = shares[i]+1, total-1
		}
	}
	return shares
}
