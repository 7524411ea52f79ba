package main

import (
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/sdk/json"
)

// parseAMD reads the output of "amd-smi metric --json": a list of GPUs, which newer versions put under "gpu_data".
func parseAMD(output string) (devices []device, ok bool) {
	start := strings.IndexAny(output, "[{") // a warning can come first
	root, err := json.Parse([]byte(output[max(start, 0):]))
	if start < 0 || err != nil {
		return nil, false
	}
	gpus := root.Items()
	if wrapped := root.Get("gpu_data"); wrapped.Exists() {
		gpus = wrapped.Items()
	} else if len(root.Keys()) > 0 {
		gpus = []json.Value{root}
	}
	for _, gpu := range gpus {
		if !gpu.Get("ecc").Exists() && !gpu.Get("power").Exists() && !gpu.Get("throttle").Exists() {
			return nil, false
		}
		devices = append(devices, amdDevice(gpu))
	}
	return devices, true
}

func amdDevice(gpu json.Value) device {
	d := device{driver: driverAMD, id: strconv.FormatUint(gpu.Get("gpu").Uint(0), 10)}
	activity := gpu.Get("usage").Get("gfx_activity") // a number, or one with its unit
	d.index, d.utilization = d.id, activity.Get("value").Float(activity.Float(-1))
	d.measured = d.utilization >= 0
	ecc := gpu.Get("ecc")
	for _, key := range ecc.Keys() {
		if strings.Contains(key, "uncorrectable") { // the total, whatever this version calls it, is the largest
			d.uncorrectable = max(d.uncorrectable, ecc.Get(key).Uint(0))
		}
	}
	// Older versions print the status as a number.
	xgmi := gpu.Get("xgmi_err")
	xgmiErrors := []string{"AMDSMI_XGMI_STATUS_ERROR", "AMDSMI_XGMI_STATUS_MULTIPLE_ERRORS"}
	if xgmi.Uint(0) > 0 || slices.Contains(xgmiErrors, xgmi.Text("")) {
		d.faults = append(d.faults, "XGMI link errors")
	}
	for name, cause := range map[string]string{
		"prochot": "hardware", "socket_thermal": "thermal", "vr_thermal": "thermal", "hbm_thermal": "thermal", "ppt": "power",
	} {
		if status := gpu.Get("throttle").Get(name + "_violation_status"); status.Text("") == "ACTIVE" || status.Bool(false) {
			d.throttling = append(d.throttling, cause)
		}
	}
	// Before MI300 there is only this flag. It is also set at the power cap, and on some Radeon cards when idle.
	if gpu.Get("power").Get("throttle_status").Text("") == "THROTTLED" {
		d.throttling = append(d.throttling, "unspecified")
	}
	return d
}
