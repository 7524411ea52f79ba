package main

import (
	"slices"
	"strconv"
	"strings"
)

// nvlinkFaults reads the output of "nvidia-smi nvlink -s". devices are the GPUs that other commands have listed.
func nvlinkFaults(command, output string, devices []device) (problems []string) {
	gpus := strings.Split("\n"+output, "\nGPU ")[1:]
	configured := settings.Get("min_nvlinks")
	if len(gpus) == 0 && configured.Uint(0) > 0 {
		return []string{command + " lists no NVLinks, expected " + strconv.FormatUint(configured.Uint(0), 10)}
	}
	// A GPU whose links are all down lists none of them.
	least := 0
	hasLinks := strings.Contains(output, " GB/s") || strings.Contains(strings.ToLower(output), "inactive")
	if hasLinks && len(gpus) > 1 {
		least = 1
	}
	for _, text := range gpus {
		inMIGMode := func(d device) bool { return d.mig && strings.Contains(text, "(UUID: "+d.uuid+")") }
		if slices.ContainsFunc(devices, inMIGMode) {
			continue
		}
		id, _, _ := strings.Cut(text, ":")
		active, inactive := strings.Count(text, " GB/s"), strings.Count(text, "<inactive>")
		if expected := int(configured.Int(int64(max(active+inactive, least)))); active < expected {
			problems = append(problems, "GPU "+id+": "+strconv.Itoa(active)+" active NVLinks, expected "+strconv.Itoa(expected))
		}
	}
	return problems
}
