// Package topologyyaml reads Slurm's topology.yaml. It is apart from slurmconf so that rowel-lite links no YAML parser.
package topologyyaml

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmconf"
)

// These admit about 100,000 switches. The parser takes a hundred times a file's size, and a controller reads it.
const (
	maxYAMLBytes  = 4 << 20
	maxYAMLValues = 500_000 // also bounds what aliases can expand to
)

// Topology is one entry of topology.yaml.
type Topology struct {
	Name    *slurmconf.Setting
	Default bool
	Kind    string             // tree, block, flat, ring or torus3d
	Records []slurmconf.Record // of a tree or blocks: the equivalent lines of topology.conf
	Others  slurmconf.Record   // the keys that have no equivalent there
}

// Read reads topology.yaml. It returns at least one topology.
func Read(path string) ([]*Topology, error) {
	text, err := slurmconf.ReadText(path)
	if err != nil {
		return nil, err
	}
	return parseTopologies(path, text)
}

// topologyReader keeps the first error, and returns nothing after it.
type topologyReader struct {
	file   string
	values int
	err    error
}

func parseTopologies(file, text string) (all []*Topology, _ error) {
	if len(text) > maxYAMLBytes {
		return nil, fmt.Errorf("%s is larger than %d MiB: write its nodes and switches as ranges, such as n[001-500]", file, maxYAMLBytes>>20)
	}
	var document, second yaml.Node
	decoder := yaml.NewDecoder(strings.NewReader(text))
	err := decoder.Decode(&document)
	if err == nil {
		err = decoder.Decode(&second)
	}
	if err != nil && !errors.Is(err, io.EOF) {
		for i, line := range strings.Split(text, "\n") { // these would be the cause
			if code, _, _ := strings.Cut(line, "#"); strings.HasPrefix(code, "```") {
				return nil, slurmconf.Position{File: file, Line: i + 1}.Errorf("Markdown code fence: remove the line")
			} else if err := slurmconf.CheckCharacters(slurmconf.Position{File: file, Line: i + 1}, code); err != nil {
				return nil, err
			}
		}
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	r := &topologyReader{file: file}
	if len(second.Content) > 0 && second.Content[0].Tag != "!!null" {
		r.fail(&second, "a second YAML document: list all topologies in one")
	}
	for _, root := range document.Content {
		for _, entry := range r.list(root, "topologies") {
			t := r.topology(entry)
			if r.err == nil && slices.ContainsFunc(all, func(other *Topology) bool { return other.Name.Value == t.Name.Value }) {
				r.fail(entry, "duplicate topology %.80q", t.Name.Value)
			}
			all = append(all, t)
		}
	}
	if r.err == nil && len(all) == 0 {
		r.err = fmt.Errorf(`%s: no topology: expected a list of entries that begin with "- topology: NAME"`, file)
	}
	if r.err != nil {
		return nil, r.err
	}
	return all, nil
}

func (r *topologyReader) topology(entry *yaml.Node) *Topology {
	t := &Topology{}
	r.each(entry, func(key, value *yaml.Node) {
		switch key.Value {
		case "topology":
			t.Name = r.setting("Topology", value)
		case "cluster_default":
			t.Default = r.yes(key, value)
		case "flat", "tree", "block", "ring", "torus3d":
			if key.Value == "flat" && value.Kind == yaml.ScalarNode && !r.yes(key, value) {
				return
			}
			if t.Kind != "" {
				r.fail(key, "%s after %s: a topology has one type", key.Value, t.Kind)
			}
			t.Kind = key.Value
			if value.Kind == yaml.MappingNode && t.Kind != "ring" && t.Kind != "torus3d" {
				r.definition(t, value)
			}
		default:
			r.other(t, key)
		}
	})
	switch {
	case t.Name == nil || t.Name.Value == "":
		r.fail(entry, `missing name: begin the entry with "- topology: NAME"`)
	case t.Kind == "":
		r.fail(entry, "missing type of topology %.80q: give tree, block or flat", t.Name.Value)
	case (t.Kind == "tree" || t.Kind == "block") && len(t.Records) == 0:
		r.fail(entry, "topology %.80q is empty: list its switches or blocks", t.Name.Value)
	}
	return t
}

// definition reads the members of a tree, block or flat topology.
func (r *topologyReader) definition(t *Topology, definition *yaml.Node) {
	r.each(definition, func(key, value *yaml.Node) {
		switch t.Kind + "." + key.Value {
		case "tree.switches":
			r.members(t, value, "switch", map[string]string{"switch": "SwitchName", "children": "Switches", "nodes": "Nodes"})
		case "block.blocks":
			r.members(t, value, "block", map[string]string{"block": "BlockName", "nodes": "Nodes"})
		case "block.block_sizes":
			if sizes := r.setting("BlockSizes", value); sizes.Value != "" {
				t.Records = append(t.Records, slurmconf.Record{sizes})
			}
		default:
			r.other(t, key)
		}
	})
}

// members adds a line for each switch or block. Keys maps the names in YAML to those of topology.conf.
func (r *topologyReader) members(t *Topology, list *yaml.Node, kind string, keys map[string]string) {
	for _, member := range r.list(list, kind+" entries") {
		var record slurmconf.Record
		r.each(member, func(key, value *yaml.Node) {
			if name := keys[key.Value]; name != "" {
				record = append(record, r.setting(name, value))
			} else {
				r.other(t, key)
			}
		})
		if !slices.ContainsFunc(record, func(s *slurmconf.Setting) bool { return s.Key == keys[kind] && s.Value != "" }) {
			r.fail(member, `missing name: begin the entry with "- %s: NAME"`, kind)
		}
		t.Records = append(t.Records, record)
	}
}

func (r *topologyReader) other(t *Topology, key *yaml.Node) {
	t.Others = append(t.Others, &slurmconf.Setting{Position: slurmconf.Position{File: r.file, Line: key.Line}, Key: key.Value})
}

func (r *topologyReader) fail(at *yaml.Node, format string, args ...any) {
	if r.err == nil {
		r.err = slurmconf.Position{File: r.file, Line: at.Line}.Errorf(format, args...)
	}
}

func (r *topologyReader) resolve(node *yaml.Node) *yaml.Node {
	if r.values++; r.values > maxYAMLValues {
		r.fail(node, "too many values: the limit is %d", maxYAMLValues)
	}
	if node.Alias != nil {
		return node.Alias
	}
	return node
}

func (r *topologyReader) list(node *yaml.Node, of string) []*yaml.Node {
	if node = r.resolve(node); node.Kind != yaml.SequenceNode {
		r.fail(node, `expected a list of %s, each after "- "`, of)
	}
	if r.err != nil {
		return nil
	}
	return node.Content
}

func (r *topologyReader) each(node *yaml.Node, take func(key, value *yaml.Node)) {
	if node = r.resolve(node); node.Kind != yaml.MappingNode {
		r.fail(node, `expected "key: value"`)
	}
	seen := map[string]bool{}
	for i := 0; i+1 < len(node.Content) && r.err == nil; i += 2 {
		key := node.Content[i]
		if seen[key.Value] {
			r.fail(key, "duplicate key %.80q", key.Value)
		}
		if err := slurmconf.CheckCharacters(slurmconf.Position{File: r.file, Line: key.Line}, key.Value); err != nil {
			r.err = err
		}
		seen[key.Value] = true
		take(key, r.resolve(node.Content[i+1]))
	}
}

// setting joins a text, or a list of texts, with commas.
func (r *topologyReader) setting(key string, value *yaml.Node) *slurmconf.Setting {
	items := []*yaml.Node{value}
	if value.Kind == yaml.SequenceNode {
		items = r.list(value, key)
	}
	var words []string
	for _, item := range items {
		if item = r.resolve(item); item.Kind != yaml.ScalarNode {
			r.fail(item, "invalid %s: expected text", key)
		} else if item.Tag != "!!null" {
			words = append(words, strings.Fields(strings.ReplaceAll(item.Value, ",", " "))...)
		}
	}
	s := &slurmconf.Setting{Position: slurmconf.Position{File: r.file, Line: value.Line}, Key: key, Value: strings.Join(words, ",")}
	if r.err == nil {
		r.err = slurmconf.CheckCharacters(s.Position, s.Value)
	}
	return s
}

func (r *topologyReader) yes(key, value *yaml.Node) bool {
	word := strings.ToLower(value.Value)
	if !slices.Contains([]string{"true", "yes", "false", "no"}, word) {
		r.fail(value, "invalid %s %.80q: expected true or false", key.Value, value.Value)
	}
	return word == "true" || word == "yes"
}
