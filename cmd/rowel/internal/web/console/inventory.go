package console

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/cluster"
)

// node is a node, prepared for lists and maps.
type node struct {
	*core.Node
	Status     string // its state, or asleep or unhealthy
	Partitions []string
	totals
	text string // for searching
}

// totals are the resources of some nodes.
type totals struct {
	Count, Unavailable int
	CPUs, GPUs, Memory amount
}

type amount struct{ Used, Total float64 }

func (a *amount) add(b amount) { a.Used, a.Total = a.Used+b.Used, a.Total+b.Total }

// share returns the used part, or -1 if there is nothing to use.
func (a amount) share() float64 {
	if a.Total == 0 {
		return -1
	}
	return a.Used / a.Total
}

func (t *totals) add(n *node) {
	t.Count, t.Unavailable = t.Count+1, t.Unavailable+n.Unavailable
	t.CPUs.add(n.CPUs)
	t.GPUs.add(n.GPUs)
	t.Memory.add(n.Memory)
}

func newNode(n *core.Node, rules *cluster.Rules) *node {
	out := &node{Node: n, Status: strings.ToLower(string(n.State())), totals: totals{
		CPUs:   amount{float64(n.BusyCPUs()), float64(n.Capacity.CPUs)},
		GPUs:   amount{float64(n.Allocated.MilliGPUs()) / 1000, float64(n.Capacity.Gres.Count(core.GresGPU))},
		Memory: amount{float64(n.Allocated.MemoryMiB), float64(n.Capacity.MemoryMiB)},
	}}
	if len(n.Objections) > 0 && !n.Down {
		out.Status = "unhealthy"
	} else if n.Power.Asleep() && n.State() == core.NodeIdle {
		out.Status = "asleep"
	}
	if n.Down || n.Drain || len(n.Objections) > 0 {
		out.Unavailable = 1
	}
	for _, named := range rules.Spec().Partitions {
		if p, err := rules.Partition(named.Name); err == nil && rules.Has(p, n) {
			out.Partitions = append(out.Partitions, named.Name)
		}
	}
	words := append([]string{n.Name, out.Status, n.Why(), string(n.Capacity.Gres)}, out.Partitions...)
	for key, value := range n.Labels {
		words = append(words, key+"="+value)
	}
	out.text = strings.ToLower(strings.Join(words, " "))
	return out
}

// group is the nodes of a partition, or those with one value of a label.
type group struct {
	Name string
	totals
	nodes []*node
}

// groupsOf returns a node's partitions for an empty label, else the label's value.
func (n *node) groupsOf(label string) []string {
	if label == "" && len(n.Partitions) > 0 {
		return n.Partitions
	}
	return []string{cmp.Or(n.Labels[label], "(none)")}
}

func groupBy(nodes []*node, label string) []*group {
	groups := map[string]*group{}
	for _, n := range nodes {
		for _, name := range n.groupsOf(label) {
			g := groups[name]
			if g == nil {
				g = &group{Name: name}
				groups[name] = g
			}
			g.nodes = append(g.nodes, n)
			g.add(n)
		}
	}
	return slices.SortedFunc(maps.Values(groups), func(a, b *group) int { return core.CompareHosts(a.Name, b.Name) })
}

// inventory is all nodes.
type inventory struct {
	group
	Partitions []*group
	Labels     map[string]bool
	States     map[string]int
}

// partition returns the nodes of a partition, which may be none.
func (all *inventory) partition(name string) *group {
	if at := slices.IndexFunc(all.Partitions, func(g *group) bool { return g.Name == name }); at >= 0 {
		return all.Partitions[at]
	}
	return &group{Name: name}
}

func (r *request) nodes() (*inventory, error) {
	spec, err := r.spec()
	if err != nil {
		return nil, err
	}
	return read(r, r.replicated(public("nodes", partitionsKey(spec))), func(c *client.Client) (*inventory, error) {
		nodes, err := c.Nodes(r.ctx, true)
		slices.SortFunc(nodes, func(a, b *core.Node) int { return core.CompareHosts(a.Name, b.Name) })
		all, rules := &inventory{Labels: map[string]bool{}, States: map[string]int{}}, cluster.New(spec)
		for _, record := range nodes {
			n := newNode(record, rules)
			all.nodes = append(all.nodes, n)
			all.add(n)
			all.States[n.Status]++
			for key := range n.Labels {
				all.Labels[key] = true
			}
		}
		all.Partitions = groupBy(all.nodes, "")
		return all, err
	})
}

// partitionsKey changes with the partitions' nodes.
func partitionsKey(spec *core.ClusterSpec) (key []string) {
	for _, p := range spec.Partitions {
		key = append(key, p.Name, p.Nodes, p.Select)
	}
	return key
}
