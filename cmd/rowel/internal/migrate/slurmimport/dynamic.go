package slurmimport

import (
	"maps"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// This file converts partitions whose nodes register themselves, as with slurmd -Z.

func (im *importer) hasDynamicNodes() bool {
	return len(im.nodes) == 0 || int(im.number(im.global["maxnodecount"])) > len(im.nodes)
}

// partitionNodes converts a partition's Nodes. The feature of a node set also selects nodes that register later.
func (im *importer) partitionNodes(p *partition, s *setting, sets map[string][]string) {
	dynamic := im.hasDynamicNodes()
	if lower(s) == "all" {
		if dynamic {
			im.dynamic[""] = s
		}
		return
	}
	s = im.withoutFunctions(s)
	var features []string
	for _, name := range im.hosts(s) {
		if feature := im.setFeatures[name]; feature != nil && (dynamic || len(sets[name]) == 0) {
			features, im.dynamic[feature.Value] = append(features, feature.Value), feature
		}
	}
	p.Nodes, p.Select = core.FoldHosts(im.nodeList(s, sets)), strings.Join(features, "|")
	if p.Nodes+p.Select == "" {
		p.Select = noNodes
		im.note(Changed, p.at, "has no nodes, so it selects the feature %s; replace its select to add nodes", noNodes)
	}
}

// dynamicFiles returns an agent's configuration for each feature of dynamic nodes.
func (im *importer) dynamicFiles() (files []File) {
	taken := map[string]bool{}
	for _, feature := range slices.Sorted(maps.Keys(im.dynamic)) {
		if feature == "" && len(im.dynamic) > 1 {
			continue
		}
		name := strings.Join(strings.FieldsFunc("dynamic "+feature, func(r rune) bool { return r == '/' || !isName(string(r)) }), "-")
		for taken[name] || im.nodeNamed[name] != nil {
			name += "_"
		}
		taken[name] = true
		file := File{Name: "agent-" + name + ".hcl", Nodes: core.AllNodes}
		h := hardware{feature: feature, private: im.daemons.dynamicPrivate}
		if label, _, _ := strings.Cut(feature, "="); feature != "" && core.ValidateNodeName(label) != nil {
			h.feature = ""
			im.note(Restriction, im.dynamic[feature], "is not valid as an agent's label: give the nodes this feature in a node block")
		}
		file.Contents = append([]byte("# For dynamic nodes\n"), im.agentConfig(&h)...)
		files = append(files, file)
		im.note(Changed, im.dynamic[feature], "start dynamic nodes with %s. An agent detects its CPUs, memory and GPUs; add the "+
			"other features of slurmd --conf to its labels", file.Name)
	}
	return files
}
