package main

import (
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/sdk/abi"
)

// activeLink is in the line of each link that is up.
const activeLink = " GB/s"

// nvlinkFaults reads the output of "nvidia-smi nvlink -s". devices are the GPUs that other commands have listed.
//
// A card can have fewer links than ports by design, as with a bridge. So a GPU is compared with the best of the node's
// GPUs, now or earlier in this boot.
func nvlinkFaults(node *abi.CheckRequest, command, output string, devices []device) (problems []string) {
	gpus := strings.Split("\n"+output, "\nGPU ")[1:]
	configured := settings.Get("min_nvlinks")
	if len(gpus) == 0 && configured.Uint(0) > 0 {
		return []string{command + " lists no NVLinks, expected " + strconv.FormatUint(configured.Uint(0), 10)}
	}
	most := 0
	for _, text := range gpus {
		most = max(most, strings.Count(text, activeLink))
	}
	expected := int(configured.Int(int64(mostInThisBoot(node, "most_nvlinks", uint64(most)))))
	for _, text := range gpus {
		inMIGMode := func(d device) bool { return d.mig && strings.Contains(text, "(UUID: "+d.uuid+")") }
		if slices.ContainsFunc(devices, inMIGMode) {
			continue
		}
		id, _, _ := strings.Cut(text, ":")
		if active := strings.Count(text, activeLink); active < expected {
			problems = append(problems, "GPU "+id+": "+strconv.Itoa(active)+" active NVLinks, expected "+strconv.Itoa(expected))
		}
	}
	return problems
}
