package topology

import (
	"cmp"
	"encoding/json"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/inputfile"
	part "github.com/rowelhq/rowel/sdk/parts/topology"
)

// A stored activation may name a topology in the retired settings conf and feed of the SDK's topology part.

// retiredSettings are those two settings.
type retiredSettings struct {
	Conf *string `json:"conf"`
	Feed *string `json:"feed"`
}

// CheckSettings returns an Invalid error if a policy's configuration has a retired setting.
func CheckSettings(plugin *core.Plugin, config string) error {
	if _, _, found := cutRetired(plugin, []byte(config)); found {
		return core.Refuse(core.Invalid, "topology_setting_retired", plugin.Name)
	}
	return nil
}

// cutRetired returns the retired settings of a plugin's configuration, and the rest of it. The plugin may be nil.
func cutRetired(plugin *core.Plugin, config []byte) (retired retiredSettings, rest []byte, found bool) {
	if plugin == nil || plugin.Kind != core.PluginPolicy {
		return retired, config, false
	}
	var keys, outer map[string]json.RawMessage
	own, isMain := partSettings([]byte(plugin.ConfigSchema), config)
	if json.Unmarshal(own, &retired) != nil || retired == (retiredSettings{}) || json.Unmarshal(own, &keys) != nil {
		return retired, config, false
	}
	delete(keys, "conf")
	delete(keys, "feed")
	if isMain || json.Unmarshal(config, &outer) != nil {
		return retired, asJSON(keys), true
	}
	outer["topology"] = asJSON(keys)
	return retired, asJSON(outer), true
}

// MigrateSettings moves the topologies that a specification's policies have in retired settings to its topology
// blocks, so that each partition keeps its topology. It reports whether there were any such settings. spec must have
// its own lists of partitions and plugins.
func MigrateSettings(view View, spec *core.ClusterSpec) (found bool) {
	take := func(uses []core.PluginUse) *core.Topology {
		for i, use := range uses {
			retired, rest, isRetired := cutRetired(view.Plugin(core.PluginRef{Name: use.Name, Version: use.Version}), use.Config)
			if isRetired {
				uses[i].Config, found = rest, true
				return retired.topology(view)
			}
		}
		return nil
	}
	if t := take(spec.Plugins); t != nil {
		makeDefault(spec, t)
	}
	for i := range spec.Partitions {
		p := &spec.Partitions[i]
		if t := take(p.Plugins); t != nil {
			if len(spec.Topologies) == 0 {
				makeDefault(spec, &core.Topology{})
			}
			p.Topology = addAs(spec, t, p.Name)
		}
	}
	return found
}

// topology returns what the settings name, or nil if the policy reads the cluster's topologies or labels all the same.
func (s retiredSettings) topology(view View) *core.Topology {
	text := *cmp.Or(s.Conf, new(""))
	for feed := range view.Feeds() {
		if s.Feed != nil && feed.Name == *s.Feed && feed.Name != part.Feed {
			text = string(inputfile.Decode(feed.Content))
		}
	}
	t, err := Parse(text)
	if err != nil {
		return nil
	}
	return &t
}

// makeDefault gives a topology to all partitions that have no policy of their own.
func makeDefault(spec *core.ClusterSpec, t *core.Topology) {
	spec.Topologies = slices.Clone(spec.Topologies)
	former := spec.TopologyOf("")
	for i := range spec.Partitions {
		switch p := &spec.Partitions[i]; {
		case len(p.Plugins) == 0:
			p.Topology = ""
		case p.Topology == "" && former != nil && !former.IsFlat():
			p.Topology = former.Name
		}
	}
	if former != nil {
		former.Default = false
	}
	t.Default = true
	addAs(spec, t, core.DefaultTopology)
}

// addAs adds a topology under a name, or a longer one if that is taken, and returns the name.
func addAs(spec *core.ClusterSpec, t *core.Topology, name string) string {
	for slices.ContainsFunc(spec.Topologies, func(other core.Topology) bool { return other.Name == name }) {
		name += "_"
	}
	t.Name = name
	spec.Topologies = append(slices.Clip(spec.Topologies), *t)
	return name
}
