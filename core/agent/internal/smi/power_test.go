package smi

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
)

func watts(t *testing.T, output string, jobs ...Job) (each []float64) {
	var s Sample
	if err := s.Add(output); err != nil {
		t.Fatal(err)
	}
	for _, u := range s.Attribute(jobs) {
		each = append(each, u.Watts)
	}
	return each
}

// rocmPower is the output of rocm-smi for cards with these power readings.
func rocmPower(readings ...string) string {
	var cards []string
	for i, reading := range readings {
		cards = append(cards, fmt.Sprintf(`"card%d": {"GPU use (%%)": "9", "Average Graphics Package Power (W)": %q}`, i, reading))
	}
	return "{" + strings.Join(cards, ",") + "}"
}

// amdPower is the same for amd-smi, and GPUs with so much memory.
func amdPower(mib int, readings ...string) string {
	const format = `{"gpu": %d, "power": {"socket_power": %q}, "mem_usage": {"total_vram": {"value": %d, "unit": "MB"}}}`
	var gpus []string
	for i, reading := range readings {
		gpus = append(gpus, fmt.Sprintf(format, i, reading, mib))
	}
	return "[" + strings.Join(gpus, ",") + "]"
}

func TestDiesShareTheirModulesPower(t *testing.T) {
	const second = "N/A (Secondary die)"
	for output, want := range map[string][]float64{
		rocmPower("500", second, "90", second):    {250, 250, 45, 45},
		rocmPower(second, "500", second, "90"):    {250, 250, 45, 45},
		rocmPower("30", "500", second):            {30, 250, 250},
		rocmPower("500", "N/A"):                   {500, 0},
		rocmPower(second, second):                 {0, 0},
		amdPower(65520, "500", "N/A", "90", "0"):  {250, 250, 45, 45},
		amdPower(65520, "300", "40"):              {300, 40},
		amdPower(8176, "100", "N/A", "N/A", "20"): {100, 0, 0, 20},
	} {
		var jobs []Job
		for i := range want {
			jobs = append(jobs, job(i, strconv.Itoa(i)))
		}
		if got := watts(t, output, jobs...); !slices.Equal(got, want) {
			t.Errorf("%s: got %v W, want %v", output, got, want)
		}
	}
}

func TestRadeonIsNoSecondaryDie(t *testing.T) {
	const output = `{"card0": {"GPU use (%)": "9", "Average Graphics Package Power (W)": "80"},
"card1": {"Average Graphics Package Power (W)": "N/A (Secondary die)", "VRAM Total Memory (B)": "8589934592"}}`
	if got := watts(t, output, job(1, "0"), job(2, "1")); !slices.Equal(got, []float64{80, 0}) {
		t.Errorf("got %v W", got)
	}
}

func migInstance(id, multiprocessors int) string {
	return fmt.Sprintf(`<mig_device><gpu_instance_id>%d</gpu_instance_id><compute_instance_id>0</compute_instance_id>
<device_attributes><shared><multiprocessor_count>%d</multiprocessor_count></shared></device_attributes></mig_device>`,
		id, multiprocessors)
}

func migProcess(pid, instance int) string {
	return fmt.Sprintf(`<process_info><gpu_instance_id>%d</gpu_instance_id><compute_instance_id>0</compute_instance_id>
<pid>%d</pid></process_info>`, instance, pid)
}

// divided has a card of 280 W with three MIG instances, and a whole one of 100 W.
var divided = "<nvidia_smi_log><gpu><gpu_power_readings><power_draw>280 W</power_draw></gpu_power_readings>" +
	"<mig_devices>" + migInstance(1, 56) + migInstance(5, 28) + migInstance(9, 14) + "</mig_devices>" +
	"<processes>" + migProcess(1, 1) + migProcess(2, 1) + migProcess(3, 5) + "</processes></gpu>" +
	"<gpu><gpu_power_readings><power_draw>100 W</power_draw></gpu_power_readings></gpu></nvidia_smi_log>"

func TestMIGInstancesSharePowerByTheirSize(t *testing.T) {
	twoProcesses := Job{GPUs: []GPU{{ID: "MIG-a"}}, PIDs: []int{1, 2}}
	for name, test := range map[string]struct {
		jobs []Job
		want []float64
	}{
		"one each":         {[]Job{twoProcesses, job(3, "MIG-b"), job(4, "MIG-c")}, []float64{160, 80, 0}},
		"shards":           {[]Job{job(1, "MIG-a"), job(2, "MIG-a")}, []float64{80, 80}},
		"with a whole GPU": {[]Job{job(3, "MIG-b", "1")}, []float64{180}},
	} {
		if got := watts(t, divided, test.jobs...); !slices.Equal(got, test.want) {
			t.Errorf("%s: got %v W, want %v", name, got, test.want)
		}
	}
}

func FuzzJobsGetNoMorePowerThanIsDrawn(f *testing.F) {
	f.Add(divided)
	f.Add(rocmPower("500", "N/A (Secondary die)"))
	f.Add(amdPower(65520, "500", "0"))
	f.Fuzz(func(t *testing.T, output string) {
		var s Sample
		_ = s.Add(output)
		var drawn, attributed float64
		for _, d := range s.devices {
			drawn += d.watts.value
		}
		for _, u := range s.Attribute([]Job{job(1, "MIG-a"), job(2, "MIG-b"), job(3, "0"), job(4, "1")}) {
			attributed += u.Watts
		}
		if plausible := attributed <= drawn+0.001; !plausible { // NaN is not
			t.Errorf("the jobs get %v W of %v", attributed, drawn)
		}
	})
}
