package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

// facts describes a node with so many usable GPUs, and with a PCI device for each of the drivers.
func facts(usable uint32, drivers ...string) abi.Facts {
	f := abi.Facts{GPUs: &usable, BootID: "first"}
	for _, driver := range drivers {
		f.PCI = append(f.PCI, abi.PCIDevice{Driver: driver})
	}
	return f
}

func TestToolListsTheKernelsGPUs(t *testing.T) {
	const amd = `[{"gpu":0,"ecc":{}},{"gpu":1,"ecc":{}}]`
	three := slices.Repeat([]string{"nvidia"}, 3)
	attached := strings.Replace(nvidia(""), "<gpu id", tag("attached_gpus", "3")+"<gpu id", 1)
	for name, test := range map[string]struct {
		config, output string
		facts          abi.Facts
		missing        bool
	}{
		"all listed":        {output: nvidia(""), facts: facts(2, "nvidia", "nvidia", "nvidia-nvswitch", "vfio-pci", "")},
		"two vendors":       {output: nvidia(""), facts: facts(3, "nvidia", "nvidia", "amdgpu")},
		"in a container":    {output: nvidia(""), facts: facts(2, three...)},
		"AMD partitions":    {output: amd, facts: facts(1, "amdgpu")},
		"no facts":          {output: attached},
		"count configured":  {config: `"expect":2`, output: nvidia(""), facts: facts(3, three...)},
		"NVIDIA GPU absent": {output: nvidia(""), facts: facts(3, three...), missing: true},
		"only attached":     {output: attached, facts: facts(2, three...), missing: true},
		"AMD GPU absent":    {output: amd, facts: facts(3, "amdgpu", "amdgpu", "amdgpu"), missing: true},
	} {
		want := ""
		if test.missing {
			want = "tool lists 2 GPUs, expected 3"
		}
		node := abi.CheckRequest{Facts: test.facts, Commands: []abi.CommandResult{{Name: "tool", Stdout: test.output}}}
		if got := sdktest.Judge(t, check, "{"+test.config+"}", node).Reason; got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestGPUThatLeavesTheBusIsMissedUntilAReboot(t *testing.T) {
	const vanished = "1 GPUs are usable, 2 were earlier in this boot"
	rebooted := facts(1)
	rebooted.BootID = "second"
	data := new(abi.Data)
	for i, step := range []struct {
		config   string
		facts    abi.Facts
		commands []abi.CommandResult
		want     string
	}{
		{facts: facts(0)}, // the driver loads later
		{facts: facts(2)},
		{facts: facts(1), want: vanished},
		{facts: abi.Facts{BootID: "first"}},
		{facts: facts(1), want: vanished},
		{facts: facts(1), config: `"expect":1`},
		{facts: facts(1), commands: []abi.CommandResult{{Stdout: nvidia("")}}}, // the command has initialised the other
		{facts: facts(2)},
		{facts: rebooted},
	} {
		node := abi.CheckRequest{Facts: step.facts, Commands: step.commands, Data: data}
		if got := sdktest.Judge(t, check, "{"+step.config+"}", node).Reason; got != step.want {
			t.Errorf("step %d: got %q, want %q", i, got, step.want)
		}
	}
}
