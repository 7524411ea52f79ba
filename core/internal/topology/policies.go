package topology

import (
	"cmp"
	"encoding/json"

	"github.com/rowelhq/rowel/core"
)

// policySettings are an active policy's settings of the SDK's topology part. The zero value stands for the default policy.
type policySettings struct {
	Labels []string `json:"labels"`
	Mode   string   `json:"mode"`

	name      string
	partition string // empty: it is the cluster's policy
	reads     bool   // it has the part, and that is enabled
}

func (p policySettings) labels() []string {
	if len(p.Labels) == 0 {
		return []string{"rack"}
	}
	return p.Labels
}

// readPolicies returns the settings of the active policies by partition, and under "" those of the cluster's.
func readPolicies(view View) map[string]policySettings {
	policies := map[string]policySettings{}
	for _, slot := range view.ActiveSlots(core.PluginPolicy) {
		var settings policySettings
		if plugin := view.Plugin(slot.Active.PluginRef); plugin != nil {
			own, _ := partSettings([]byte(plugin.ConfigSchema), []byte(cmp.Or(slot.Active.Config, "{}")))
			settings.reads = own != nil && json.Unmarshal(own, &settings) == nil
		}
		settings.name, settings.partition = slot.Active.Name, slot.Name
		policies[slot.Name] = settings
	}
	return policies
}

// partKey is in the schema of every version of the topology part, and of no other part.
const partKey = "switch_wait_seconds"

// partSettings returns the topology part's object in a policy's configuration, or nil if the policy lacks that part or
// has not enabled it. The main part has its keys at the top, and an optional one under its name.
func partSettings(schemaText, config []byte) (_ json.RawMessage, isMain bool) {
	var schema struct {
		Properties map[string]*struct {
			Properties map[string]json.RawMessage `json:"properties"`
		} `json:"properties"`
	}
	var optional struct {
		Topology json.RawMessage `json:"topology"`
	}
	if json.Unmarshal(schemaText, &schema) != nil {
		return nil, false
	}
	if schema.Properties[partKey] != nil {
		return config, true
	}
	if own := schema.Properties["topology"]; own == nil || own.Properties[partKey] == nil || json.Unmarshal(config, &optional) != nil {
		return nil, false
	}
	return optional.Topology, false
}
