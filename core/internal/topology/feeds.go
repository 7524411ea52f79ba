package topology

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/inputfile"
	part "github.com/rowelhq/rowel/sdk/parts/topology"
)

// PluginFeeds returns the data feeds as plugins see them, by name: the stored ones, with the topologies in use in place of
// those of the same names. So a policy of any version reads the topology that commands show.
func (s *Set) PluginFeeds() []*core.Feed { return s.feeds }

func (s *Set) pluginFeeds(stored map[string]*core.Feed, spec *core.ClusterSpec) []*core.Feed {
	feeds := maps.Clone(stored)
	put := func(name string, content []byte) {
		feed := core.Feed{Name: name, SHA256: fmt.Sprintf("%x", sha256.Sum256(content)), Size: uint64(len(content)), Content: content}
		if replaced := stored[name]; replaced != nil {
			feed.UpdatedAt, feed.UpdatedBy = replaced.UpdatedAt, replaced.UpdatedBy
		}
		if feeds[name] = &feed; len(content) == 0 {
			delete(feeds, name)
		}
	}
	feedOf := map[string]string{} // by topology, of those that only the specification has
	for i, t := range s.all {
		isSpecified := t.feed == "" && t.fixedBy == ""
		switch {
		case t.feed != "" && t.moved:
			put(t.feed, Conf(t.Network))
		case t.feed != "":
			put(t.feed, inputfile.Decode(stored[t.feed].Content))
		case isSpecified && t.definition == spec.TopologyOf("") && !t.IsFlat():
			put(part.Feed, Conf(t.Network))
		case isSpecified && !t.definition.Default && t.definition.Name != "":
			name := fmt.Sprint(part.Feed, ".", i+1)
			put(name, Conf(t.Network))
			if feedOf[t.Name] = name; feeds[name] == nil {
				feedOf[t.Name] = ""
			}
		}
	}
	others := map[string]string{}
	for partition, t := range s.partitions {
		if feed, isOther := feedOf[t.Name]; isOther {
			others[partition] = feed
		}
	}
	if len(others) > 0 {
		put(part.PartitionsFeed, asJSON(others))
	}
	if paths := nodePaths(s.Default()); len(paths) > 0 {
		put(part.NodesFeed, asJSON(paths))
	}
	return slices.SortedFunc(maps.Values(feeds), func(a, b *core.Feed) int { return cmp.Compare(a.Name, b.Name) })
}

func nodePaths(n *core.Network) map[string][]string {
	paths := map[string][]string{}
	for leaf, unit := range slices.Backward(n.Units) { // a node counts toward its first leaf
		path := n.Path(leaf)
		for _, node := range unit.Nodes {
			paths[node] = path
		}
	}
	return paths
}

func asJSON(value any) []byte {
	text, _ := json.Marshal(value) // maps of texts always encode
	return text
}
