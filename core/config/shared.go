package config

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/rowelhq/rowel/core"
)

// The blocks that only the shared settings have.
const (
	ControllersBlock = "controllers"
	NodesBlock       = "nodes"
	ImportedBlock    = "imported"
)

// maxNamedNodes bounds the names in all nodes blocks together.
const maxNamedNodes = 1 << 20

// Shared is the document of settings that a cluster's daemons share. It has the keys of config.hcl: at its top for all
// daemons, in controllers blocks, and in nodes blocks for the agents of a host list. Its imported block has further such
// blocks, which come from slurm.conf. A key overrides the same one in the imported block, at the top, and in earlier blocks.
type Shared struct {
	sections []section        // in the order in which they apply
	general  []int            // the positions of those that name no nodes
	byNode   map[string][]int // and of those that name a node
	lists    []string         // of the site's own nodes blocks
	imported *hcl.Range       // of that block; nil: there is none
}

// section is the top of the document, or one of its blocks.
type section struct {
	values     *Config
	keys       []string // that it sets
	daemons    Daemon
	isImported bool
}

// NodeLists returns the host lists of the nodes blocks, except for ALL and the imported ones.
func (s *Shared) NodeLists() []string { return s.lists }

// sharedParser collects the sections and all problems of a document.
type sharedParser struct {
	Shared
	file     string
	named    uint64
	problems Problems
}

// ParseShared decodes the shared settings; filename is for messages. Check finds the invalid values. The error is Problems.
func ParseShared(filename string, src []byte) (*Shared, error) {
	body, err := parseHCL(filename, src)
	if err != nil {
		return nil, err
	}
	p := &sharedParser{file: filename, Shared: Shared{byNode: map[string][]int{}}}
	for _, block := range body.Blocks {
		if block.Type != ImportedBlock {
			continue
		}
		if p.imported != nil || len(block.Labels) > 0 {
			p.problems.add(block.TypeRange, ImportedBlock, "must be one block without a label: merge the blocks")
			continue
		}
		p.imported = new(block.Range())
		p.addSections(block.Body, true)
	}
	body.Blocks = slices.DeleteFunc(body.Blocks, func(block *hclsyntax.Block) bool { return block.Type == ImportedBlock })
	p.addSections(body, false)
	if err := p.problems.err(); err != nil {
		return nil, err
	}
	return &p.Shared, nil
}

func (p *sharedParser) addSections(body *hclsyntax.Body, isImported bool) {
	isSection := func(block *hclsyntax.Block) bool { return block.Type == ControllersBlock || block.Type == NodesBlock }
	top := &hclsyntax.Body{Attributes: body.Attributes, Blocks: slices.DeleteFunc(slices.Clone(body.Blocks), isSection)}
	p.general = append(p.general, len(p.sections))
	p.add(top, section{daemons: ControllerDaemon | AgentDaemon, isImported: isImported})
	for _, block := range body.Blocks {
		switch {
		case block.Type == ControllersBlock && len(block.Labels) == 0:
			p.general = append(p.general, len(p.sections))
			p.add(block.Body, section{daemons: ControllerDaemon, isImported: isImported})
		case block.Type == ControllersBlock:
			p.problems.add(block.LabelRanges[0], block.Type, "takes no label: all controllers have the same settings")
		case block.Type == NodesBlock && len(block.Labels) == 1:
			if list := block.Labels[0]; !isImported && !strings.EqualFold(list, core.AllNodes) {
				p.lists = append(p.lists, list)
			}
			p.nameNodes(block)
			p.add(block.Body, section{daemons: AgentDaemon, isImported: isImported})
		case block.Type == NodesBlock:
			p.problems.add(block.TypeRange, block.Type, `takes one label: write nodes "ALL" { ... }, or a host list such as "n[01-16]"`)
		}
	}
}

// nameNodes notes the nodes of the next section.
func (p *sharedParser) nameNodes(block *hclsyntax.Block) {
	list := block.Labels[0]
	if strings.EqualFold(list, core.AllNodes) {
		p.general = append(p.general, len(p.sections))
		return
	}
	p.named += min(core.CountHosts(list), core.MaxHosts)
	if p.named > maxNamedNodes {
		p.problems.add(block.LabelRanges[0], NodesBlock, `the blocks name more than %d nodes together: use nodes "ALL"`, maxNamedNodes)
		return
	}
	names, err := core.ExpandHosts(list)
	if err != nil {
		p.problems.add(block.LabelRanges[0], NodesBlock, `%v; give a host list, or "ALL"`, err)
	}
	for _, name := range names {
		p.byNode[name] = append(p.byNode[name], len(p.sections))
	}
}

