package bind

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core/internal/environ"
	"github.com/rowelhq/rowel/core/wire"
)

// wholeNode is 2 sockets of 2 cores of 2 threads, with two GPUs on each socket. Core 0 is CPUs 0 and 4.
func wholeNode() *wire.Share {
	share := &wire.Share{
		Cpus: []uint32{0, 4, 1, 5, 2, 6, 3, 7}, Cores: []uint32{0, 0, 1, 1, 2, 2, 3, 3},
		Sockets: []uint32{0, 0, 0, 0, 1, 1, 1, 1}, NumaNodes: []uint32{0, 0, 0, 0, 1, 1, 1, 1},
		Confined: true, HidesGpus: true, GpuVendors: []string{"nvidia"},
	}
	for i := range uint32(4) {
		share.Devices = append(share.Devices, &wire.Device{Name: "gpu", Index: i, Vendor: "nvidia", NumaNodes: []uint32{i / 2}})
	}
	return share
}

func wholeHost() host { return host{cpus: []int{0, 1, 2, 3, 4, 5, 6, 7}, memoryNodes: []int{0, 1}} }

// show plans a step and prints one aspect of each task, or the error.
func show(h host, job *wire.Share, step *wire.StepShare, o *wire.TaskBinding, tasks int, aspect func(Task) any) string {
	ranks := make([]uint32, tasks)
	for i := range ranks {
		ranks[i] = uint32(i)
	}
	planned, err := plan(h, append(JobVariables(job), "SLURMD_NODENAME=n1"), step, o, ranks)
	if err != nil {
		return err.Error()
	}
	var parts []string
	for _, task := range planned {
		parts = append(parts, fmt.Sprint(aspect(task)))
	}
	return strings.Join(parts, " ")
}

func affinity(task Task) any { return task.CPUs }

func variable(name string) func(Task) any {
	return func(task Task) any { value, _ := environ.Lookup(task.Set, name); return value }
}

type binding = wire.TaskBinding

func TestCPUBinding(t *testing.T) {
	for _, test := range []struct {
		tasks   int
		options *binding
		want    string
	}{
		{1, &binding{}, "[]"},
		{3, &binding{CpuBind: "q"}, "[] [] []"},
		{2, &binding{}, "[0 1 4 5] [2 3 6 7]"},
		{4, &binding{}, "[0 4] [2 6] [1 5] [3 7]"},
		{8, &binding{}, "[0] [2] [1] [3] [4] [6] [5] [7]"},
		{2, &binding{CpusPerTask: 4}, "[0 1 4 5] [2 3 6 7]"},
		{4, &binding{CpuBind: "none"}, "[] [] [] []"},
		{2, &binding{CpuBind: "cores"}, "[0 4] [2 6]"},
		{2, &binding{CpuBind: "cores", Distribution: "block:block"}, "[0 4] [1 5]"},
		{3, &binding{CpuBind: "threads", Distribution: "block:block"}, "[0] [4] [1]"},
		{3, &binding{CpuBind: "threads", Distribution: "*:block:cyclic,Pack"}, "[0] [1] [4]"},
		{2, &binding{CpusPerTask: 2, Distribution: "block:cyclic"}, "[0 4] [2 6]"},
		{2, &binding{CpusPerTask: 2, Distribution: "block:fcyclic"}, "[0 2] [1 3]"},
		{2, &binding{CpusPerTask: 2, Distribution: "block:cyclic:fcyclic"}, "[0 1] [2 3]"},
		{3, &binding{CpuBind: "sockets"}, "[0 1 4 5] [2 3 6 7] [0 1 4 5]"},
		{1, &binding{CpuBind: "ldoms"}, "[0 1 4 5]"},
		{3, &binding{CpuBind: "rank"}, "[0] [1] [2]"},
		{2, &binding{CpuBind: "rank_ldom", ThreadsPerCore: 1}, "[0 1] [2 3]"},
		{4, &binding{CpuBind: "map_cpu:7*2,0x1"}, "[7] [7] [1] [7]"},
		{2, &binding{CpuBind: "mask_cpu:0x0f,f0,verbose"}, "[0 1 2 3] [4 5 6 7]"},
		{2, &binding{CpuBind: "map_ldom:1,0"}, "[2 3 6 7] [0 1 4 5]"},
		{1, &binding{CpuBind: "mask_ldom:0x2"}, "[2 3 6 7]"},
		{1, &binding{ThreadsPerCore: 1}, "[0 1 2 3]"},
		{2, &binding{ThreadsPerCore: 1, CpusPerTask: 2}, "[0 1] [2 3]"},
		{2, &binding{ThreadsPerCore: 1, CpuBind: "cores"}, "[0] [2]"},
		{2, &binding{ThreadsPerCore: 1, Hint: "compute_bound"}, "[0] [1]"},
		{2, &binding{ThreadsPerCore: 1, Hint: "memory_bound"}, "[0] [2]"},
		{5, &binding{ThreadsPerCore: 1}, "[0] [2] [1] [3] [4]"},
		{2, &binding{Hint: "multithread"}, "[0] [2]"},
		{3, &binding{TasksPerCore: 2, Distribution: "block:block"}, "[0 4] [0 4] [1 5]"},
		{3, &binding{TasksPerSocket: 2, CpuBind: "threads", Distribution: "block:block"}, "[0] [4] [2]"},
		{3, &binding{CpuBind: "threads", CpusPerTask: 3}, "[0 1 4] [2 3 6] [0 1 4]"},
		{1, &binding{CpuBind: "map_cpu:9"}, "--cpu-bind: CPU binding outside of job step allocation: task 0 asks for CPUs 0x200, " +
			"the step has 0xFF on n1; allocate the whole node, or use --cpu-bind=cores"},
	} {
		if got := show(wholeHost(), wholeNode(), nil, test.options, test.tasks, affinity); got != test.want {
			t.Errorf("%d tasks, %v: got %s, want %s", test.tasks, test.options, got, test.want)
		}
	}
}

