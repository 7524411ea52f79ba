package main

import (
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/sdk/abi"
)

// measure publishes the mean utilization of the node's GPUs, and of each job's.
func measure(node *abi.CheckRequest, values *abi.CheckValues) {
	const name = "gpu_utilization"
	percent, all := map[string]float64{}, []string(nil) // by each name of a GPU; one name of each
	for _, c := range node.Commands {
		for _, d := range devicesOf(&c) {
			if !d.measured {
				continue
			}
			if _, listed := percent[d.index]; !listed {
				all = append(all, d.index)
			}
			percent[d.index], percent[d.uuid] = d.utilization, d.utilization
		}
	}
	if mean, known := meanOf(all, percent); known {
		values.SetNode(name, mean)
	}
	for _, job := range node.Facts.Running[:min(len(node.Facts.Running), abi.MaxTotalValues-1)] {
		if mean, known := meanOf(job.GPUs, percent); known {
			values.SetJob(job.ID, name, mean)
		}
	}
}

func devicesOf(c *abi.CommandResult) []device {
	switch {
	case c.Failure() != "" || c.Name == settings.Get("kernel_log").Text("dmesg"):
		return nil
	case strings.Contains(c.Stdout, "</nvidia_smi_log>"):
		return parseNVIDIA(c.Stdout)
	}
	devices, _ := parseAMD(c.Stdout)
	return devices
}

// meanOf has no result unless all the GPUs were measured: the others could be the busy ones.
func meanOf(gpus []string, percent map[string]float64) (mean float64, known bool) {
	unknown := func(gpu string) bool { _, measured := percent[gpu]; return !measured }
	if len(gpus) == 0 || slices.ContainsFunc(gpus, unknown) {
		return 0, false
	}
	for _, gpu := range gpus {
		mean += percent[gpu]
	}
	return mean / float64(len(gpus)), true
}

// parsePercent reads "37 %", but not "N/A".
func parsePercent(text string) (float64, bool) {
	n, err := strconv.ParseUint(strings.TrimRight(text, " %"), 10, 8)
	return float64(n), err == nil
}
