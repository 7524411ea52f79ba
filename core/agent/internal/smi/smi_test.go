package smi

import (
	"fmt"
	"strings"
	"testing"
)

const (
	query = `<?xml version="1.0" ?>
<nvidia_smi_log><gpu><uuid>GPU-a</uuid><fb_memory_usage><used>900 MiB</used></fb_memory_usage>
<utilization><gpu_util>80 %</gpu_util></utilization><processes>
<process_info><pid>1</pid><process_name>a&b<</process_name><used_memory>100 MiB</used_memory></process_info>
<process_info><pid>2</pid><used_memory>700 MiB</used_memory></process_info></processes></gpu>
<gpu><fb_memory_usage><used>5 MiB</used></fb_memory_usage><utilization><gpu_util>N/A</gpu_util></utilization></gpu></nvidia_smi_log>`
	pmon   = "# gpu pid type sm mem fb command\n# Idx # C/G % % MB name\n0 1 C 75 3 100 a b\n0 2 C - - 700 c\n1 - - - - - -\n"
	metric = `{"gpu_data": [{"gpu": 0, "usage": {"gfx_activity": {"value": 60, "unit": "%"}},
"mem_usage": {"used_vram": {"value": 300, "unit": "MB"}}}, {"gpu": 1, "usage": "N/A"}]}`
	processes = `[{"gpu": 0, "process_list": [{"process_info": {"pid": 2, "memory_usage": {"vram_mem": {"value": 2097152, "unit": "B"}}}}]},
{"gpu": 1, "process_list": [{"process_info": "No running processes detected"}]}]`
	cards = `WARNING: low power
{"card0": {"PCI Bus": "0000:C3:00.0", "GPU use (%)": "9", "VRAM Total Used Memory (B)": "1048576"},
"card1": {"PCI Bus": "0000:03:00.0", "GPU use (%)": "99", "VRAM Total Used Memory (B)": "4194304"}, "system": {}}`
)

func job(pid int, ids ...string) Job {
	j := Job{PIDs: []int{pid}}
	for _, id := range ids {
		j.GPUs = append(j.GPUs, GPU{ID: id})
	}
	return j
}

func TestAttribute(t *testing.T) {
	shared := []Job{job(1, "0"), job(2, "0"), job(3, "0")}
	for name, c := range map[string]struct {
		outputs []string
		jobs    []Job
		want    string // percent/MiB of each job
	}{
		"whole":           {[]string{query}, []Job{job(1, "GPU-a")}, "80/900"},
		"partly measured": {[]string{query}, []Job{job(1, "0", "1")}, "?/905"},
		"MIG":             {[]string{query}, []Job{job(2, "MIG-a")}, "?/700"},
		"estimate":        {[]string{query}, shared, "40/100 40/700 0/0"},
		"by process":      {[]string{query, pmon}, shared, "75/100 0/700 0/0"},
		"MPS server":      {[]string{query, pmon}, shared[1:], "?/700 ?/0"},
		"amd-smi":         {[]string{metric}, []Job{job(1, "0"), job(2, "1")}, "60/300 ?/?"},
		"no process list": {[]string{metric}, shared, "?/? ?/? ?/?"},
		"amd-smi process": {[]string{metric, processes}, shared, "0/0 60/2 0/0"},
		"bus order":       {[]string{cards}, []Job{job(1, "0"), job(2, "1")}, "99/4 9/1"},
		"two GPUs":        {[]string{cards}, []Job{job(1, "0", "1")}, "108/5"},
		"two vendors":     {[]string{query, metric}, []Job{{GPUs: []GPU{{"amd", "0"}}}}, "60/300"},
	} {
		var s Sample
		for _, output := range c.outputs {
			if err := s.Add(output); err != nil {
				t.Fatal(name, err)
			}
		}
		show := func(n uint32, known bool) string { return map[bool]string{true: fmt.Sprint(n), false: "?"}[known] }
		var got []string
		for _, u := range s.Attribute(c.jobs) {
			got = append(got, show(u.Total.Percent, u.Total.HasPercent)+"/"+show(u.Total.MemoryMiB, u.Total.HasMemory))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %v, want %s", name, got, c.want)
		}
	}
}

func TestOtherOutputIsRefused(t *testing.T) {
	for _, output := range []string{"", "0, 35 %", "{}", `[{"gpu": 0}]`, "# gpu pwr\n0 1", query[:200], metric[:50]} {
		if new(Sample).Add(output) == nil {
			t.Errorf("%q was accepted", output)
		}
	}
}

func FuzzSample(f *testing.F) {
	for _, output := range []string{query, pmon, metric, processes, cards} {
		f.Add(output)
	}
	f.Fuzz(func(t *testing.T, output string) {
		var s Sample
		_ = s.Add(output)
		for _, u := range s.Attribute([]Job{job(1, "0"), job(2, "0")}) {
			if s.find("", "0") != nil && (u.Total.Percent > 100 || u.Total.MemoryMiB > maxMiB) {
				t.Errorf("out of range: %+v", u)
			}
		}
	})
}

func TestJobsShareTheirGPUsPower(t *testing.T) {
	nvidia := func(text string) string { return "<nvidia_smi_log><gpu>" + text + "</gpu></nvidia_smi_log>" }
	for output, want := range map[string]float64{
		nvidia("<power_readings><power_draw>71.50 W</power_draw></power_readings>"):                                                                   35.75,
		nvidia("<gpu_power_readings><power_draw>N/A</power_draw></gpu_power_readings>"):                                                               0,
		nvidia("<gpu_power_readings><average_power_draw>N/A</average_power_draw><instant_power_draw>8 W</instant_power_draw></gpu_power_readings>"):   4,
		nvidia("<gpu_power_readings><average_power_draw>300 W</average_power_draw><instant_power_draw>8 W</instant_power_draw></gpu_power_readings>"): 150,
		`[{"gpu": 0, "usage": {}, "power": {"socket_power": {"value": 140, "unit": "W"}}}]`:                                                           70,
		`{"card0": {"GPU use (%)": "9", "Average Graphics Package Power (W)": "42.0"}}`:                                                               21,
	} {
		var s Sample
		err := s.Add(output)
		if got := s.Attribute([]Job{job(1, "0"), job(2, "0")})[1].Watts; err != nil || got != want {
			t.Errorf("%s: %v W, want %v; %v", output, got, want, err)
		}
	}
}
