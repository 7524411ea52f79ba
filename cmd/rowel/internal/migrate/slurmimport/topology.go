package slurmimport

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmconf"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmconf/keyword"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmconf/topologyyaml"
	"github.com/rowelhq/rowel/core"
)

// topologyKey is a key of a partition or of nodes that takes effect once the topologies are read.
type topologyKey struct {
	names []string // of the partition or the nodes
	at    *setting
}

// topologyKeys are the keys Topology and ExclusiveTopo.
type topologyKeys struct {
	partitions, exclusive, nodes []topologyKey

	areRead, arePlaced bool // a host list function needs the topologies and their nodes early
}

// convertTopology reports whether there are any switches or blocks.
func (im *importer) convertTopology() bool {
	im.readTopologies()
	im.checkTopologyNames()
	if !slices.ContainsFunc(im.spec.Topologies, func(t core.Topology) bool { return !t.IsFlat() }) {
		im.spec.Topologies = nil
	}
	im.convertTopologyParameters()
	im.placeNodes()
	im.usePartitionTopologies()
	return im.spec.Topologies != nil
}

// readTopologies reads topology.yaml or, like Slurm only without that file, topology.conf. It does so once.
func (im *importer) readTopologies() {
	if im.topologyKeys.areRead {
		return
	}
	im.topologyKeys.areRead = true
	plugin := im.take(im.global, "topologyplugin")
	path := cmp.Or(im.TopologyConf, im.beside("topology.yaml"))
	if _, err := os.Lstat(path); inList(".yaml .yml", strings.ToLower(filepath.Ext(path))) && (err == nil || im.TopologyConf != "") {
		im.convertTopologyYAML(path)
	} else {
		im.convertTopologyConf(plugin)
	}
}

func (im *importer) convertTopologyConf(plugin *setting) {
	wanted := inList("topology/tree topology/block", lower(plugin))
	if plugin != nil && !wanted && !inList("topology/none topology/default topology/flat", lower(plugin)) {
		im.note(Unsupported, plugin, "Rowel has tree and block topologies")
	}
	records := im.readOptional(im.TopologyConf, "topology.conf", keyword.TopologyConf())
	if !wanted && im.TopologyConf == "" {
		im.noteAll(Unneeded, slices.Concat(records...), "has no effect without TopologyPlugin=topology/tree or topology/block")
		return
	}
	if len(records) == 0 && wanted {
		im.note(Unsupported, plugin, "no topology.conf beside slurm.conf: give it with --topology")
		im.refuse(plugin, "%s=%s requires topology.conf, which is missing or empty: restore it, or remove the line", plugin.Key, plugin.Value)
	}
	im.addTopology(core.Topology{Name: core.DefaultTopology, Default: true}, records)
}

func (im *importer) convertTopologyYAML(path string) {
	im.read[absolute(path)] = true
	all, err := topologyyaml.Read(path)
	if err != nil {
		im.fail(err)
		return
	}
	if ignored := im.beside("topology.conf"); isFile(ignored) {
		im.read[absolute(ignored)] = true
		im.note(Unneeded, im.fileSetting(ignored), "has no effect beside %s", filepath.Base(path))
	}
	chosen := max(slices.IndexFunc(all, func(t *topologyyaml.Topology) bool { return t.Default }), 0)
	for i, t := range all {
		im.register(slurmconf.Record{t.Name}, t.Others)
		im.register(t.Records...)
		im.checkSpelling(keyword.TopologyYAML(), t.Others)
		im.noteAll(Unsupported, t.Others, "Rowel's topologies have no such key")
		im.handled[t.Name] = true
		if !inList("tree block flat", t.Kind) {
			im.note(Unsupported, t.Name, "imported as flat: Rowel has tree and block topologies, but no %s", t.Kind)
		}
		if !isName(t.Name.Value) {
			im.invalid(t.Name, "a name of letters, digits, '-', '_' and '.'")
		}
		im.addTopology(core.Topology{Name: t.Name.Value, Default: i == chosen}, t.Records)
	}
}

