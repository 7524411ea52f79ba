package console

import (
	"context"
	"fmt"
	"html/template"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/wire"
)

// Bounds of the map.
const (
	maxNamed  = 150    // nodes whose cells show their names
	maxCells  = 12_000 // a node can be in several partitions
	maxGroups = 500
)

type nodesPage struct {
	Pager
	All    *inventory
	Nodes  []*node
	Map    []mapGroup
	Named  bool
	Hidden int // groups

	Reservations reservations
}

type mapGroup struct {
	*group
	Cells template.HTML // empty: the map is full
}

func nodeList(r *request) (any, error) {
	all, err := r.nodes()
	if err != nil {
		return nil, err
	}
	fill, err := r.fill()
	if err != nil {
		return nil, err
	}
	reserved, err := r.reservations()
	if err != nil {
		return nil, err
	}
	var only *reservation
	if name := r.Param("reservation"); name != "" {
		if only, err = reserved.named(name); err != nil {
			return nil, err
		}
	}
	state, label, within, matches := r.Param("state"), r.Param("by"), r.Param("in"), r.search()
	found := slices.DeleteFunc(slices.Clone(all.nodes), func(n *node) bool {
		hasState := state == "" || state == n.Status || state == "unavailable" && n.Unavailable > 0
		outside := within != "" && !slices.Contains(n.groupsOf(label), within) || only != nil && !only.has(n.Name)
		return !hasState || !matches(n.text) || outside
	})
	page, cells := &nodesPage{All: all, Named: len(found) <= maxNamed, Reservations: reserved}, 0
	for _, g := range groupBy(found, label) {
		switch {
		case within != "" && g.Name != within:
		case len(page.Map) == maxGroups:
			page.Hidden++
		case cells > 0 && cells+g.Count > maxCells:
			page.Map = append(page.Map, mapGroup{group: g})
		default:
			page.Map, cells = append(page.Map, mapGroup{g, drawCells(r.console.Root, g.nodes, fill, page.Named)}), cells+g.Count
		}
	}
	slices.SortStableFunc(found, func(a, b *node) int { return b.Unavailable - a.Unavailable })
	page.Nodes, page.Pager, err = sortedPage(r, found, nodeKeys)
	return page, err
}

var nodeKeys = sortKeys[*node]{
	"name": func(nodes []*node) func(a, b int) int {
		return func(a, b int) int { return core.CompareHosts(nodes[a].Name, nodes[b].Name) }
	},
	"state":      by(func(n *node) string { return n.Status }),
	"partitions": by(func(n *node) string { return strings.Join(n.Partitions, ",") }),
	"cpus":       by(func(n *node) float64 { return n.CPUs.share() }),
	"gpus":       by(func(n *node) float64 { return n.GPUs.share() }),
	"memory":     by(func(n *node) float64 { return n.Memory.share() }),
	"reason":     by(func(n *node) string { return n.Why() }),
}

// fill returns the measure that shades the cells.
func (r *request) fill() (func(*node) amount, error) {
	switch r.Param("shade") {
	case "":
		return func(n *node) amount { return n.CPUs }, nil
	case "gpus":
		return func(n *node) amount { return n.GPUs }, nil
	case "memory":
		return func(n *node) amount { return n.Memory }, nil
	case "load":
		loads := fromLeader(r, "Load", public("loads"), func(ctx context.Context, c *client.Client) (map[string]*wire.NodeLoad, error) {
			return c.NodeLoads(ctx)
		})
		return func(n *node) amount { return amount{loads[n.Name].GetLoadAverage(), n.CPUs.Total} }, nil
	}
	return nil, core.Errorf(core.Invalid, "invalid shade %.40q: use gpus, memory or load", r.Param("shade"))
}

// drawCells takes a tenth of the time of a template. A node's name is its only text from outside.
func drawCells(root string, nodes []*node, fill func(*node) amount, named bool) template.HTML {
	var cells strings.Builder
	for _, n := range nodes {
		a, name := fill(n), template.HTMLEscapeString(url.PathEscape(n.Name))
		class, text := n.Status, ""
		if n.Unavailable == 0 && class != "asleep" {
			class = "s" + strconv.Itoa(int(math.Ceil(4*min(a.Used/max(a.Total, 1), 1))))
		}
		if named {
			text = name
		}
		fmt.Fprintf(&cells, `<a class="%s" tabindex="-1" href="%s/nodes/%s" title="%[3]s: %s, %d%%">%s</a>`,
			class, root, name, n.Status, int(100*a.Used/max(a.Total, 1)), text)
	}
	return template.HTML(cells.String())
}

type nodePage struct {
	Pager
	Node   *node
	Detail *client.NodeDetail
	Jobs   []*core.Job

	Reservations reservations
}

func nodeDetail(r *request) (any, error) {
	spec, err := r.spec()
	if err != nil {
		return nil, err
	}
	name := r.http.PathValue("name")
	if err := core.ValidateNodeName(name); err != nil {
		return nil, core.Errorf(core.NotFound, "%w", err)
	}
	detail, err := read(r, r.private("node", name), func(c *client.Client) (*client.NodeDetail, error) {
		return c.Node(r.ctx, name, r.Caller.Leader == "") // only the leader has heartbeats
	})
	if err != nil {
		return nil, err
	}
	reserved, err := r.reservations()
	if err != nil {
		return nil, err
	}
	page := &nodePage{Node: newNode(detail.Node, cluster.New(spec)), Detail: detail, Reservations: reserved.On(name)}
	page.Jobs, page.Pager, err = sortedPage(r, detail.Jobs, jobKeys(r.Now))
	return page, err
}

func changeNode(r *request, action string) (_ string, err error) {
	name := r.http.PathValue("name")
	switch action {
	case "drain":
		err = r.Caller.Client.Drain(r.ctx, []string{name}, r.Param("reason"))
	case "resume":
		_, err = r.Caller.Client.Resume(r.ctx, []string{name}) // the page shows what still keeps jobs away
	default:
		err = errNoPage
	}
	return "/nodes/" + url.PathEscape(name), err
}
