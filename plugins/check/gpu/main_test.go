package main

import (
	"cmp"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

// nvidia returns a report of a healthy GPU and of GPU B with the given elements.
func nvidia(elements string) string {
	return `<?xml version="1.0" ?>
<nvidia_smi_log>
	<gpu id="A">
		<gpu_recovery_action>None</gpu_recovery_action>
		<clocks_event_reason_gpu_idle>Active</clocks_event_reason_gpu_idle>
		<clocks_event_reason_hw_slowdown>Not Active</clocks_event_reason_hw_slowdown>
		<ecc_errors>
			<volatile><dram_correctable>7</dram_correctable><dram_uncorrectable>N/A</dram_uncorrectable></volatile>
			<aggregate><sram_uncorrectable>9</sram_uncorrectable></aggregate>
		</ecc_errors>
		<processes><process_name>GPU is lost <&</process_name></processes>
	</gpu>
	<gpu id="B">` + elements + "</gpu>\n</nvidia_smi_log>\n"
}

func tag(name, content string) string { return "<" + name + ">" + content + "</" + name + ">\n" }

func ecc(counters string) string { return nvidia(tag("ecc_errors", tag("volatile", counters))) }

const (
	nvlink = "GPU 0: NVIDIA H100 (UUID: GPU-1)\n\t Link 0: 26.562 GB/s\n\t Link 1: <inactive>\n"
	kernel = `[ 10.1] NVRM: Xid (PCI:0000:32:00): 31, pid=48, name=python, channel 0x00000002
Dec 01 10:00:00 n1 kernel: NVRM: Xid (PCI:0000:3b:00): 79, pid='<unknown>', GPU has fallen off the bus.
NVRM: Xid (PCI:0000:3b:00): 79
NVRM: Xid (0000:01:00): 48, An uncorrectable double bit error`
)

var samples = []struct{ config, output, want string }{
	{"", nvidia(""), ""},
	{`{"expect":4}`, nvidia(""), "tool lists 2 GPUs, expected 4"},
	{"", ecc(tag("single_bit", tag("total", "5")) + tag("double_bit", tag("l2_cache", "2")+tag("total", "2"))), "GPU B: 2 uncorrectable ECC errors"},
	{"", ecc(tag("sram_uncorrectable", "1") + tag("dram_uncorrectable", "2")), "GPU B: 3 uncorrectable ECC errors"},
	{"", ecc(tag("sram_uncorrectable_secded", "4")), "GPU B: 4 uncorrectable ECC errors"},
	{`{"max_uncorrectable":4}`, ecc(tag("dram_uncorrectable", "4")), ""},
	{"", nvidia(tag("remapped_row_failure", "Yes") + tag("gpu_recovery_action", "Reset")), "GPU B: row remapping failed, recovery action: Reset"},
	{"", nvidia(tag("unrepairable_memory", "Yes")), "GPU B: unrepairable memory"},
	{"", nvidia(tag("reset_required", "Yes") + tag("drain_and_reset_recommended", "Yes")), "GPU B: reset required"},
	{"", nvidia(tag("sram_threshold_exceeded", "Yes")), "GPU B: SRAM error threshold exceeded"},
	{"", nvidia(tag("gpu_util", "GPU is lost")), "GPU B: GPU is lost"},
	{"", nvidia(tag("gpu_util", "GPU requires reset")), "GPU B: GPU requires reset"},
	{"", nvidia(tag("clocks_throttle_reason_hw_slowdown", "Active")), "GPU B: hardware throttling"},
	{"", nvidia(tag("clocks_event_reason_sw_thermal_slowdown", "Active")), "GPU B: thermal throttling"},
	{"", nvidia(tag("clocks_event_reason_sw_power_cap", "Active")), ""},
	{`{"kernel_log":"tool"}`, "NVRM: Xid (PCI:0:1): 143, x", "GPU 0:1: Xid 143"},
	{`{"kernel_log":"tool"}`, "NVRM: Xid (PCI:0:1): 92, x", ""},
	{`{"kernel_log":"tool"}`, "NVRM: Xid (PCI:0:1): 149, NETIR  Fatal   XC0", "GPU 0:1: Xid 149"},
	{`{"kernel_log":"tool"}`, "NVRM: Xid (PCI:0:1): 145, RLW Nonfatal XC0", ""},
	{`{"kernel_log":"tool"}`, "NVRM: Xid (PCI:0:1): 154, changed from 0x0 (None) to 0x2 (Node Reboot Required)", "GPU 0:1: Xid 154"},
	{`{"kernel_log":"tool"}`, "NVRM: Xid (PCI:0:1): 154, changed from 0x1 (GPU Reset Required) to 0x0 (None)", ""},
	{`{"kernel_log":"tool"}`, "nvidia-nvswitch1: SXid (PCI:0:6): 20034, Fatal, Link 4", "NVSwitch 0:6: SXid 20034"},
	{`{"kernel_log":"tool"}`, "nvidia-nvswitch1: SXid (PCI:0:6): 12028, Non-fatal, Link 4", ""},
	{`{"kernel_log":"tool"}`, "NVRM: GPU 0:29:00.0: GPU has fallen off the bus.", "GPU 0:29:00: fallen off the bus"},
	{`{"kernel_log":"tool"}`, "NVRM: The NVIDIA GPU 0:18:00.0\nNVRM: has\nNVRM: fallen off the bus and", "GPU 0:18:00: fallen off the bus"},
	{"", nvlink, ""},
	{`{"min_nvlinks":2}`, nvlink, "GPU 0: 1 active NVLinks, expected 2"},
	{`{"min_nvlinks":1}`, nvlink, ""},
	{`{"kernel_log":"tool"}`, kernel, "GPU 0000:3b:00: Xid 79; GPU 0000:01:00: Xid 48"},
	{`{"kernel_log":"tool","xids":[31]}`, kernel, "GPU 0000:32:00: Xid 31"},
	{"", `[{"gpu":0,"ecc":"N/A","power":{"throttle_status":"THROTTLED"}}]`, ""},
	{`{"throttling":["unspecified"]}`, `{"gpu":0,"power":{"throttle_status":"THROTTLED"}}`, "GPU 0: unspecified throttling"},
	{"", `[{"gpu":1,"ecc":{"total_correctable_count":9,"total_uncorrectable_count":2,"cache_uncorrectable_count":1}}]`, "GPU 1: 2 uncorrectable ECC errors"},
	{"", `[{"gpu":0,"ecc":{},"xgmi_err":"AMDSMI_XGMI_STATUS_NO_ERRORS"},{"gpu":1,"ecc":{},"xgmi_err":"N/A"}]`, ""},
	{"", `[{"gpu":0,"ecc":{},"xgmi_err":"AMDSMI_XGMI_STATUS_MULTIPLE_ERRORS"}]`, "GPU 0: XGMI link errors"},
	{"", `[{"gpu":0,"ecc":{},"xgmi_err":0},{"gpu":1,"ecc":{},"xgmi_err":1}]`, "GPU 1: XGMI link errors"},
	{"", `{"gpu_data":[{"gpu":3,"throttle":{"prochot_violation_status":"NOT ACTIVE","hbm_thermal_violation_status":"ACTIVE"}}]}`, "GPU 3: thermal throttling"},
}

func reason(t *testing.T, config string, result abi.CommandResult) string {
	return sdktest.Judge(t, check, cmp.Or(config, "{}"), abi.CheckRequest{Commands: []abi.CommandResult{result}}).Reason
}

func TestSampleOutput(t *testing.T) {
	for _, test := range samples {
		if got := reason(t, test.config, abi.CommandResult{Name: "tool", Stdout: test.output}); got != test.want {
			t.Errorf("%s %s\ngot %q, want %q", test.config, test.output, got, test.want)
		}
	}
}

func TestThrottlingOnlyClosesANode(t *testing.T) {
	hot := tag("clocks_event_reason_sw_thermal_slowdown", "Active")
	for elements, closed := range map[string]bool{hot: true, hot + tag("reset_required", "Yes"): false} {
		got := sdktest.Judge(t, check, "{}", abi.CheckRequest{Commands: []abi.CommandResult{{Stdout: nvidia(elements)}}})
		if got.Verdict != abi.VerdictUnfit || got.Closed != closed {
			t.Errorf("%s: got %+v", elements, got)
		}
	}
}

func TestUnusableOutputIsNotHealthy(t *testing.T) {
	for _, output := range []string{"", "7", nvidia("")[:200], `[{"gpu":0,"asic":{}}]`, `[{"gpu":0,`} {
		if got := reason(t, "", abi.CommandResult{Stdout: output}); !strings.Contains(got, "unrecognised output") {
			t.Errorf("%q: got %q", output, got)
		}
	}
	if got := reason(t, "", abi.CommandResult{Name: "tool", ExitCode: 9, Stdout: "no driver"}); got != "tool: exit code 9: no driver" {
		t.Errorf("got %q", got)
	}
}

func FuzzOutput(f *testing.F) {
	for _, sample := range samples {
		f.Add(sample.output)
	}
	f.Fuzz(func(t *testing.T, output string) {
		if got := reason(t, "", abi.CommandResult{Stdout: output}); got == "" && !strings.Contains(strings.ToLower(output), "gpu") && !strings.Contains(output, "{") {
			t.Error("healthy without a GPU")
		}
	})
}

func TestUtilizationIsTheMeanOfAJobsGPUs(t *testing.T) {
	gpu := func(uuid, percent string) string {
		return `<gpu id="x">` + tag("uuid", uuid) + tag("utilization", tag("gpu_util", percent)) + "</gpu>"
	}
	for _, output := range []string{
		gpu("GPU-a", "10 %") + gpu("GPU-b", "50 %") + gpu("GPU-c", "N/A") + "</nvidia_smi_log>",
		`[{"gpu":0,"ecc":{},"usage":{"gfx_activity":10}},{"gpu":1,"ecc":{},"usage":{"gfx_activity":{"value":50}}},{"gpu":2,"ecc":{}}]`,
	} {
		node := abi.CheckRequest{Commands: []abi.CommandResult{{Name: "tool", Stdout: output}}, Facts: abi.Facts{Running: []abi.NodeJob{
			{ID: 1, GPUs: []string{"0", "1"}}, {ID: 2, GPUs: []string{"1", "2"}}, {ID: 3}, {ID: 4, GPUs: []string{"GPU-b"}},
		}}}
		got := sdktest.Judge(t, check, "{}", node).Values
		if got.Node["gpu_utilization"] != 30 || got.Jobs[1]["gpu_utilization"] != 30 || got.Jobs[2] != nil || got.Jobs[3] != nil ||
			output[0] == '<' && got.Jobs[4]["gpu_utilization"] != 50 {
			t.Errorf("%s: got %+v", output, got)
		}
	}
}
