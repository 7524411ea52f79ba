package main

import (
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/plugins/internal/kmsg"
	"github.com/rowelhq/rowel/sdk/abi"
)

// The kernel drivers of the GPUs that the tools list.
const (
	driverNVIDIA = "nvidia"
	driverAMD    = "amdgpu"
)

// expectedGPUs returns how many GPUs a tool must list. attached is the tool's own count, or 0.
func expectedGPUs(facts *abi.Facts, driver string, attached int) int {
	if configured := settings.Get("expect"); configured.Exists() {
		return int(configured.Int(1))
	}
	usable := attached
	if facts.GPUs != nil {
		usable = max(usable, int(*facts.GPUs))
	}
	// Each count can be too high: the bus has the GPUs of other containers too, and the usable ones are of all vendors.
	return max(min(boundTo(facts, driver), usable), 1)
}

// boundTo returns the number of a driver's PCI devices.
func boundTo(facts *abi.Facts, driver string) (bound int) {
	for _, d := range facts.PCI {
		if d.Driver == driver {
			bound++
		}
	}
	return bound
}

// initRules match "NVRM: GPU 0000:3b:00.0: RmInitAdapter failed! (0x26:0xffff:1474)". Older drivers give no address.
var initRules = []kmsg.Rule{{
	Fault:    "not initialised (RmInitAdapter failed)",
	Starts:   []string{"NVRM: GPU * RmInitAdapter", "NVRM: RmInitAdapter"},
	Patterns: []string{"RmInitAdapter failed"},
}}

// uninitialisedGPUs returns the NVIDIA GPUs that the driver could not start, and that are still missing. The counts alone
// cannot tell them from those of another container. Nor can the log alone: the driver does not log a later success.
func uninitialisedGPUs(facts *abi.Facts, lines []kmsg.Line, listed []device) []kmsg.Finding {
	listed = slices.DeleteFunc(slices.Clone(listed), func(d device) bool { return d.driver != driverNVIDIA })
	working := len(listed)
	if working == 0 && facts.GPUs != nil { // the check has no nvidia-smi
		working = int(*facts.GPUs)
	}
	if working >= int(settings.Get("expect").Int(int64(boundTo(facts, driverNVIDIA)))) {
		return nil
	}
	works := func(f kmsg.Finding) bool {
		// nvidia-smi writes an address in capitals, and with eight digits for the domain.
		isSame := func(d device) bool { return strings.HasSuffix(strings.ToLower(d.id), f.Device) }
		return f.Device != "" && slices.ContainsFunc(listed, isSame)
	}
	return slices.DeleteFunc(kmsg.Find(slices.Values(lines), initRules), works)
}

// mostInThisBoot returns the highest reading since the node booted, which it keeps in the state as "BOOT_ID COUNT".
func mostInThisBoot(node *abi.CheckRequest, key string, reading uint64) uint64 {
	if boot, number, _ := strings.Cut(string(node.Data.Get(key)), " "); boot == node.Facts.BootID {
		reading = max(reading, count(number))
	}
	node.Data.Set(key, strconv.AppendUint([]byte(node.Facts.BootID+" "), reading, 10))
	return reading
}

// vanishedGPUs compares the usable GPUs with the most since the node booted. A GPU that
// leaves the bus disappears from the facts and from the tool's output at once.
func vanishedGPUs(node *abi.CheckRequest, devices []device) (problems []string) {
	if node.Facts.GPUs == nil || settings.Get("expect").Exists() {
		return nil
	}
	// The facts are older than the output, and leave out an NVIDIA GPU that no program has initialised yet.
	var listed uint64
	for _, d := range devices {
		if d.driver == driverNVIDIA {
			listed++
		}
	}
	usable := uint64(*node.Facts.GPUs)
	most := mostInThisBoot(node, "most_gpus", usable)
	if max(usable, listed) >= most {
		return nil
	}
	now, earlier := strconv.FormatUint(usable, 10), strconv.FormatUint(most, 10)
	return []string{now + " GPUs are usable, " + earlier + " were earlier in this boot"}
}
