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

func TestGPUThatTheDriverCannotInitialise(t *testing.T) {
	const (
		failed = "[ 9.1] NVRM: GPU 0000:3b:00.0: RmInitAdapter failed! (0x26:0xffff:1474)\n" +
			"[ 9.1] NVRM: GPU 0000:3b:00.0: rm_init_adapter failed, device minor number 2\n"
		unnamed = "[ 9.1] NVRM: RmInitAdapter failed! (0x26:0xffff:1097)\n"
		quoted  = "[ 9.1] process 'NVRM: GPU 0000:3b:00.0: RmInitAdapter failed!' started with executable stack\n"
		fault   = "GPU 0000:3b:00.0: not initialised (RmInitAdapter failed)"
	)
	three := slices.Repeat([]string{"nvidia"}, 3)
	withIt := strings.Replace(nvidia(""), `id="B"`, `id="00000000:3B:00.0"`, 1)
	for name, test := range map[string]struct {
		config, list, log string
		facts             abi.Facts
		want              string
	}{
		"missing":               {list: nvidia(""), log: failed + failed, facts: facts(2, three...), want: fault},
		"no address":            {list: nvidia(""), log: unnamed, facts: facts(2, three...), want: "GPU: not initialised (RmInitAdapter failed)"},
		"only the log":          {log: failed, facts: facts(2, three...), want: fault},
		"too few expected":      {config: `"expect":3`, log: failed, facts: facts(2, three...), want: fault},
		"initialised later":     {list: nvidia(""), log: failed + unnamed, facts: facts(1, "nvidia", "nvidia")},
		"later, in a container": {list: withIt, log: failed, facts: facts(2, three...)},
		"later, only the log":   {log: failed, facts: facts(3, three...)},
		"unbound since":         {list: nvidia(""), log: failed, facts: facts(2, "nvidia", "nvidia", "vfio-pci")},
		"written off":           {config: `"expect":2`, list: nvidia(""), log: failed, facts: facts(2, three...)},
		"quoted":                {list: nvidia(""), log: quoted, facts: facts(2, three...)},
	} {
		node := abi.CheckRequest{Facts: test.facts, Commands: []abi.CommandResult{{Name: builtInLog, Stdout: test.log}}}
		if test.list != "" {
			node.Commands = append(node.Commands, abi.CommandResult{Name: "tool", Stdout: test.list})
		}
		if got := sdktest.Judge(t, check, "{"+test.config+"}", node).Reason; got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestFailedInitialisationOutlastsAWrappedLog(t *testing.T) {
	noise := strings.Repeat("[ 90.1] nfs: server home not responding\n", 200)
	node := abi.CheckRequest{Facts: facts(1, "nvidia", "nvidia"), Data: abi.NewData(abi.State{})}
	for i, log := range []string{"[ 9.1] NVRM: GPU 0000:3b:00.0: RmInitAdapter failed! (0x62:0x40:1860)\n" + noise, noise} {
		node.Commands = []abi.CommandResult{{Name: builtInLog, Stdout: log}}
		if got := sdktest.Judge(t, check, "{}", node).Reason; !strings.Contains(got, "RmInitAdapter failed") {
			t.Errorf("run %d: got %q", i, got)
		}
	}
}