// add decodes a section. It has no variables, because a check on one machine must hold for all.
func (p *sharedParser) add(body *hclsyntax.Body, s section) {
	s.values = &Config{source: source{file: p.file, keys: map[string]hcl.Range{}}}
	d := decoder{file: reflect.TypeFor[Config](), source: s.values.source, problems: &p.problems, isShared: true}
	d.block(body, reflect.ValueOf(s.values).Elem(), "")
	s.keys = s.values.keysSet()
	refuse := func(key, text string) { p.problems.add(s.values.source.at(key), key, "%s", text) }
	for _, key := range s.keys {
		switch readers := SharersOf(key); {
		case readers == 0:
			refuse(key, "belongs to one machine: set it in that machine's config.hcl")
		case readers&s.daemons != 0:
		case readers == AgentDaemon:
			refuse(key, `is for agents: move it to a block nodes "ALL" { ... }`)
		default:
			refuse(key, "is for controllers: move it to a block controllers { ... }")
		}
	}
	for _, seed := range s.values.Seeds {
		refuse("plugin."+seed.Name, `is only for a new cluster: use "rowel plugin activate"`)
	}
	if s.values.Accounting.Postgres.HasSecret() {
		refuse("accounting.postgres.dsn", "must not contain a password, because every node gets the shared settings: "+
			"put it in a file below /etc/rowel, and name that with passfile=")
	}
	p.sections = append(p.sections, s)
}

// Imported returns where the imported block is, in bytes. Both are 0 if there is none.
func (s *Shared) Imported() (start, end int) {
	if s.imported == nil {
		return 0, 0
	}
	return s.imported.Start.Byte, s.imported.End.Byte
}

// For returns the defaults with the shared settings of one daemon. name is that of its machine.
func (s *Shared) For(daemon Daemon, name string) *Config {
	return s.combine(daemon, s.sectionsOf(name))
}

// SiteFor is For without the imported block.
func (s *Shared) SiteFor(daemon Daemon, name string) *Config {
	return s.combine(daemon, slices.DeleteFunc(s.sectionsOf(name), func(i int) bool { return s.sections[i].isImported }))
}

// sectionsOf returns the positions of those that may apply to a machine, in order.
func (s *Shared) sectionsOf(name string) []int {
	return slices.Sorted(slices.Values(slices.Concat(s.general, s.byNode[name])))
}

func (s *Shared) combine(daemon Daemon, positions []int) *Config {
	c := Default()
	c.source.keys = map[string]hcl.Range{}
	for _, i := range positions {
		section := &s.sections[i]
		c.source.file = section.values.source.file
		for _, key := range section.keys {
			if section.daemons&daemon&SharersOf(key) != 0 {
				c.take(section.values, key)
			}
		}
	}
	return c
}

// Check reports the invalid values that a controller, or any node, would get. The error is Problems.
func (s *Shared) Check() error {
	var all Problems
	seen := map[Problem]bool{}
	check := func(c *Config) {
		c.Name, c.TLS = "any", TLS{CA: "ca", Cert: "cert", Key: "key"} // every follower has them
		for _, problem := range c.check(nil) {
			if !seen[problem] {
				seen[problem] = true
				all = append(all, problem)
			}
		}
	}
	check(s.For(ControllerDaemon, ""))
	check(s.For(AgentDaemon, ""))
	checked := map[string]bool{}
	for _, name := range slices.Sorted(maps.Keys(s.byNode)) {
		if combination := fmt.Sprint(s.byNode[name]); !checked[combination] {
			checked[combination] = true
			check(s.For(AgentDaemon, name))
		}
	}
	return all.err()
}

// WithShared returns the settings of a daemon that has this file, and follows the shared ones. The file's keys win.
// The error is Problems.
func (c *Config) WithShared(s *Shared, daemon Daemon) (*Config, error) {
	shared, merged := s.For(daemon, c.Name), *c
	merged.Commands = slices.Clone(c.Commands)
	merged.source.keys = map[string]hcl.Range{}
	maps.Copy(merged.source.keys, c.source.keys)
	for _, key := range shared.keysSet() {
		if !c.Sets(key) {
			merged.take(shared, key)
		}
	}
	return &merged, merged.Check()
}

// Shareable returns the keys that the file sets, and that a daemon could take from the shared settings.
func (c *Config) Shareable(daemon Daemon) []string {
	return slices.DeleteFunc(c.keysSet(), func(key string) bool { return SharersOf(key)&daemon == 0 })
}
