package main

import (
	"encoding/json"
	"reflect"
	"testing"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

const site = `{
	"max": {"nodes": 4, "cpus": 16, "mem_mib": 1000, "time_seconds": 7200, "array_elements": 10},
	"default": {"mem_mib": 100, "time_seconds": 600},
	"partitions": {
		"long": {"max": {"time_seconds": 86400}},
		"debug": {"max": {"nodes": 1, "time_seconds": 900}}
	}
}`

// ask is a small job with a change.
func ask(change func(*abi.Submission)) abi.AdmissionRequest {
	job := abi.Submission{Partition: "main", Nodes: 1, Tasks: 1, CPUsPerTask: 1, MemoryMiB: 10, TimeSeconds: 60}
	change(&job)
	return abi.AdmissionRequest{User: "ada", Job: job}
}

func TestLimitsRefusesWhatIsAboveTheMost(t *testing.T) {
	for _, test := range []struct {
		change  func(*abi.Submission)
		refusal string
	}{
		{func(j *abi.Submission) {}, ""},
		{func(j *abi.Submission) { j.Nodes, j.Tasks = 4, 4 }, ""},
		{func(j *abi.Submission) { j.Nodes, j.Tasks = 5, 5 }, "in partition main the job requests 5 nodes, the limit is 4"},
		{func(j *abi.Submission) { j.Tasks, j.CPUsPerTask = 2, 9 }, "in partition main the job requests 18 CPUs, the limit is 16"},
		{func(j *abi.Submission) { j.Nodes, j.Tasks, j.CPUsPerTask = 2, 3, 6 }, "in partition main the job requests 18 CPUs, the limit is 16"},
		{func(j *abi.Submission) { j.MemoryMiB = 1001 }, "in partition main the job requests 1001 MiB of memory per node, the limit is 1000"},
		{
			func(j *abi.Submission) { j.MemoryMiB, j.MemPerCPU, j.CPUsPerTask = 0, 300, 4 },
			"in partition main the job requests 1200 MiB of memory per node, the limit is 1000",
		},
		{func(j *abi.Submission) { j.Partition, j.TimeSeconds = "long", 86400 }, ""},
		{func(j *abi.Submission) { j.ArrayElements = 11 }, "in partition main the job requests 11 array elements, the limit is 10"},
		{
			func(j *abi.Submission) { j.Partition, j.Nodes, j.Tasks, j.TimeSeconds = "debug", 2, 2, 901 },
			"in partition debug the job requests 2 nodes, the limit is 1; the job requests 901 seconds of run time, the limit is 900",
		},
		{
			func(j *abi.Submission) { j.MemPerCPU, j.CPUsPerTask = 1<<63, 2 },
			"in partition main the job requests 18446744073709551615 MiB of memory per node, the limit is 1000",
		},
	} {
		got := sdktest.Admit(t, rule, site, ask(test.change))
		if got.Message != test.refusal || (got.Verdict == abi.VerdictReject) != (test.refusal != "") {
			t.Errorf("got %+v, want %q", got, test.refusal)
		}
	}
}

func TestLimitsGivesWhatIsNotAskedFor(t *testing.T) {
	seconds := func(n uint64) *abi.Amendment { return &abi.Amendment{TimeSeconds: &n} }
	memory := func(n uint64) *abi.Amendment { return &abi.Amendment{MemoryMiB: &n} }
	noTime := func(j *abi.Submission) { j.TimeSeconds = 0 }
	noMemory := func(j *abi.Submission) { j.MemoryMiB = 0 }
	for _, test := range []struct {
		config string
		change func(*abi.Submission)
		set    *abi.Amendment
	}{
		{`{}`, noTime, nil},
		{site, noTime, seconds(600)},
		{site, noMemory, memory(100)},
		{`{"max":{"time_seconds":7200,"mem_mib":50}}`, noTime, seconds(7200)},
		{`{"max":{"time_seconds":7200}}`, func(j *abi.Submission) { j.TimeSeconds, j.EffectiveTimeSeconds = 0, 600 }, nil},
		{`{"max":{"time_seconds":60}}`, func(j *abi.Submission) { j.TimeSeconds, j.EffectiveTimeSeconds = 0, 600 }, seconds(60)},
		{`{"max":{"mem_mib":50}}`, noMemory, memory(50)},
		{site, func(j *abi.Submission) { j.MemoryMiB, j.MemPerCPU = 0, 5 }, nil},
		{`{"default":{"time_seconds":60},"partitions":{"main":{"default":{"time_seconds":30}}}}`, noTime, seconds(30)},
	} {
		got := sdktest.Admit(t, rule, test.config, ask(test.change))
		if !reflect.DeepEqual(test.set, got.Set) || (got.Verdict == abi.VerdictAmend) != (test.set != nil) {
			set, _ := json.Marshal(got.Set)
			t.Errorf("%s: %s, with the changes %s", test.config, got.Verdict, set)
		}
	}
}

func TestLimitsTellsWhatItGives(t *testing.T) {
	got := sdktest.Admit(t, rule, site, ask(func(j *abi.Submission) { j.TimeSeconds, j.MemoryMiB = 0, 0 }))
	const want = "in partition main the job gets the default of 600 seconds of run time and 100 MiB of memory per node"
	if got.Message != want {
		t.Errorf("got %q, want %q", got.Message, want)
	}
}

func TestLimitsRefusesADefaultAboveTheMost(t *testing.T) {
	for config, want := range map[string]string{
		`{"max":{"time_seconds":10},"default":{"time_seconds":11}}`:            "in the cluster the default time_seconds is 11, above the maximum of 10",
		`{"default":{"mem_mib":11},"partitions":{"p":{"max":{"mem_mib":10}}}}`: "in partition p the default mem_mib is 11, above the maximum of 10",
	} {
		if err := sdk.SetUp(rule, []byte(config)); err == nil || err.Error() != want {
			t.Errorf("%s: got %v, want %q", config, err, want)
		}
	}
}
