package slurmimport

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmconf"
	"github.com/rowelhq/rowel/core"
	sdkjson "github.com/rowelhq/rowel/sdk/json"
	"github.com/rowelhq/rowel/sdk/parts/topology"
)

// The versions of the shipped plugins that an imported specification can name.
const (
	backfillVersion = "0.4.0"
	commandVersion  = "0.2.1"
	limitsVersion   = "0.2.1"
	topologyVersion = "0.3.0"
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
	Conf      string  `json:"conf,omitempty"`
	MaxWait   *uint32 `json:"max_switch_wait_seconds,omitempty"`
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
	hasTopology := im.convertTopology(&policy)
	im.schedulerParameters(&policy, hasTopology, im.take(im.global, "schedulerparameters"))
	if hasTopology {
		im.use(core.PluginUse{Name: "topology", Version: topologyVersion}, policy)
	} else if policy != (policyConfig{}) {
		im.use(core.PluginUse{Name: "backfill", Version: backfillVersion}, policy)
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
		name, value, _ := strings.Cut(item, "=")
		switch option := (&setting{Position: s.Position, Key: name, Value: value}); {
		case name == "max_switch_wait" && hasTopology:
			wait := min(im.number(option), 1e9)
			policy.MaxWait = &wait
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

// convertTopology passes topology.conf, without comments and includes, to the topology policy.
func (im *importer) convertTopology(policy *policyConfig) (found bool) {
	plugin := im.take(im.global, "topologyplugin")
	wanted := inList("topology/tree topology/block", lower(plugin))
	if plugin != nil && !wanted && !inList("topology/none topology/default topology/flat", lower(plugin)) {
		im.note(Unsupported, plugin, "Rowel has tree and block topologies")
	}
	var text strings.Builder
	var kept []slurmconf.Record
	for _, record := range im.readOptional(im.TopologyConf, "topology.conf") {
		if !wanted && im.TopologyConf == "" {
			im.noteAll(Unneeded, record, "has no effect without TopologyPlugin=topology/tree or topology/block")
			continue
		}
		var words []string
		line := settingsOf(record)
		for _, key := range []string{"SwitchName", "BlockName", "Switches", "Nodes", "BlockSizes"} {
			if s := im.take(line, strings.ToLower(key)); s != nil {
				words = append(words, key+"="+strings.Join(split(s.Value), ","))
			}
		}
		im.rest(line, []rule{{Unneeded, "linkspeed", "", "neither Slurm nor Rowel uses it"}}, Unsupported)
		text.WriteString(strings.Join(words, " ") + "\n")
		kept = append(kept, record)
	}
	if len(kept) == 0 {
		if wanted {
			im.note(Unsupported, plugin, "no topology.conf beside slurm.conf: give it with --topology")
		}
		return false
	}
	im.checkTopology(text.String(), kept)
	if policy.Conf = text.String(); len(policy.Conf) > core.MaxPluginConfigBytes*3/4 {
		policy.Conf, im.topology = "", []byte(policy.Conf)
		im.note(Changed, kept[0][0], `too large for the specification: run "rowel plugin data put topology %s"`, topologyFile)
	}
	return true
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
