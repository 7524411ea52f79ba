package reconfigure

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	specs "github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move/config"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmconf"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/wire"
)

// powerExceptions are the settings of the automation power that scontrol changes: SuspendExcNodes, SuspendExcParts and
// SuspendExcStates.
var powerExceptions = []string{"exclude_nodes", "exclude_partitions", "exclude_states"}

// withShared returns spec with the plugins and rights.others_jobs of another. Both slurm.conf and the administrator write
// those, so only the last import tells whose a key is.
func withShared(spec core.ClusterSpec, from *core.ClusterSpec) *core.ClusterSpec {
	spec.Plugins, spec.Rights.OthersJobs = slices.Clone(from.Plugins), from.Rights.OthersJobs
	spec.Partitions = slices.Clone(spec.Partitions)
	for i := range spec.Partitions {
		spec.Partitions[i].Plugins = nil
		if other := findPartition(from, spec.Partitions[i].Name); other != nil {
			spec.Partitions[i].Plugins = other.Plugins
		}
	}
	return &spec
}

// mergePlugins gives next the cluster's plugins, with every key that the import sets, and without those that it no longer sets.
func (p *pass) mergePlugins(next, ours *core.ClusterSpec, installed []*core.Plugin) (*core.ClusterSpec, error) {
	next.Plugins = slices.DeleteFunc(next.Plugins, func(use core.PluginUse) bool { return p.lacksCommand(use, ours) })
	var named core.ClusterSpec
	for _, partition := range next.Partitions {
		named.Partitions = append(named.Partitions, core.Partition{Name: partition.Name})
	}
	p.imported = *withShared(named, next)

	base, own := withShared(*next, &p.last.Imported), withShared(*next, ours)
	for imported, other := range map[string]string{"backfill": "topology", "topology": "backfill"} { // it replaces the other
		if specs.FindPlugin(next, imported) != nil && specs.FindPlugin(base, other) == nil {
			base.Plugins = append(base.Plugins, core.PluginUse{Name: other})
		}
	}
	resets := specs.FindPlugin(next, "power") != nil && !p.result.Source.KeepPowerSaveSettings
	if power := specs.FindPlugin(own, "power"); power != nil && resets {
		power.Config = without(power.Config, powerExceptions)
	}
	emptied := p.emptied(next)
	given := withShared(*next, next)
	given.Plugins = append(given.Plugins, emptied...)
	merged, err := specs.Merge(base, own, given, false, installed)
	if err != nil {
		return nil, err
	}
	merged.Plugins = slices.DeleteFunc(merged.Plugins, func(use core.PluginUse) bool {
		return len(use.Config) == 0 && slices.ContainsFunc(emptied, func(other core.PluginUse) bool { return other.Name == use.Name })
	})

	// That has applied what the file has changed. A merge without a base undoes what commands have changed.
	if merged, err = specs.Merge(&core.ClusterSpec{}, merged, p.enforced(next, ours), false, installed); err != nil {
		return nil, err
	}
	position := func(use core.PluginUse) uint { // a new plugin, at -1, comes last
		return uint(slices.IndexFunc(ours.Plugins, func(active core.PluginUse) bool { return active.Name == use.Name }))
	}
	slices.SortStableFunc(merged.Plugins, func(a, b core.PluginUse) int { return cmp.Compare(position(a), position(b)) })
	for _, use := range next.Plugins {
		if specs.FindPlugin(merged, use.Name) == nil {
			p.once = append(p.once, fmt.Sprintf("slurm.conf's settings for the policy %s have no effect while the site's own is active", use.Name))
		}
	}
	return merged, nil
}

// emptied returns the plugins that the import no longer names, but that work with the administrator's settings alone.
func (p *pass) emptied(imported *core.ClusterSpec) (uses []core.PluginUse) {
	for _, use := range p.last.Imported.Plugins {
		standsAlone := use.Name == "limits" || (use.Name == "backfill" && specs.FindPlugin(imported, "topology") == nil)
		if standsAlone && specs.FindPlugin(imported, use.Name) == nil {
			uses = append(uses, core.PluginUse{Name: use.Name, Version: use.Version})
		}
	}
	return uses
}

