package main

import (
	"slices"
	"strings"

	"github.com/rowelhq/rowel/plugins/internal/kmsg"
	"github.com/rowelhq/rowel/sdk/abi"
)

// builtInLog is the command that every agent has for its kernel's log.
const builtInLog = "rowel-dmesg"

var amdStarts = []string{driverAMD, "[drm:" + driverAMD}

// amdRules leave out page faults and successful resets, which a faulty application causes.
var amdRules = []kmsg.Rule{
	{
		Fault:    "uncorrectable hardware error",
		Starts:   amdStarts,
		Patterns: []string{"uncorrectable hardware error", "poison is consumed"},
		Except:   []string{" 0 uncorrectable", " 0 new uncorrectable"},
	},
	{
		Fault:    "reset failed",
		Starts:   amdStarts,
		Patterns: []string{"GPU reset(*) failed", "GPU Recovery Failed", "GPU reset end with ret = -"},
		Recovery: []string{"GPU reset(*) succeeded"},
	},
	{
		Fault:    "fallen off the bus",
		Starts:   amdStarts,
		Patterns: []string{"device lost from bus"},
	},
	{
		Fault:    "too many bad memory pages",
		Starts:   amdStarts,
		Patterns: []string{"Saved bad pages * reaches threshold", "RAS records:* exceed threshold"},
	},
}

func isKernelLog(c *abi.CommandResult) bool {
	return c.Name == builtInLog || c.Name == settings.Get("kernel_log").Text("dmesg")
}

// logFaults returns the faults of GPUs and NVSwitches in a kernel log. listed are the GPUs that any command has listed.
func logFaults(node *abi.CheckRequest, c *abi.CommandResult, listed []device) (problems []string) {
	log := kmsg.Open(node, c, settings.Get("ignore_messages").Texts())
	lines := slices.Collect(func(yield func(kmsg.Line) bool) {
		for line := range log.Lines() {
			if isFromDriver(line.Message) && !yield(line) {
				return
			}
		}
	})
	xids, others := xidFaults(lines), kmsg.Find(slices.Values(lines), amdRules)
	others = append(others, uninitialisedGPUs(&node.Facts, lines, listed)...)
	log.Keep(slices.Concat(xids, others))
	for _, f := range xids {
		problems = append(problems, f.Fault)
	}
	for _, f := range others {
		problems = append(problems, strings.TrimSpace("GPU "+f.Device)+": "+f.Fault)
	}
	return problems
}

func isFromDriver(message string) bool {
	isFrom := func(start string) bool { return kmsg.StartsWith(message, start) }
	return isFrom("NVRM:") || isFrom("nvidia-nvswitch*: SXid") || slices.ContainsFunc(amdStarts, isFrom)
}
