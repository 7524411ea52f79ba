package scontrol

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// powerConfig is the part of the configuration of the automation "power" that Slurm has keys for.
type powerConfig struct {
	Idle              int64            `json:"idle_seconds"`
	IdleIn            map[string]int64 `json:"partition_idle_seconds"`
	Suspend           int64            `json:"suspend_seconds"`
	Resume            int64            `json:"resume_seconds"`
	SuspendRate       int64            `json:"suspend_per_minute"`
	ResumeRate        int64            `json:"resume_per_minute"`
	ExcludeNodes      []string         `json:"exclude_nodes"`
	ExcludePartitions []string         `json:"exclude_partitions"`
	ExcludeStates     []string         `json:"exclude_states"`
	OnFailure         string           `json:"failure_command"`
}

func savesPower(p core.PluginUse) bool {
	return slices.Contains(p.Grants, "action:"+core.ActionPower) && slices.Contains(p.Grants, "command:suspend")
}

func powerConfigOf(use *core.PluginUse) *powerConfig {
	config := &powerConfig{Idle: 600, Suspend: 30, Resume: 600}
	_ = json.Unmarshal(use.Config, config) // without a configuration the defaults apply
	return config
}

// neverIdle returns the partitions whose own idle time is unlimited.
func (c *powerConfig) neverIdle() (names []string) {
	for name, seconds := range c.IdleIn {
		if seconds < 0 {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// powerSettings returns Slurm's keys for the configuration of the automation that may suspend nodes. The programs are
// named by their command blocks, because only the controllers know the paths.
func powerSettings(plugins []core.PluginUse) map[string]string {
	config := powerConfigOf(&core.PluginUse{})
	settings := map[string]string{"SuspendProgram": null, "ResumeProgram": null, "SuspendTime": "INFINITE"}
	if at := slices.IndexFunc(plugins, savesPower); at >= 0 {
		config = powerConfigOf(&plugins[at])
		settings["SuspendProgram"], settings["ResumeProgram"] = "suspend", "resume"
		if config.Idle >= 0 {
			settings["SuspendTime"] = fmt.Sprintf("%d sec", config.Idle)
		}
	}
	settings["SuspendTimeout"], settings["ResumeTimeout"] = fmt.Sprintf("%d sec", config.Suspend), fmt.Sprintf("%d sec", config.Resume)
	settings["SuspendRate"] = fmt.Sprintf("%d nodes/min", config.SuspendRate)
	settings["ResumeRate"] = fmt.Sprintf("%d nodes/min", config.ResumeRate)
	partitions := config.ExcludePartitions
	for _, name := range config.neverIdle() {
		if !slices.Contains(partitions, name) {
			partitions = append(partitions, name)
		}
	}
	for key, value := range map[string]string{
		"SuspendExcNodes": join(config.ExcludeNodes), "SuspendExcParts": join(partitions),
		"ResumeFailProgram": config.OnFailure,
	} {
		settings[key] = fmt.Sprint(orNull(value))
	}
	if len(config.ExcludeStates) > 0 { // for "(null)", slurm-gcp's slurmsync would never replace a lost static node
		settings["SuspendExcStates"] = strings.ReplaceAll(strings.ToUpper(join(config.ExcludeStates)), "DRAINED", "DRAIN")
	}
	return settings
}