// enforced returns the imported specification without the values of plugins that commands may override.
func (p *pass) enforced(imported, ours *core.ClusterSpec) *core.ClusterSpec {
	spec := withShared(*imported, imported)
	for i := range spec.Plugins {
		use := &spec.Plugins[i]
		active := specs.FindPlugin(ours, use.Name)
		if active == nil {
			continue
		}
		keepInstallation(use, active, specs.FindPlugin(&p.last.Imported, use.Name))
		if use.Name == "power" && p.result.Source.KeepPowerSaveSettings {
			use.Config = without(use.Config, powerExceptions)
		}
	}
	return spec
}

// keepInstallation keeps the grants that the administrator has added to an imported plugin, and its version until the
// import names a new one. last is the plugin as it was last imported, or nil.
func keepInstallation(use, active, last *core.PluginUse) {
	if last == nil {
		last = &core.PluginUse{}
	}
	if last.Version == use.Version || active.Source != "" || active.SHA256 != "" {
		use.Version = active.Version
	}
	imported := use.Grants
	use.Grants = slices.DeleteFunc(slices.Clone(active.Grants), func(grant string) bool {
		return slices.Contains(last.Grants, grant) && !slices.Contains(imported, grant)
	})
	for _, grant := range imported {
		if !slices.Contains(use.Grants, grant) {
			use.Grants = append(use.Grants, grant)
		}
	}
}

// lacksCommand reports an automation that is not active yet, and that would fail on a controller.
func (p *pass) lacksCommand(use core.PluginUse, ours *core.ClusterSpec) bool {
	if specs.FindPlugin(ours, use.Name) != nil || plugin.ShippedOutline(use.Name).Kind != core.PluginAutomation {
		return false
	}
	for _, grant := range use.Grants {
		name, isCommand := strings.CutPrefix(grant, "command:")
		lacking := where(p.copies, func(c *wire.SlurmConfCopy) bool {
			return !c.GetUnreachable() && !slices.Contains(c.GetCommands(), name) && !p.shared.reaches(c.GetController())
		})
		if isCommand && len(lacking) > 0 {
			p.always = append(p.always, fmt.Sprintf("the automation %s is not activated, because the command %q is missing on %s: "+
				"restart the controllers with it, and reconfigure again; see %s", use.Name, name, namesOf(lacking), filesPage))
			return true
		}
	}
	return false
}

// noteSubmitScript reports a job_submit.lua that the plugin lua does not run. It is not applied, because the active script may
// have been adapted to Rowel, and its modules and trial jobs need a person.
func (p *pass) noteSubmitScript(ours *core.ClusterSpec) {
	path, active := p.result.Source.SubmitScript, specs.FindPlugin(ours, "lua")
	if path == "" || active == nil {
		return
	}
	text, err := slurmconf.ReadText(path)
	if err != nil {
		p.always = append(p.always, fmt.Sprintf("the plugin lua keeps its script: %v", err))
		return
	}
	var config struct {
		Files map[string]string `json:"files"`
	}
	_ = json.Unmarshal(active.Config, &config) // without files, it differs
	stored := string([]rune(text))             // as JSON has replaced invalid UTF-8
	if !slices.Contains(slices.Collect(maps.Values(config.Files)), stored) {
		p.always = append(p.always, fmt.Sprintf(`the plugin lua keeps its script, from which %s differs: `+
			`repeat "rowel plugin activate lua" with its --file and --config options`, path))
	}
}

// without removes keys from a plugin's configuration.
func without(config json.RawMessage, keys []string) json.RawMessage {
	var members map[string]json.RawMessage
	if json.Unmarshal(config, &members) != nil {
		return config
	}
	for _, key := range keys {
		delete(members, key)
	}
	text, _ := json.Marshal(members) // it was just decoded
	return text
}
