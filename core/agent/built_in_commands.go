package agent

import (
	"os"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/checkup"
	"github.com/rowelhq/rowel/core/agent/internal/gpu"
)

// toolDirs are searched for the program of a built-in command, after the agent's own PATH.
const toolDirs = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:/opt/rocm/bin"

func toolPath() string { return strings.TrimPrefix(os.Getenv("PATH")+":"+toolDirs, ":") }

// maxToolOutput is as much as a check can read in its time. Of a longer kernel log it gets the end, and remembers its earlier findings.
const maxToolOutput = 8 << 20

const kernelLogCommand = core.BuiltInCommandPrefix + "dmesg"

// withBuiltInCommands adds the commands of the shipped health checks that suit the machine, unless the configuration has
// their names. They only read, and a check still needs a grant for each.
func (m *machine) withBuiltInCommands(configured []checkup.Command) []checkup.Command {
	commands := slices.Clone(configured)
	add := func(name string, argv ...string) {
		name = core.BuiltInCommandPrefix + name
		if slices.ContainsFunc(configured, func(c checkup.Command) bool { return c.Name == name }) {
			return
		}
		commands = append(commands, checkup.Command{
			Name: name, Argv: append([]string{"/usr/bin/env"}, argv...), MaxOutput: maxToolOutput,
			Env: map[string]string{"PATH": toolPath()},
		})
	}
	add("dmesg", "dmesg")
	if slices.Contains(m.vendors, gpu.NVIDIA) {
		add("nvidia-smi", "nvidia-smi", "-q", "-x")
		add("nvlink", "nvidia-smi", "nvlink", "-s")
	}
	if slices.Contains(m.vendors, gpu.AMD) {
		add("amd-smi", "amd-smi", "metric", "--json")
	}
	for i := range commands {
		commands[i].IsLog = commands[i].Name == kernelLogCommand
	}
	return commands
}

// hasInfiniBand leaves out adapters whose ports are all Ethernet.
func (m *machine) hasInfiniBand() bool {
	const class = "sys/class/infiniband"
	for _, device := range m.files.List(class) {
		for _, port := range m.files.List(class, device, "ports") {
			if m.files.Read(class, device, "ports", port, "link_layer") == "InfiniBand" {
				return true
			}
		}
	}
	return false
}
