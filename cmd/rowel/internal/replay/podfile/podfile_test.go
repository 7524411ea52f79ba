package podfile

import (
	"strings"
	"testing"
)

const (
	podHeader  = "cpu_milli,memory_mib,num_gpu,gpu_milli,gpu_spec\n"
	nodeHeader = "sn,cpu_milli,memory_mib,gpu,model\n"
)

func TestReadPodsAsSpreadsheetsSaveThem(t *testing.T) {
	const plain = podHeader + "1500,64,1,250,\n"
	for _, text := range []string{
		plain, "Pods\n\n" + plain + ",,,,\n" + podHeader, strings.ToUpper(plain),
		strings.NewReplacer(",", ";", "\n", "\r\n", "250", "250.0").Replace(plain),
	} {
		trace, warnings, err := ReadPods(strings.NewReader(text), false)
		if err != nil || len(trace.Jobs) != 1 || len(warnings) != 1 {
			t.Fatalf("%q: got %+v, %q, %v", text, trace, warnings, err)
		}
		if j := trace.Jobs[0]; j.CPUsPerTask != 2 || j.MemoryMiB != 64 || j.Gres != "gpu:1" || j.MilliGPU != 250 {
			t.Errorf("%q: got %+v", text, j)
		}
	}
}

func TestErrorsNameLineAndColumn(t *testing.T) {
	for text, want := range map[string]string{
		"":                                      "no header",
		podHeader:                               "no rows",
		"cpu_milli,x\n":                         "line 1: missing column memory_mib",
		podHeader + "1,1":                       "line 2: the row has 2 columns",
		podHeader + "1.000,1,0,0,":              "line 2: invalid cpu_milli",
		podHeader + "1,1,2,500,":                "line 2: invalid gpu_milli",
		podHeader + "1,1,0,500,":                "line 2: invalid gpu_milli",
		podHeader + "1,1,1,500,a&b":             "line 2: invalid gpu_spec",
		nodeHeader + "a,1000,1,0,\na,1000,1,0,": "line 3: invalid sn",
		nodeHeader + "Total,1000,1,0,":          "row of totals",
		"qos," + podHeader + "a\tb,1,1,0,0,":    "line 2: invalid qos",
	} {
		_, _, err := ReadPods(strings.NewReader(text), false)
		if strings.HasPrefix(text, nodeHeader) {
			_, _, err = ReadNodes(strings.NewReader(text))
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func FuzzRead(f *testing.F) {
	f.Add("creation_time,scheduled_time,deletion_time,"+podHeader+"1,2,3,1500,64,1,250,T4|A10\n", true)
	f.Add(nodeHeader+"a,8000,64,2,T4\n", false)
	f.Fuzz(func(t *testing.T, text string, timed bool) {
		if trace, _, err := ReadPods(strings.NewReader(text), timed); err == nil {
			for _, j := range trace.Jobs {
				if j.CPUsPerTask == 0 || j.Run < 0 || j.Submit < 0 || j.MilliGPU > 0 && j.Gres != "gpu:1" {
					t.Errorf("invalid job %+v", j)
				}
			}
		}
		if nodes, _, err := ReadNodes(strings.NewReader(text)); err == nil {
			for _, n := range nodes {
				if c := n.Capacity; c.CPUs == 0 || c.Gres.Count("shard") != 1000*c.Gres.Count("gpu") {
					t.Errorf("invalid node %+v", n)
				}
			}
		}
	})
}
