package topology

import (
	"errors"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/json"
)

// maxDepth bounds the levels of a network.
const maxDepth = 16

// network is a hierarchy over leaves, which are leaf switches or base blocks, numbered from 0.
type network struct {
	leafOf    map[string]int // by node name; nil if the network comes from labels
	leaves    int
	levels    []level // from the leaves upward
	blocks    bool
	connected bool // one domain has all the leaves
}

// level has the switches or blocks of one height.
type level struct {
	domains [][]int // the leaves below each
	size    int     // from BlockSizes; 0: not given
}

func sequence(n int) []int {
	numbers := make([]int, n)
	for i := range numbers {
		numbers[i] = i
	}
	return numbers
}

// parse reads a topology.conf or a JSON node map.
func parse(text string) (*network, error) { return parseInto(&Description{}, text) }

// parseInto is parse, and also describes what it reads.
func parseInto(d *Description, text string) (*network, error) {
	text = strings.TrimPrefix(text, "\ufeff")
	switch {
	case strings.Contains(text, "\x00"):
		return nil, errors.New("the file is binary or UTF-16: save it as UTF-8")
	case strings.HasPrefix(strings.TrimSpace(text), "{"):
		return parseMap(d, text)
	}
	return parseConf(d, text)
}

// parseMap reads an object from host lists to paths, such as {"n[1-32]": "row1/rack1"}.
func parseMap(d *Description, text string) (*network, error) {
	v, err := json.Parse([]byte(text))
	if err != nil {
		return nil, err
	}
	var hosts expander
	b := &pathBuilder{network: network{leafOf: map[string]int{}}}
	for list, value := range v.Fields() {
		path := strings.SplitN(value.Text(""), "/", maxDepth)
		if path[len(path)-1] == "" {
			return nil, errors.New(quote(list) + `: expected a path such as "rack1" or "row1/rack1"`)
		}
		if depth := len(b.levels) - 1; depth > 0 && len(path) != depth {
			return nil, errors.New(quote(list) + ": expected a path of " + strconv.Itoa(depth) + " names, like the first")
		}
		nodes, err := hosts.expand(list)
		if err != nil {
			return nil, err
		}
		d.Paths = append(d.Paths, Path{Nodes: nodes, Names: path})
		leaf := b.leaf(path)
		for _, node := range nodes {
			if other, listed := b.leafOf[node]; listed && other != leaf {
				return nil, errors.New("node " + quote(node) + " has two different paths")
			}
			b.leafOf[node] = leaf
		}
	}
	return &b.network, nil
}

// fromLabels builds a network from node labels, outermost first. It also returns each node's leaf, or -1.
func fromLabels(c *sdk.Cycle, keys []string) (*network, []int) {
	b, leaves, path := &pathBuilder{}, make([]int, c.Nodes.Len()), make([]string, len(keys))
	for n, list := range c.Nodes.Labels {
		if n > 0 && list == c.Nodes.Labels[n-1] {
			leaves[n] = leaves[n-1]
			continue
		}
		for i, key := range keys {
			path[i], _ = c.Lookup(list, key)
		}
		if leaves[n] = -1; path[len(path)-1] != "" {
			leaves[n] = b.leaf(path)
		}
	}
	return &b.network, leaves
}

// locate returns the leaf of each node by its name, or -1.
func (w *network) locate(c *sdk.Cycle) []int {
	leaves := make([]int, c.Nodes.Len())
	for n, name := range c.Nodes.Name {
		leaf, listed := w.leafOf[c.String(name)]
		if leaves[n] = leaf; !listed {
			leaves[n] = -1
		}
	}
	return leaves
}

// pathBuilder builds a tree from paths of equal length.
type pathBuilder struct {
	network
	domains []map[string]int // by level and path
}

// leaf returns the number of a path's leaf, and adds it if it is new.
func (b *pathBuilder) leaf(path []string) int {
	for len(b.levels) <= len(path) {
		b.levels, b.domains, b.connected = append(b.levels, level{}), append(b.domains, map[string]int{}), true
	}
	for height := range b.levels {
		l, key := &b.levels[height], strings.Join(path[:len(path)-height], "\x00")
		domain, known := b.domains[height][key]
		if known && height == 0 {
			return domain
		}
		if !known {
			domain, l.domains = len(l.domains), append(l.domains, nil)
			b.domains[height][key] = domain
		}
		l.domains[domain] = append(l.domains[domain], b.leaves)
	}
	b.leaves++
	return b.leaves - 1
}