func TestCPUBindingFollowsWhatTheJobHas(t *testing.T) {
	unconfined, simulated := wholeNode(), wholeNode()
	unconfined.Confined, simulated.Simulated = false, true
	two := &wire.Share{Cpus: []uint32{0, 1}, Confined: true}
	for name, test := range map[string]struct {
		host    host
		job     *wire.Share
		step    *wire.StepShare
		cpuBind string
		want    string
	}{
		"part of the job":     {wholeHost(), wholeNode(), &wire.StepShare{Cpus: []uint32{2, 3, 4}}, "", "[1 5] [2]"},
		"no cpuset":           {wholeHost(), unconfined, nil, "", "[] []"},
		"no cpuset, explicit": {wholeHost(), unconfined, nil, "threads", "[0] [2]"},
		"simulated":           {wholeHost(), simulated, nil, "threads", "[] []"},
		"overcommitted":       {wholeHost(), &wire.Share{}, &wire.StepShare{Cpus: []uint32{9, 10}}, "cores", "[] []"},
		"overcommitted, map":  {wholeHost(), &wire.Share{}, nil, "map_cpu:1,12", "[1] []"},
		"moved by the agent":  {host{cpus: []int{0, 5}}, two, nil, "", "[0] [5]"},
	} {
		if got := show(test.host, test.job, test.step, &binding{CpuBind: test.cpuBind}, 2, affinity); got != test.want {
			t.Errorf("%s: got %s, want %s", name, got, test.want)
		}
	}
}

func TestJobsCPUsPerTaskApplyWhereTheyFit(t *testing.T) {
	environment := append(JobVariables(wholeNode()), "ROWEL_CPUS_PER_TASK=2")
	for tasks, want := range map[int][]int{2: {0, 1}, 3: {0}} {
		planned, err := plan(wholeHost(), environment, nil, &binding{ThreadsPerCore: 1}, make([]uint32, tasks))
		if err != nil || !slices.Equal(planned[0].CPUs, want) {
			t.Errorf("%d tasks: got %v, %v; want CPUs %v first", tasks, planned, err, want)
		}
	}
}

func TestCPUBindingIsReported(t *testing.T) {
	tasks, err := plan(wholeHost(), append(JobVariables(wholeNode()), "SLURMD_NODENAME=n1"), nil, &binding{CpuBind: "v,cores"}, []uint32{4, 5})
	if err != nil {
		t.Fatal(err)
	}
	if want := "cpu-bind=MASK - n1, task  5  1: mask 0x44 set\n"; tasks[1].Notice != want {
		t.Errorf("got %q, want %q", tasks[1].Notice, want)
	}
	const want = "verbose,mask_cpu:0x11,0x44"
	if set := tasks[1].Set; !slices.Contains(set, "SLURM_CPU_BIND="+want) || InheritedCPUBinding(set) != want || ValidateCPU(want) != nil {
		t.Errorf("variables %q lack %s", set, want)
	}
}

