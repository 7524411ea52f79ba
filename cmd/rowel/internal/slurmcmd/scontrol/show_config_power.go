package scontrol

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// powerSettings returns Slurm's keys for the configuration of the automation that may suspend nodes. The programs are
// named by their command blocks, because only the controllers know the paths.
func powerSettings(plugins []core.PluginUse) map[string]string {
	config := struct {
		Idle          int64            `json:"idle_seconds"`
		IdleIn        map[string]int64 `json:"partition_idle_seconds"`
		Suspend       int64            `json:"suspend_seconds"`
		Resume        int64            `json:"resume_seconds"`
		ExcludeNodes  []string         `json:"exclude_nodes"`
		ExcludeStates []string         `json:"exclude_states"`
		OnFailure     string           `json:"failure_command"`
	}{Idle: -1, Suspend: 30, Resume: 600}
	settings := map[string]string{"SuspendProgram": null, "ResumeProgram": null, "SuspendTime": "INFINITE"}
	savesPower := func(p core.PluginUse) bool {
		return slices.Contains(p.Grants, "action:"+core.ActionPower) && slices.Contains(p.Grants, "command:suspend")
	}
	if at := slices.IndexFunc(plugins, savesPower); at >= 0 {
		config.Idle, settings["SuspendProgram"], settings["ResumeProgram"] = 600, "suspend", "resume"
		_ = json.Unmarshal(plugins[at].Config, &config) // without a configuration the defaults apply
	}
	if config.Idle >= 0 {
		settings["SuspendTime"] = fmt.Sprintf("%d sec", config.Idle)
	}
	maps.DeleteFunc(config.IdleIn, func(_ string, seconds int64) bool { return seconds >= 0 })
	settings["SuspendTimeout"], settings["ResumeTimeout"] = fmt.Sprintf("%d sec", config.Suspend), fmt.Sprintf("%d sec", config.Resume)
	for key, value := range map[string]string{
		"SuspendExcNodes": join(config.ExcludeNodes), "SuspendExcParts": join(slices.Sorted(maps.Keys(config.IdleIn))),
		"ResumeFailProgram": config.OnFailure,
	} {
		settings[key] = fmt.Sprint(orNull(value))
	}
	if len(config.ExcludeStates) > 0 { // for "(null)", slurm-gcp's slurmsync would never replace a lost static node
		settings["SuspendExcStates"] = strings.ReplaceAll(strings.ToUpper(join(config.ExcludeStates)), "DRAINED", "DRAIN")
	}
	return settings
}
