package slurmimport

import (
	"encoding/json"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// The versions of the shipped plugins that an imported specification can name.
const (
	backfillVersion = "0.5.2"
	commandVersion  = "0.2.4"
	limitsVersion   = "0.2.4"
	topologyVersion = "0.6.0"
)

// limitsConfig is the configuration of the admission rule "limits".
type limitsConfig struct {
	Max struct {
		ArrayElements uint32 `json:"array_elements"`
	} `json:"max"`
}

// policyConfig is the configuration of the policies "backfill" and "topology".
type policyConfig struct {
	Backfill  string  `json:"backfill,omitempty"`
	Placement string  `json:"placement,omitempty"`
	Shards    string  `json:"shard_placement,omitempty"`
	MaxWait   *uint32 `json:"max_switch_wait_seconds,omitempty"`
}

// plugin returns the policy with these settings.
func (c policyConfig) plugin(hasTopology bool) core.PluginUse {
	plugin := core.PluginUse{Name: "topology", Version: topologyVersion}
	if !hasTopology {
		plugin, c.MaxWait = core.PluginUse{Name: "backfill", Version: backfillVersion}, nil
	}
	plugin.Config, _ = json.Marshal(c) // it always encodes
	return plugin
}

func (im *importer) use(plugin core.PluginUse, config any) {
	plugin.Config, _ = json.Marshal(config) // these types always encode
	im.spec.Plugins = append(im.spec.Plugins, plugin)
}

// convertPolicy chooses the plugins, and then reports what is left of slurm.conf.
func (im *importer) convertPolicy() {
	var policy policyConfig
	switch s := im.take(im.global, "schedulertype"); lower(s) {
	case "", "sched/backfill":
	case "sched/builtin":
		policy.Backfill = "none"
	default:
		im.note(Changed, s, "imported as the policy backfill")
	}
	im.selectParameters(&policy, im.take(im.global, "selecttypeparameters"))
	hasTopology := im.convertTopology()
	im.schedulerParameters(&policy, hasTopology, im.take(im.global, "schedulerparameters"))
	if plugin := policy.plugin(hasTopology); string(plugin.Config) != "{}" || hasTopology {
		im.spec.Plugins = append(im.spec.Plugins, plugin)
	}

	if s := im.take(im.global, "maxarraysize"); s != nil {
		if im.limits.Max.ArrayElements = im.number(s); im.limits.Max.ArrayElements == 0 {
			im.note(Restriction, s, "not enforced: Rowel cannot turn job arrays off")
		} else {
			im.note(Changed, s, "limits the number of an array's elements, not its highest index")
		}
	}
	if im.limits != (limitsConfig{}) {
		im.use(core.PluginUse{Name: "limits", Version: limitsVersion}, im.limits)
	}
	im.convertHealthCheck()
	im.convertAutomations()
	im.convertLostHardware()
	im.rest(im.global, globalRules(), Unsupported)
}

func (im *importer) selectParameters(policy *policyConfig, s *setting) {
	for _, item := range split(lower(s)) {
		switch {
		case item == "cr_lln":
			policy.Placement = "worst-fit"
		case item == "cr_one_task_per_core":
			im.spec.Slurm.DefaultOptions.OneTaskPerCore = true
		case item == "cr_pack_nodes":
			im.note(Unsupported, s, "CR_PACK_NODES: a step's tasks are spread evenly over its nodes, unless it has -m block,pack")
		case item == "cr_core_default_dist_block":
			im.note(Unsupported, s, "CR_CORE_DEFAULT_DIST_BLOCK: tasks take the sockets in turn, unless SLURM_DISTRIBUTION is *:block")
		case item == "ll_shared_gres":
			policy.Shards = "spread"
		case !inList(resourceParameters, item):
			im.note(Unsupported, s, "Rowel has no %s", strings.ToUpper(item))
		case strings.HasPrefix(item, "cr_socket"):
			im.note(Changed, s, "Rowel allocates whole cores, not whole sockets")
		case item == "cr_memory":
			im.note(Changed, s, "Rowel also counts CPUs, as with CR_CPU_Memory")
		}
	}
}

func (im *importer) schedulerParameters(policy *policyConfig, hasTopology bool, s *setting) {
	var others []string
	for _, item := range split(lower(s)) {
		name, value, _ := strings.Cut(strings.TrimLeft(item, "="), "=") // Slurm accepts a doubled = after the key
		switch option := (&setting{Position: s.Position, Key: name, Value: value}); {
		case name == "max_switch_wait" && hasTopology:
			wait := min(im.number(option), 1e9)
			policy.MaxWait = &wait
		case name == noHoldOption:
		case name == "max_array_tasks":
			im.note(Restriction, s, "%s is not enforced: set max.array_elements of the limits rule", item)
		case name == "whole_hetjob":
			im.note(Unsupported, s, "%s: a later component's ID names only that component; see docs/heterogeneous.md", item)
		case name == "max_script_size":
			im.note(Restriction, s, "%s is not enforced: set jobs.max_script on the controllers", item)
		default:
			others = append(others, name)
		}
	}
	if others != nil {
		im.note(Unsupported, s, "%s: options of Slurm's scheduler; see docs/plugins/policies.md for Rowel's",
			strings.Join(others, ", "))
	}
}