func TestMemoryBinding(t *testing.T) {
	policy := func(task Task) any { return fmt.Sprint(task.MemoryMode, task.MemoryNodes) }
	for memBind, want := range map[string]string{
		"":                  "0 [] 0 []",
		"v,none":            "0 [] 0 []",
		"local":             "2 [0] 2 [1]",
		"rank":              "2 [0] 2 [1]",
		"map_mem:1":         "2 [1] 2 [1]",
		"mask_mem:3,0x1":    "2 [0 1] 2 [0]",
		"prefer,mask_mem:3": "1 [0] 1 [0]",
		"map_mem:2":         "--mem-bind: NUMA nodes 0x4 of task 0 are not available on n1, which has 0x3: use --mem-bind=local",
	} {
		if got := show(wholeHost(), wholeNode(), nil, &binding{MemBind: memBind}, 2, policy); got != want {
			t.Errorf("%q: got %s, want %s", memBind, got, want)
		}
	}
	if got := show(host{}, wholeNode(), nil, &binding{MemBind: "map_mem:1"}, 1, policy); got != "0 []" {
		t.Errorf("without NUMA support: %s", got)
	}
}

func TestGPUBinding(t *testing.T) {
	for _, test := range []struct {
		gpus    []uint32
		options *binding
		want    string
	}{
		{[]uint32{1, 3}, &binding{}, "1,3 1,3 1,3 1,3"},
		{[]uint32{0, 1, 2, 3}, &binding{GpusPerTask: 1}, "0 1 2 3"},
		{[]uint32{0, 1}, &binding{GpusPerTask: 1, GpuBind: "none"}, "0,1 0,1 0,1 0,1"},
		{[]uint32{0, 1, 2, 3}, &binding{GpuBind: "per_task:2"}, "0,1 2,3 0,1 2,3"},
		{[]uint32{0, 1, 2, 3}, &binding{GpuBind: "closest"}, "0,1 2,3 0,1 2,3"},
		{[]uint32{0, 1, 2, 3}, &binding{GpuBind: "single:1"}, "0 2 1 3"},
		{[]uint32{0, 1}, &binding{TasksPerGpu: 2}, "0 0 1 1"},
		{[]uint32{2, 3}, &binding{GpuBind: "map_gpu:1*2,0,7"}, "3 3 2 2"},
		{[]uint32{0, 1, 2, 3}, &binding{GpuBind: "mask_gpu:0x3,c"}, "0,1 2,3 0,1 2,3"},
	} {
		got := show(wholeHost(), wholeNode(), &wire.StepShare{Gpus: test.gpus}, test.options, 4, variable("CUDA_VISIBLE_DEVICES"))
		if got != test.want {
			t.Errorf("GPUs %v, %v: got %s, want %s", test.gpus, test.options, got, test.want)
		}
	}
	if got := show(wholeHost(), wholeNode(), &wire.StepShare{}, &binding{}, 1, variable("CUDA_VISIBLE_DEVICES")); got != noGPUs {
		t.Errorf("a step without GPUs sees %q", got)
	}
}

