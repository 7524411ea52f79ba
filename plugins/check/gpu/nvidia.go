package main

import (
	"slices"
	"strconv"
	"strings"
)

// parseNVIDIA reads the output of "nvidia-smi -q -x". It uses no XML parser: the output has process names, which
// users choose, and a malformed one must not drain the node.
func parseNVIDIA(output string) (devices []device) {
	for _, text := range strings.Split(output, `<gpu id="`)[1:] {
		d := device{driver: driverNVIDIA}
		d.id, text, _ = strings.Cut(text, `"`)
		text, _, _ = strings.Cut(text, "<processes>")
		d.index, d.uuid = strconv.Itoa(len(devices)), element(text, "uuid")
		d.utilization, d.measured = parsePercent(element(text, "gpu_util"))
		volatile := element(element(text, "ecc_errors"), "volatile")
		d.uncorrectable = count(element(element(volatile, "double_bit"), "total")) // before Turing
		for _, name := range []string{"dram_uncorrectable", "sram_uncorrectable", "sram_uncorrectable_parity", "sram_uncorrectable_secded"} {
			d.uncorrectable += count(element(volatile, name))
		}
		for name, cause := range map[string]string{
			"hw_slowdown": "hardware", "hw_power_brake_slowdown": "hardware", "sw_power_cap": "power",
			"hw_thermal_slowdown": "thermal", "sw_thermal_slowdown": "thermal",
		} {
			// Newer drivers call throttle reasons event reasons.
			if element(text, "clocks_throttle_reason_"+name) == "Active" || element(text, "clocks_event_reason_"+name) == "Active" {
				d.throttling = append(d.throttling, cause)
			}
		}
		d.mig = element(text, "current_mig") == "Enabled"
		d.faults = nvidiaFaults(text)
		needsFabric := settings.Get("fabric").Bool(true) && !d.mig
		if fault := fabricFault(text); fault != "" && needsFabric {
			d.faults = append(d.faults, fault)
		}
		devices = append(devices, d)
	}
	return devices
}

// nvidiaFaults returns the conditions of one GPU that require a reset or a repair.
func nvidiaFaults(text string) (faults []string) {
	for _, flag := range [][2]string{
		{"remapped_row_failure", "row remapping failed"},
		{"remapped_row_pending", "row remapping pending"},
		{"pending_retirement", "page retirement pending"},
		{"pending_blacklist", "page retirement pending"},
		{"sram_threshold_exceeded", "SRAM error threshold exceeded"},
		{"channel_repair_pending", "channel repair pending"},
		{"tpc_repair_pending", "TPC repair pending"},
		{"unrepairable_memory", "unrepairable memory"},
		{"reset_required", "reset required"},
		{"drain_and_reset_recommended", "reset required"},
	} {
		if element(text, flag[0]) == "Yes" {
			faults = append(faults, flag[1])
		}
	}
	if action := element(text, "gpu_recovery_action"); slices.Contains([]string{"Reset", "Reboot", "Drain P2P", "Drain and Reset"}, action) {
		faults = append(faults, "recovery action: "+action)
	}
	for _, value := range []string{"GPU is lost", "GPU requires reset"} {
		if strings.Contains(text, value) {
			faults = append(faults, value)
		}
	}
	return slices.Compact(faults)
}

// element returns the content of the first element with a name, or "".
func element(xml, name string) string {
	_, rest, _ := strings.Cut(xml, "<"+name+">")
	content, _, _ := strings.Cut(rest, "</"+name+">")
	return strings.TrimSpace(content)
}

// count reads a counter; "N/A" is 0.
func count(text string) uint64 {
	n, _ := strconv.ParseUint(text, 10, 64)
	return n
}
