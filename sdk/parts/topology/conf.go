package topology

import (
	"errors"
	"math/bits"
	"slices"
	"strconv"
	"strings"
)

// definition is a SwitchName or BlockName line.
type definition struct {
	name     string
	line     int
	children []string
	leaves   []int // nil until resolved
	height   int   // above the leaves; -1 while it is being resolved
}

// confParser reads Slurm's topology.conf.
type confParser struct {
	network
	described *Description
	hosts     expander
	all       []*definition
	byName    map[string]*definition
	switches  bool
	sizes     []int
	links     int // the leaves of all resolved switches together
}

func parseConf(d *Description, text string) (*network, error) {
	p := &confParser{network: network{leafOf: map[string]int{}}, byName: map[string]*definition{}, described: d}
	var joined []byte
	number, first := 0, 1
	for line := range strings.SplitSeq(strings.ReplaceAll(strings.ReplaceAll(text, "\r\n", "\n"), "\r", "\n")+"\n", "\n") {
		number++
		line, _, _ = strings.Cut(line, "#")
		line, continued := strings.CutSuffix(strings.TrimRight(line, " \t"), `\`)
		if joined = append(joined, line...); continued {
			continue
		}
		if err := p.parseLine(string(joined), first); err != nil {
			return nil, lineError(first, err.Error())
		}
		joined, first = joined[:0], number+1
	}
	switch {
	case len(p.all) == 0:
		return nil, errors.New("no SwitchName or BlockName line")
	case p.blocks:
		d.Blocks, d.BlockSizes = true, p.sizes
		p.pairBlocks()
		return &p.network, nil
	}
	return &p.network, p.linkSwitches()
}

func lineError(line int, text string) error {
	return errors.New("line " + strconv.Itoa(line) + ": " + text)
}

// parameters splits a line into values by lower-case key. A value may be quoted, and may continue after a comma.
func parameters(line string) (map[string]string, error) {
	known := []string{"switchname", "switches", "nodes", "linkspeed", "blockname", "blocksizes"}
	values := map[string]string{}
	for line = strings.Join(strings.Fields(line), " "); line != ""; line = strings.TrimSpace(line) {
		name, rest, found := strings.Cut(line, "=")
		key := strings.ToLower(strings.TrimSpace(name))
		if !found || !slices.Contains(known, key) {
			return nil, errors.New("unknown parameter " + quote(name) +
				": expected SwitchName=, Switches=, Nodes=, LinkSpeed=, BlockName= or BlockSizes=")
		}
		if _, repeated := values[key]; repeated {
			return nil, errors.New(quote(name) + " is given twice")
		}
		rest, quoted := strings.CutPrefix(strings.TrimSpace(rest), `"`)
		if !quoted {
			values[key], line, _ = strings.Cut(strings.ReplaceAll(rest, ", ", ","), " ")
		} else if values[key], line, found = strings.Cut(rest, `"`); !found {
			return nil, errors.New("missing closing quote")
		}
	}
	return values, nil
}

func (p *confParser) parseLine(line string, number int) error {
	v, err := parameters(line)
	if err != nil || len(v) == 0 {
		return err
	}
	sizes, hasSizes := v["blocksizes"]
	p.switches = p.switches || v["switchname"] != "" || v["switches"] != ""
	p.blocks = p.blocks || v["blockname"] != "" || hasSizes
	d := &definition{name: v["switchname"] + v["blockname"], line: number}
	switch {
	case p.switches && p.blocks:
		return errors.New("switches and blocks cannot be mixed")
	case hasSizes && len(v) > 1:
		return errors.New("put BlockSizes on its own line")
	case hasSizes:
		return p.parseSizes(sizes)
	case d.name == "":
		return errors.New("missing SwitchName or BlockName")
	case p.byName[d.name] != nil:
		return errors.New(quote(d.name) + " is already defined on line " + strconv.Itoa(p.byName[d.name].line))
	case v["nodes"] != "" && v["switches"] != "":
		return errors.New("switch " + quote(d.name) + " needs either Nodes or Switches, not both")
	case len(p.all) == maxNames:
		return errors.New("too many switches or blocks")
	}
	p.all, p.byName[d.name] = append(p.all, d), d
	unit := Unit{Name: d.name, LinkSpeed: v["linkspeed"]}
	if v["switches"] != "" {
		d.children, err = p.hosts.expand(v["switches"])
		unit.Switches = d.children
	} else {
		unit.Nodes, err = p.addLeaf(d, v["nodes"])
	}
	p.described.Units = append(p.described.Units, unit)
	return err
}

// addLeaf adds a leaf switch or a base block, and returns its nodes. A node on several switches counts toward the first.
func (p *confParser) addLeaf(d *definition, list string) ([]string, error) {
	nodes, err := p.hosts.expand(list)
	for _, node := range nodes {
		if leaf, listed := p.leafOf[node]; !listed {
			p.leafOf[node] = p.leaves
		} else if p.blocks && leaf != p.leaves {
			return nil, errors.New("node " + quote(node) + " is already in block " + quote(p.all[leaf].name))
		}
	}
	d.leaves = []int{p.leaves}
	p.leaves++
	return nodes, err
}

func (p *confParser) parseSizes(list string) error {
	p.sizes = nil
	for text := range strings.SplitSeq(list, ",") {
		size, err := strconv.Atoi(strings.TrimSpace(text))
		valid := err == nil && size > 0
		if valid && p.sizes != nil {
			last := p.sizes[len(p.sizes)-1]
			valid = size > last && size%last == 0 && bits.OnesCount(uint(size/last)) == 1
		}
		if !valid {
			return errors.New("invalid block size " + quote(text) +
				": expected positive numbers, each the previous one times a power of two")
		}
		p.sizes = append(p.sizes, size)
	}
	return nil
}

// pairBlocks joins consecutive blocks into those of BlockSizes, or of every power of two.
func (p *confParser) pairBlocks() {
	all := sequence(p.leaves)
	for _, size := range p.sizes {
		p.levels = append(p.levels, level{slices.Collect(slices.Chunk(all, min(size/p.sizes[0], len(all)))), size})
	}
	for width := 1; p.sizes == nil && width < p.leaves; width *= 2 {
		p.levels = append(p.levels, level{domains: slices.Collect(slices.Chunk(all, width))})
	}
	p.levels, p.connected = append(p.levels, level{domains: [][]int{all}}), true
}

// linkSwitches groups the switches into levels by their height.
func (p *confParser) linkSwitches() error {
	for _, d := range p.all {
		if err := p.resolve(d, 0); err != nil {
			return err
		}
		for len(p.levels) <= d.height {
			p.levels = append(p.levels, level{})
		}
		l := &p.levels[d.height]
		if n := len(l.domains); n == 0 || !slices.Equal(l.domains[n-1], d.leaves) { // a fat tree has many equal spines
			l.domains = append(l.domains, d.leaves)
		}
		p.connected = p.connected || len(d.leaves) == p.leaves
	}
	return nil
}

// resolve finds the leaves below a switch.
func (p *confParser) resolve(d *definition, depth int) error {
	if d.leaves != nil {
		return nil
	}
	if d.height < 0 {
		return lineError(d.line, "switch "+quote(d.name)+" is its own descendant")
	}
	leaves, height := []int{}, 1
	d.height = -1
	for _, name := range d.children {
		child := p.byName[name]
		if child == nil {
			return lineError(d.line, "undefined switch "+quote(name))
		}
		if depth > maxDepth || p.links > 8*maxNames {
			return lineError(d.line, "the switch tree is too deep or has too many links")
		}
		if err := p.resolve(child, depth+1); err != nil {
			return err
		}
		leaves, height = append(leaves, child.leaves...), max(height, child.height+1)
		p.links += len(child.leaves)
	}
	slices.Sort(leaves)
	d.leaves, d.height = slices.Compact(leaves), height
	return nil
}
