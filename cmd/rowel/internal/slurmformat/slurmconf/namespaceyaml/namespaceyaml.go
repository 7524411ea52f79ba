// Package namespaceyaml reads Slurm's namespace.yaml. It is apart from slurmconf so that rowel-lite links no YAML parser.
package namespaceyaml

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmconf"
)

// Conf is the defaults, or an element of node_confs. A list of values is a comma-separated setting.
type Conf struct {
	Nodes   *slurmconf.Setting // nil: the defaults
	Options slurmconf.Record
	Dirs    []slurmconf.Record // the elements of dir_confs; each has a path
}

// Read reads namespace.yaml.
func Read(path string) ([]Conf, error) {
	text, err := slurmconf.ReadText(path)
	if err != nil {
		return nil, err
	}
	return parse(path, text)
}

// mapping is decoded by the library, which resolves aliases and merges, and refuses duplicate keys.
type mapping map[string]yaml.Node

// reader keeps the first error.
type reader struct {
	file string
	err  error
}

func parse(file, text string) (confs []Conf, _ error) {
	var document yaml.Node
	if err := yaml.Unmarshal([]byte(text), &document); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	if len(document.Content) == 0 {
		return nil, nil
	}
	r := &reader{file: file}
	top := r.mapping(*document.Content[0])
	if defaults, found := top.take("defaults"); found {
		confs = append(confs, r.conf(defaults))
	}
	list, _ := top.take("node_confs")
	for _, element := range r.list(list) {
		keys := r.mapping(element)
		options, _ := keys.take("options")
		names, _ := keys.take("nodes")
		conf := r.conf(options)
		if conf.Nodes = r.setting("nodes", names); conf.Nodes.Value == "" {
			r.fail(element, "an element of node_confs has no nodes")
		}
		conf.Options = append(conf.Options, r.record(keys)...)
		confs = append(confs, conf)
	}
	if len(top) > 0 {
		confs = append(confs, Conf{Options: r.record(top)})
	}
	if r.err != nil {
		return nil, r.err
	}
	return confs, nil
}

func (m mapping) take(key string) (yaml.Node, bool) {
	value, found := m[key]
	delete(m, key)
	return value, found
}

func (r *reader) conf(options yaml.Node) (conf Conf) {
	keys := r.mapping(options)
	dirs, _ := keys.take("dir_confs")
	for _, element := range r.list(dirs) {
		dir := r.mapping(element)
		if r.setting("path", dir["path"]).Value == "" {
			r.fail(element, "an element of dir_confs has no path")
		}
		conf.Dirs = append(conf.Dirs, r.record(dir))
	}
	conf.Options = r.record(keys)
	return conf
}

func (r *reader) record(keys mapping) (record slurmconf.Record) {
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		record = append(record, r.setting(key, keys[key]))
	}
	slices.SortStableFunc(record, func(a, b *slurmconf.Setting) int { return a.Line - b.Line })
	return record
}

func (r *reader) setting(key string, value yaml.Node) *slurmconf.Setting {
	items := make([]string, 1)
	if !value.IsZero() && value.Decode(&items[0]) != nil && value.Decode(&items) != nil {
		r.fail(value, "invalid %.80s: expected a value or a list of values", key)
	}
	return &slurmconf.Setting{Position: r.position(value), Key: key, Value: strings.Join(items, ",")}
}

func (r *reader) mapping(value yaml.Node) (keys mapping) {
	if !value.IsZero() && r.err == nil && value.Decode(&keys) != nil {
		r.fail(value, `expected lines of "KEY: VALUE", with each key once`)
	}
	return keys
}

func (r *reader) list(value yaml.Node) (elements []yaml.Node) {
	if !value.IsZero() && r.err == nil && value.Decode(&elements) != nil {
		r.fail(value, `expected a list whose elements begin with "- "`)
	}
	return elements
}

func (r *reader) position(at yaml.Node) slurmconf.Position {
	return slurmconf.Position{File: r.file, Line: at.Line}
}

func (r *reader) fail(at yaml.Node, format string, args ...any) {
	if r.err == nil {
		r.err = r.position(at).Errorf(format, args...)
	}
}
