package acctfields

import (
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/columns"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/core"
)

// measuredStep has another value, task and node in each measure.
var measuredStep = core.StepUsage{
	Tasks: 2, UserTime: 5 * time.Second, SystemTime: time.Second,
	MaxRSS: 3 << 10, MaxRSSTask: 1, MaxRSSNode: "mem", TotalRSS: 4 << 10,
	Energy:         core.TaskCount{Max: 1500, MaxTask: 2, MaxNode: "power", Total: 2000},
	DiskRead:       core.TaskCount{Max: 5 << 20, MaxTask: 3, MaxNode: "read", Total: 8 << 20},
	DiskWritten:    core.TaskCount{Max: 7 << 20, MaxTask: 4, MaxNode: "write", Total: 12 << 20},
	GPUMemory:      core.TaskUsage{Max: 9, MaxTask: 5, MaxNode: "gpumem", Total: 10},
	GPUUtilization: core.TaskUsage{Max: 90, MaxTask: 6, MaxNode: "gpuutil", Total: 100},
}

func wantFields(t *testing.T, o *Options, usage core.StepUsage, fields map[string]string) {
	t.Helper()
	record := view.Record{Job: &core.Job{Spec: &core.JobSpec{}}, Step: &core.Step{Usage: usage}}
	for field, want := range fields {
		layout, err := columns.ParseNames(o.Fields(), field, "%")
		if err != nil {
			t.Fatal(err)
		}
		var line strings.Builder
		_ = layout.WriteSeparated(&line, []view.Record{record}, false, "|", false)
		if got := strings.TrimSuffix(line.String(), "\n"); got != want {
			t.Errorf("%s is %q, want %q", field, got, want)
		}
	}
}

func TestEachMeasureHasItsFields(t *testing.T) {
	wantFields(t, &Options{}, measuredStep, map[string]string{
		"MaxRSS,MaxRSSTask,MaxRSSNode,AveRSS,AveCPU":                  "3K|1|mem|2K|00:00:03",
		"MaxDiskRead,MaxDiskReadTask,MaxDiskReadNode,AveDiskRead":     "5M|3|read|4M",
		"MaxDiskWrite,MaxDiskWriteTask,MaxDiskWriteNode,AveDiskWrite": "7M|4|write|6M",
		"ConsumedEnergy,ConsumedEnergyRaw":                            "2K|2000",

		"TRESUsageInTot":     "cpu=00:00:06,energy=2000,fs/disk=8M,gres/gpumem=10M,gres/gpuutil=100,mem=4K",
		"TRESUsageInAve":     "cpu=00:00:03,energy=1000,fs/disk=4M,gres/gpumem=5M,gres/gpuutil=50,mem=2K",
		"TRESUsageInMax":     "energy=1500,fs/disk=5M,gres/gpumem=9M,gres/gpuutil=90,mem=3K",
		"TRESUsageInMaxNode": "energy=power,fs/disk=read,gres/gpumem=gpumem,gres/gpuutil=gpuutil,mem=mem",
		"TRESUsageInMaxTask": "energy=2,fs/disk=3,gres/gpumem=5,gres/gpuutil=6,mem=1",

		"TRESUsageOutTot,TRESUsageOutAve,TRESUsageOutMax": "fs/disk=12M|fs/disk=6M|fs/disk=7M",
		"TRESUsageOutMaxNode,TRESUsageOutMaxTask":         "fs/disk=write|fs/disk=4",
	})
}

func TestUnmeasuredValuesAreEmpty(t *testing.T) {
	wantFields(t, &Options{}, core.StepUsage{}, map[string]string{"MaxRSS,AveCPU,TRESUsageInTot,TRESUsageInAve": "|||"})
	wantFields(t, &Options{}, core.StepUsage{Tasks: 1}, map[string]string{
		"MaxDiskRead,AveDiskWrite,TRESUsageOutTot": "||",
		"TRESUsageInTot": "cpu=00:00:00,mem=0",
	})
}

func TestOnlySacctPrintsDiskIOInMebibytes(t *testing.T) {
	usage := core.StepUsage{Tasks: 1, MaxRSS: 1 << 10, DiskRead: core.TaskCount{Max: 100_001, MaxNode: "n"}}
	const fields = "MaxDiskRead,MaxRSS,TRESUsageInMax"
	wantFields(t, &Options{}, usage, map[string]string{fields: "0.10M|1K|fs/disk=100001,mem=1K"})
	wantFields(t, &Options{Running: true}, usage, map[string]string{fields: "100001|1K|fs/disk=100001,mem=1K"})
}

func TestMeasuresHaveSlurmsTRESIDs(t *testing.T) {
	want := map[string]int{"cpu": 1, "mem": 2, "energy": 3, "fs/disk": 6, "gres/gpumem": 1002, "gres/gpuutil": 1003}
	for _, m := range append(Measures(measuredStep, "In"), Measures(measuredStep, "Out")...) {
		if m.ID != want[m.Name] {
			t.Errorf("%s has the ID %d", m.Name, m.ID)
		}
	}
}

func TestMinCPUIsThatOfTheLeastBusyTask(t *testing.T) {
	const fields = "MinCPU,MinCPUTask,MinCPUNode"
	var sum core.StepUsage
	wantFields(t, &Options{}, sum, map[string]string{fields: "||"})
	for task, used := range []time.Duration{5 * time.Second, 2 * time.Second, 9 * time.Second} {
		sum = sum.Plus(core.StepUsage{Tasks: 1, MinCPU: used, MinCPUTask: uint32(task), MinCPUNode: "n"})
	}
	wantFields(t, &Options{}, sum.Plus(core.StepUsage{}), map[string]string{fields: "00:00:02|1|n"})
	wantFields(t, &Options{}, core.StepUsage{Tasks: 1, UserTime: time.Second, MaxRSSNode: "b"}, map[string]string{fields: "00:00:01|0|b"})
}
