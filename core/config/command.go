package config

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
)

// Command is a program that an agent or the leader runs for the plugins that are granted it.
type Command struct {
	Name      string            `hcl:"name,label"`
	Argv      []string          `hcl:"argv"`
	User      string            `hcl:"user"`       // empty: the agent's
	Timeout   time.Duration     `hcl:"timeout"`    // 0: the agent's default
	MaxOutput Size              `hcl:"max_output"` // of each stream; 0: the agent's default
	Env       map[string]string `hcl:"env"`
}

func (k *checker) commands() {
	k.gpuUsage()
	for _, c := range k.Commands {
		key := "command." + c.Name
		if !k.sound(key) {
			continue
		}
		if core.ValidateNodeName(c.Name) != nil {
			k.addf(key, "the name must have 1 to 63 letters, digits, '-', '_' or '.'")
		}
		if k.sound(key+".argv") && (len(c.Argv) == 0 || !filepath.IsAbs(c.Argv[0])) {
			k.addf(key+".argv", `must start with the program's absolute path, such as ["/usr/sbin/nhc", "-a"]`)
		}
		if _, set := k.source.keys[key+".timeout"]; set && k.sound(key+".timeout") {
			k.atLeast(key+".timeout", c.Timeout, time.Millisecond)
		}
		if _, set := k.source.keys[key+".max_output"]; set && k.sound(key+".max_output") {
			k.between(key+".max_output", c.MaxOutput, 1, 8*MiB)
		}
		for _, name := range slices.Sorted(maps.Keys(c.Env)) {
			if name == "" || strings.Contains(name, "=") {
				k.addf(key+".env", "invalid variable name %.80q", name)
			}
		}
	}
}

func (k *checker) gpuUsage() {
	for _, name := range k.Agent.GPUUsage {
		if !slices.ContainsFunc(k.Commands, func(c Command) bool { return c.Name == name }) {
			k.addf("agent.gpu_usage", "command %.80q is not defined: add a command block with that name", name)
		}
	}
	const key = "agent.gpu_usage_interval"
	if _, set := k.source.keys[key]; set && k.sound(key) {
		k.atLeast(key, k.Agent.GPUUsageInterval, 100*time.Millisecond)
	}
}
