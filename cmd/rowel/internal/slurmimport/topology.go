package slurmimport

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmconf"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmconf/topologyyaml"
	"github.com/rowelhq/rowel/core"
	sdkjson "github.com/rowelhq/rowel/sdk/json"
	"github.com/rowelhq/rowel/sdk/parts/topology"
)

// network is one topology, as the topology policy takes it. The zero value is a flat one.
type network struct {
	conf string // the text of a topology.conf
	feed string // the data feed with a text that is too large for the specification
}

// networks are the cluster's topology, and the others of topology.yaml by name.
type networks struct {
	cluster network
	named   map[string]network
}

func (n networks) any() bool {
	for _, named := range n.named {
		if named != (network{}) {
			return true
		}
	}
	return n.cluster != network{}
}

// convertTopology reads topology.yaml or, like Slurm only without that file, topology.conf.
func (im *importer) convertTopology() networks {
	plugin := im.take(im.global, "topologyplugin")
	path := cmp.Or(im.TopologyConf, im.beside("topology.yaml"))
	if _, err := os.Lstat(path); inList(".yaml .yml", strings.ToLower(filepath.Ext(path))) && (err == nil || im.TopologyConf != "") {
		return im.convertTopologies(path)
	}
	wanted := inList("topology/tree topology/block", lower(plugin))
	if plugin != nil && !wanted && !inList("topology/none topology/default topology/flat", lower(plugin)) {
		im.note(Unsupported, plugin, "Rowel has tree and block topologies")
	}
	records := im.readOptional(im.TopologyConf, "topology.conf")
	if !wanted && im.TopologyConf == "" {
		im.noteAll(Unneeded, slices.Concat(records...), "has no effect without TopologyPlugin=topology/tree or topology/block")
		return networks{}
	}
	if len(records) == 0 && wanted {
		im.note(Unsupported, plugin, "no topology.conf beside slurm.conf: give it with --topology")
	}
	return networks{cluster: im.network(records, "topology")}
}

func (im *importer) convertTopologies(path string) networks {
	im.read[absolute(path)] = true
	all, err := topologyyaml.Read(path)
	if err != nil {
		im.fail(err)
		return networks{}
	}
	if ignored := im.beside("topology.conf"); isFile(ignored) {
		im.read[absolute(ignored)] = true
		im.note(Unneeded, im.fileSetting(ignored), "has no effect beside %s", filepath.Base(path))
	}
	n := networks{named: map[string]network{}}
	chosen := max(slices.IndexFunc(all, func(t *topologyyaml.Topology) bool { return t.Default }), 0)
	for i, t := range all {
		im.register(slurmconf.Record{t.Name}, t.Others)
		im.noteAll(Unsupported, t.Others, "Rowel's topologies have no such key")
		inUse := func(p partitionTopology) bool { return p.at.Value == t.Name.Value }
		switch im.handled[t.Name] = true; {
		case i != chosen && !slices.ContainsFunc(im.partitionTopologies, inUse):
			im.note(Unneeded, t.Name, "has no effect: it is not the default, and no partition names it")
			continue
		case !inList("tree block flat", t.Kind):
			im.note(Unsupported, t.Name, "imported as flat: Rowel has tree and block topologies, but no %s", t.Kind)
		}
		feed := "topology"
		if i != chosen {
			feed = fmt.Sprint("topology-", i+1)
		}
		im.register(t.Records...)
		n.named[t.Name.Value] = im.network(t.Records, feed)
	}
	n.cluster = n.named[all[chosen].Name.Value]
	return n
}

// network writes lines of topology.conf without comments and includes.
func (im *importer) network(records []slurmconf.Record, feed string) network {
	if len(records) == 0 {
		return network{}
	}
	var text strings.Builder
	for _, record := range records {
		var words []string
		line := settingsOf(record)
		for _, key := range []string{"SwitchName", "BlockName", "Switches", "Nodes", "BlockSizes"} {
			if s := im.take(line, strings.ToLower(key)); s != nil {
				words = append(words, key+"="+strings.Join(split(s.Value), ","))
			}
		}
		im.rest(line, []rule{{Unneeded, "linkspeed", "", "neither Slurm nor Rowel uses it"}}, Unsupported)
		text.WriteString(strings.Join(words, " ") + "\n")
	}
	im.checkTopology(text.String(), records)
	if text.Len() <= core.MaxPluginConfigBytes*3/4 {
		return network{conf: text.String()}
	}
	file := File{Name: feed + "-feed.conf", Contents: []byte(text.String())}
	im.feeds = append(im.feeds, file)
	im.note(Changed, records[0][0], `too large for the specification: run "rowel plugin data put %s %s"`, feed, file.Name)
	return network{feed: feed}
}

// partitionTopology is the Topology key of a partition.
type partitionTopology struct {
	partition string
	at        *setting
}

// usePartitionTopologies gives a partition its own policy if its topology is not the cluster's.
func (im *importer) usePartitionTopologies(n networks, policy policyConfig) {
	for _, p := range im.partitionTopologies {
		own, defined := n.named[p.at.Value]
		at := slices.IndexFunc(im.spec.Partitions, func(other core.Partition) bool { return other.Name == p.partition })
		if !defined {
			im.note(Unsupported, p.at, "no topology.yaml defines it, so the partition has the cluster's topology")
		} else if own != n.cluster && at >= 0 {
			im.spec.Partitions[at].Plugins = []core.PluginUse{policy.on(own)}
		}
	}
}

// checkTopology runs the policy's own parser. Line n of the text is records[n-1].
func (im *importer) checkTopology(text string, records []slurmconf.Record) {
	config, err := sdkjson.Parse(append(sdkjson.AppendString([]byte(`{"conf":`), text), '}'))
	if err == nil {
		_, err = topology.Part().Configure(config)
	}
	if err == nil {
		return
	}
	problem, line := strings.TrimPrefix(err.Error(), "invalid conf: "), 1
	if _, err := fmt.Sscanf(problem, "line %d:", &line); err == nil {
		_, problem, _ = strings.Cut(problem, ": ")
	}
	im.fail(records[min(max(line, 1), len(records))-1][0].Errorf("invalid topology: %s", problem))
}