func TestOnlyTheVendorsVariablesAreSet(t *testing.T) {
	job := func(vendor, id string, isolated bool) *wire.Share {
		share := &wire.Share{HidesGpus: true, Isolated: isolated, GpuVendors: strings.Fields(vendor)}
		share.Devices = []*wire.Device{{Name: "nic"}, {Name: "gpu", Index: 3, Vendor: vendor, VisibleId: id}}
		return share
	}
	for _, test := range []struct {
		variables []string
		want      string
	}{
		{JobVariables(nil), ""},
		{JobVariables(&wire.Share{HidesGpus: true, GpuVendors: []string{"nvidia"}}), "CUDA_VISIBLE_DEVICES=NoDevFiles"},
		{HookVariables(&wire.Share{HidesGpus: true}), ""},
		{JobVariables(job("amd", "", false)), "SLURM_JOB_GPUS=3 ROCR_VISIBLE_DEVICES=3"},
		{JobVariables(job("intel", "", false)), "SLURM_JOB_GPUS=3 ZE_AFFINITY_MASK=3 ZE_FLAT_DEVICE_HIERARCHY=COMPOSITE ZE_ENABLE_PCI_ID_DEVICE_ORDER=1"},
		{JobVariables(job("nvidia", "3", true)), "SLURM_JOB_GPUS=3 CUDA_VISIBLE_DEVICES=0"},
		{HookVariables(job("nvidia", "3", true)), "SLURM_JOB_GPUS=3 CUDA_VISIBLE_DEVICES=3"},
		{JobVariables(job("nvidia", "MIG-aa", true)), "SLURM_JOB_GPUS=3 CUDA_VISIBLE_DEVICES=MIG-aa"},
		{JobVariables(job("", "", false)), "SLURM_JOB_GPUS=3 CUDA_VISIBLE_DEVICES=3 ZE_AFFINITY_MASK=3 GPU_DEVICE_ORDINAL=3"},
	} {
		got := slices.DeleteFunc(test.variables, func(v string) bool {
			return strings.HasPrefix(v, "ROWEL_") || v == "SLURM_GPUS_ON_NODE=1" || v == "CUDA_DEVICE_ORDER=PCI_BUS_ID"
		})
		if strings.Join(got, " ") != test.want {
			t.Errorf("got %s, want %s", got, test.want)
		}
	}
}

func TestVendorIDsCountEachVendorFromZero(t *testing.T) {
	encoded, _ := environ.Lookup(JobVariables(&wire.Share{Isolated: true, Devices: []*wire.Device{
		{Name: "gpu", Index: 0, Vendor: "amd", VisibleId: "0"}, {Name: "gpu", Index: 2, Vendor: "nvidia", VisibleId: "1"},
	}}), shareVariable)
	got := VendorIDs(map[string]string{shareVariable: encoded}, "CUDA_VISIBLE_DEVICES", []string{"0", "2"})
	if !slices.Equal(got, []string{"1"}) {
		t.Errorf("got %v, want 1", got)
	}
}

func FuzzPlan(f *testing.F) {
	f.Add("v,map_cpu:0*2,1", "p,mask_mem:0x1", "single:2", "block:fcyclic:cyclic", uint8(5), uint8(2), uint8(1), uint8(0xf0))
	f.Add("cores", "local", "mask_gpu:3*2", "*:block", uint8(9), uint8(3), uint8(0), uint8(7))
	f.Fuzz(func(t *testing.T, cpu, memory, gpu, distribution string, tasks, perTask, limit, positions uint8) {
		step := &wire.StepShare{Gpus: []uint32{1, 2}}
		for i := range uint32(8) {
			if positions&(1<<i) != 0 {
				step.Cpus = append(step.Cpus, i)
			}
		}
		planned, err := plan(wholeHost(), JobVariables(wholeNode()), step, &binding{
			CpuBind: cpu, MemBind: memory, GpuBind: gpu, Distribution: distribution, CpusPerTask: uint32(perTask),
			ThreadsPerCore: uint32(limit & 3), TasksPerCore: uint32(limit >> 2 & 3), TasksPerSocket: uint32(limit >> 4),
		}, make([]uint32, tasks))
		if err == nil && len(planned) != int(tasks) {
			t.Fatalf("%d plans for %d tasks", len(planned), tasks)
		}
		for _, task := range planned {
			for _, id := range task.CPUs {
				if positions != 0 && !slices.Contains(at(wholeNode().Cpus, step.Cpus), uint32(id)) {
					t.Fatalf("CPU %d is not the step's", id)
				}
			}
		}
	})
}

func BenchmarkPlan(b *testing.B) {
	job, h := &wire.Share{Confined: true}, host{}
	for id := range uint32(256) {
		job.Cpus, job.Cores, job.Sockets = append(job.Cpus, id), append(job.Cores, id/2), append(job.Sockets, id/128)
		h.cpus = append(h.cpus, int(id))
	}
	for b.Loop() {
		if _, err := plan(h, JobVariables(job), nil, nil, make([]uint32, 256)); err != nil {
			b.Fatal(err)
		}
	}
}
