// GPU is a health check that finds hardware faults in the output of nvidia-smi and amd-smi, and in the kernel log.
package main

import (
	_ "embed"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/json"
)

//go:embed schema.json
var schema string

// settings is the plugin's configuration.
var settings json.Value

var check = sdk.Check{
	Info: sdk.Info{
		Name: "gpu", Version: "0.3.1", ConfigSchema: schema,
		Description: "Drains nodes whose GPUs are missing, or have ECC, Xid, link, fabric or throttling faults.",
	},
	Inputs:    []string{abi.InputCommands, abi.InputState},
	Configure: configure, OnFailure: abi.OnFailureKeep, Judge: judge, Closes: closes, Measure: measure,
}

func init() { sdk.Register(check) }

func main() {}

func configure(v json.Value) error {
	settings = v
	return nil
}

func judge(node *abi.CheckRequest) string {
	var devices []device
	for _, c := range node.Commands {
		devices = append(devices, devicesOf(&c)...)
	}
	problems := vanishedGPUs(node, devices)
	for _, c := range node.Commands {
		problems = append(problems, inspect(node, &c, devices)...)
	}
	return strings.Join(problems, "; ")
}

// closes finds a kernel log that cannot be read, and throttling, which the load of jobs can cause.
func closes(node *abi.CheckRequest) string {
	causes := []string{"hardware", "thermal"}
	if configured := settings.Get("throttling"); configured.Exists() {
		causes = configured.Texts()
	}
	var problems []string
	for _, c := range node.Commands {
		if failure := c.Failure(); failure != "" {
			problems = append(problems, failure)
		}
		for _, d := range devicesOf(&c) {
			active := slices.DeleteFunc(slices.Clone(causes), func(cause string) bool { return !slices.Contains(d.throttling, cause) })
			if len(active) > 0 {
				problems = append(problems, "GPU "+d.id+": "+strings.Join(active, " throttling, ")+" throttling")
			}
		}
	}
	return strings.Join(problems, "; ")
}

// inspect recognises a command's output and returns the faults in it. all are the GPUs that any command has listed.
func inspect(node *abi.CheckRequest, c *abi.CommandResult, all []device) []string {
	facts := &node.Facts
	listsLinks := strings.HasPrefix(c.Stdout, "GPU ") && strings.Contains(c.Stdout, "(UUID: ")
	// For NVIDIA GPUs without NVLink, the command prints nothing.
	hasNVIDIA := slices.ContainsFunc(all, func(d device) bool { return d.driver == driverNVIDIA })
	lacksLinks := hasNVIDIA && strings.TrimSpace(c.Stdout) == ""
	switch {
	case isKernelLog(c) && c.Failure() != "":
		return nil
	case isKernelLog(c):
		return logFaults(node, c, all)
	case c.Failure() != "":
		return []string{c.Failure()}
	case strings.Contains(c.Stdout, "</nvidia_smi_log>"):
		heading, _, _ := strings.Cut(c.Stdout, "<gpu ")
		attached := int(count(element(heading, "attached_gpus")))
		return deviceFaults(c.Name, parseNVIDIA(c.Stdout), expectedGPUs(facts, driverNVIDIA, attached))
	case listsLinks || lacksLinks:
		return nvlinkFaults(node, c.Name, c.Stdout+c.Stderr, all)
	}
	if devices, ok := parseAMD(c.Stdout); ok {
		return deviceFaults(c.Name, devices, expectedGPUs(facts, driverAMD, 0))
	}
	return []string{c.Name + `: unrecognised output: run "nvidia-smi -q -x", "nvidia-smi nvlink -s" or ` +
		`"amd-smi metric --json", or name the command in kernel_log`}
}

// device is the health of one GPU.
type device struct {
	driver, id    string
	uncorrectable uint64   // ECC errors since the driver was loaded
	throttling    []string // active causes, as in the configuration
	faults        []string
	mig           bool // it is divided into instances, which turns its NVLinks off

	index, uuid string  // the names by which a job may have it
	utilization float64 // percent
	measured    bool
}

func deviceFaults(command string, devices []device, expected int) (problems []string) {
	if len(devices) < expected {
		problems = append(problems, command+" lists "+strconv.Itoa(len(devices))+" GPUs, expected "+strconv.Itoa(expected))
	}
	for _, d := range devices {
		if d.uncorrectable > settings.Get("max_uncorrectable").Uint(0) {
			d.faults = append(d.faults, strconv.FormatUint(d.uncorrectable, 10)+" uncorrectable ECC errors")
		}
		if len(d.faults) > 0 {
			problems = append(problems, "GPU "+d.id+": "+strings.Join(d.faults, ", "))
		}
	}
	return problems
}