// addTopology adds a topology with lines of topology.conf. An error names the line of its first problem.
func (im *importer) addTopology(t core.Topology, records []slurmconf.Record) {
	lines := map[string]*setting{} // by the path of the block; the last of a repeated name
	for _, record := range records {
		line := settingsOf(record)
		list := func(key string) string {
			if s := im.take(line, key); s != nil {
				return strings.Join(split(s.Value), ",")
			}
			return ""
		}
		if sizes := im.take(line, "blocksizes"); sizes != nil {
			lines["block_sizes"], t.BlockSizes = sizes, nil
			for _, size := range split(sizes.Value) {
				t.BlockSizes = append(t.BlockSizes, im.number(&setting{Position: sizes.Position, Key: sizes.Key, Value: size}))
			}
		} else if name := im.take(line, "blockname"); name != nil {
			lines["block."+name.Value] = name
			t.Blocks = append(t.Blocks, core.Block{Name: name.Value, Nodes: list("nodes")})
		} else if name := im.take(line, "switchname"); name != nil {
			lines["switch."+name.Value] = name
			speed := im.number(im.take(line, "linkspeed"))
			t.Switches = append(t.Switches, core.Switch{Name: name.Value, Nodes: list("nodes"), Switches: list("switches"), LinkSpeed: speed})
		} else if line["nodes"] != nil || line["switches"] != nil {
			im.fail(record[0].Errorf("invalid topology: missing SwitchName or BlockName"))
		}
		im.rest(line, nil, Unsupported)
	}
	if _, err := t.Resolve(); err != nil {
		at, _ := core.MessageOf(err).Parts()
		im.fail(cmp.Or(lines[at[0]], records[0][0]).Errorf("invalid topology: %v", err))
	}
	im.spec.Topologies = append(im.spec.Topologies, t)
}

// checkTopologyNames refuses a key Topology that names an undefined one, as after the loss of topology.yaml.
func (im *importer) checkTopologyNames() {
	known := []string{core.DefaultTopology}
	for _, t := range im.spec.Topologies {
		known = append(known, t.Name)
	}
	for _, key := range slices.Concat(im.topologyKeys.nodes, im.topologyKeys.partitions) {
		for _, item := range split(key.at.Value) {
			if name, _, _ := strings.Cut(item, ":"); !slices.Contains(known, name) {
				im.refuse(key.at, "no topology.yaml defines the topology %.80q: %s", name, keyword.Remedy(name, known))
			}
		}
	}
}

func (im *importer) convertTopologyParameters() {
	s := im.take(im.global, "topologyparam")
	t := im.spec.TopologyOf("")
	for _, item := range split(lower(s)) {
		bySwitch := item == "switchasnoderank" && t != nil && len(t.Switches) > 0
		byBlock := item == "blockasnoderank" && t != nil && len(t.Blocks) > 0
		switch {
		case bySwitch || byBlock:
			t.RankNodes = true
		case inList("switchasnoderank blockasnoderank", item):
			im.note(Unneeded, s, "%s has no effect: the default topology is of another kind", item)
		case inList("routepart routetree", item):
			im.note(Unneeded, s, "%s concerns Slurm's own daemons", item)
		case item != "none":
			im.note(Unsupported, s, "%s: Rowel has no equivalent", item)
		}
	}
}

func (im *importer) topologyNamed(name string) *core.Topology {
	if at := slices.IndexFunc(im.spec.Topologies, func(t core.Topology) bool { return t.Name == name }); at >= 0 {
		return &im.spec.Topologies[at]
	}
	return nil
}

// usePartitionTopologies converts the partitions' keys Topology and ExclusiveTopo.
func (im *importer) usePartitionTopologies() {
	partition := func(key topologyKey) *core.Partition {
		if at := slices.IndexFunc(im.spec.Partitions, func(p core.Partition) bool { return p.Name == key.names[0] }); at >= 0 {
			return &im.spec.Partitions[at]
		}
		return &core.Partition{} // it is left out
	}
	for _, key := range im.topologyKeys.partitions {
		if im.topologyNamed(key.at.Value) != nil {
			partition(key).Topology = key.at.Value
		} else if im.spec.Topologies != nil {
			im.note(Unsupported, key.at, "no topology.yaml defines it, so the partition has the cluster's topology")
		} else {
			im.note(Unneeded, key.at, "has no effect: no topology has switches or blocks")
		}
	}
	for _, key := range im.topologyKeys.exclusive {
		p := partition(key)
		if t := im.spec.TopologyOf(p.Name); t == nil || len(t.Blocks) == 0 {
			im.note(Unneeded, key.at, "has no effect: the partition's topology has no blocks")
		}
		p.Jobs.ExclusiveTopology = new(true)
	}
}
