package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/test/testenv"
)

// hardwareCase is a batch job, and the sorted lines of its output, joined by "|".
type hardwareCase struct{ options, script, want string }

// hardwareCluster starts one agent on a synthetic tree.
func hardwareCluster(t *testing.T, tree *testenv.Tree, settings ...string) *cluster {
	t.Helper()
	c := newCluster(t, 1, "")
	c.addAgent("n1", 0, append(settings, fmt.Sprintf("hardware_root = %q", tree.Root))...)
	return c
}

// runHardwareCases runs jobs whose scripts can use srun and the commands in $cpus, $gpus and $policy.
func (c *cluster) runHardwareCases(cases []hardwareCase) {
	c.t.Helper()
	tools := map[string]string{
		"cpus":   `awk '/^Cpus_allowed_list/ {print $2}' /proc/self/status`,
		"gpus":   `echo $CUDA_VISIBLE_DEVICES`,
		"masks":  `echo ${SLURM_CPU_BIND_LIST:-none} | cut -d, -f$((SLURM_LOCALID+1))`,
		"policy": `awk 'NR == 1 {print $2}' /proc/self/numa_maps`,
	}
	prelude := fmt.Sprintf("#!/bin/sh\nrowel=%s\nsrun() { $rowel run -l \"$@\"; }\n", rowel)
	for name, line := range tools {
		prelude += name + "=" + writeFile(c.t, c.dir, name, "#!/bin/sh\n"+line+"\n", 0o755) + "\n"
	}
	for _, test := range cases {
		_ = os.Remove(filepath.Join(c.dir, "out"))
		args := append([]string{"submit", "--wait", "--output=out"}, strings.Fields(test.options)...)
		_, stderr, _ := cli(c.t, c, prelude+test.script+"\n", args...)
		output, _ := os.ReadFile(filepath.Join(c.dir, "out"))
		if got := strings.Join(sortedLines(string(output)), "|"); got != test.want {
			c.t.Errorf("submit %s: %s\n got %s\nwant %s\n%s", test.options, test.script, got, test.want, stderr)
		}
	}
}

// requireCPUs makes sure that the agent can bind to CPUs 0 and 1.
func requireCPUs(t *testing.T) {
	t.Helper()
	testenv.Root(t, "create cpusets")
	var allowed unix.CPUSet
	if err := unix.SchedGetaffinity(0, &allowed); err != nil || !allowed.IsSet(0) || !allowed.IsSet(1) {
		testenv.Missing(t, "CPUs 0 and 1")
	}
}

func TestTasksRunOnTheCPUsTheyAreBoundTo(t *testing.T) {
	t.Parallel()
	requireCPUs(t)
	hardwareCluster(t, testenv.NewTree(t, 1, 2, 1)).runHardwareCases([]hardwareCase{
		{"-n2", "srun $cpus", "0: 0|1: 1"},
		{"-n2", "srun -n1 $cpus", "0: 0-1"},
		{"-n2", "srun --cpu-bind=none $cpus", "0: 0-1|1: 0-1"},
		{"-n2", "SLURM_CPU_BIND=sockets srun $cpus", "0: 0-1|1: 0-1"},
		{"-n2 --cpu-bind=map_cpu:1,0", "srun $cpus", "0: 1|1: 0"},
		{"-n2", "srun -n1 --cpu_bind=v,mask_cpu:0x2 $cpus", "0: 1|0: cpu-bind=MASK - n1, task  0  0: mask 0x2 set"},
		{"-n2", "srun -n1 --cpu-bind=map_cpu:1 $rowel run --overlap -n2 $cpus", "0: 0|0: 1"},
		{"-n2", "srun -n1 --cpu-bind=map_cpu:5 true 2>&1 | grep -c 'outside of job step allocation'", "1"},
	})
}

func TestNoMultithreadGivesWholeCores(t *testing.T) {
	t.Parallel()
	requireCPUs(t)
	const script = "echo $SLURM_CPUS_ON_NODE $($rowel squeue -h -j $SLURM_JOB_ID -o %C) $($cpus); srun $cpus"
	hardwareCluster(t, testenv.NewTree(t, 1, 1, 2)).runHardwareCases([]hardwareCase{
		{"", script, "0: 0|1 1 0"},
		{"--hint=nomultithread", script, "0: 0|1 2 0-1"},
		{"--threads-per-core=1", script, "0: 0|1 2 0-1"},
		{"--ntasks-per-core=1", script, "0: 0|1 2 0-1"},
		{"--ntasks-per-core=1 -c2", script, "0: 0-1|2 2 0-1"},
		{"--threads-per-core=2", script, "0: 0|1: 1|2 2 0-1"},
		{"-n2 --hint=multithread", script, "0: 0|1: 1|2 2 0-1"},
	})
}

func TestMemoryPolicyOfTasks(t *testing.T) {
	t.Parallel()
	if _, err := os.Stat("/proc/self/numa_maps"); err != nil {
		testenv.Missing(t, "a kernel with NUMA support")
	}
	requireCPUs(t)
	hardwareCluster(t, testenv.NewTree(t, 1, 2, 1)).runHardwareCases([]hardwareCase{
		{"", "srun $policy", "0: default"},
		{"--mem-bind=local", "srun $policy", "0: bind:0"},
		{"", "srun --mem-bind=prefer,map_mem:0 $policy; $policy", "0: prefer:0|default"},
	})
}

func TestPlacementOnTwoSockets(t *testing.T) {
	t.Parallel()
	tree := testenv.NewTree(t, 2, 4, 2)
	tree.Write("sys/devices/system/cpu/online", "0-15,4000") // no machine has all of these, so nothing is bound
	for minor, numa := range []int{0, 0, 1, 1} {
		tree.NVIDIA(minor, numa)
	}
	c := hardwareCluster(t, tree, `reserved_cpus = "4000"`, `reserved_memory = "1GiB"`, "isolate_gpus = false")
	c.runHardwareCases([]hardwareCase{
		{"", "$rowel sinfo -h -o '%z %c %m'", "2:4:2 16 7168"},
		{"-n2 -c2 --hint=nomultithread", "srun $masks", "0: 0x3|1: 0xC"},
		{"-n2 --ntasks-per-socket=1", "srun $masks", "0: 0x1|1: 0x10"},
		{"--sockets-per-node=2 --cores-per-socket=2", "srun $masks", "0: 0x1|1: 0x10|2: 0x100|3: 0x1000"},
		{"-B 2:1:1", "srun $masks", "0: 0x1|1: 0x10"},
		{"--exclusive", "srun -n2 --hint=compute_bound $masks", "0: 0x1|1: 0x2"},
		{"--exclusive", "srun -n2 --hint=memory_bound $masks", "0: 0x1|1: 0x10"},
		{"--exclusive", "srun -n2 --cpu-bind=threads -m block:block $masks", "0: 0x1|1: 0x100"},
		{"--exclusive", "srun -n2 -c2 $masks", "0: 0x101|1: 0x1010"},
		{"--exclusive", "srun -n2 -c2 -m '*:block' $masks", "0: 0x101|1: 0x202"},
		{"--exclusive", "srun -n2 -c4 $masks", "0: 0x303|1: 0x3030"},
		{"-n4 -c2 --ntasks-per-socket=2", "srun -n2 -c2 $masks", "0: 0x101|1: 0x1010"},
		{"--exclusive", "srun -n2 --cpu-bind=ldoms $masks", "0: 0xF0F|1: 0xF0F0"},
		{"--sockets-per-node=2 --gpus-per-socket=1", "$gpus; srun --gpu-bind=closest $gpus", "0,2|0: 0|1: 2"},
		{"-n4 --gpus-per-task=1", "srun $gpus", "0: 0|1: 1|2: 2|3: 3"},
		{"--gpus=2 --ntasks-per-gpu=2", "srun $gpus", "0: 0|1: 0|2: 1|3: 1"},
		{"-n2 --gres=gpu:2 --gpus-per-node=2 --gpu-bind=map_gpu:1,0", "srun $gpus", "0: 1|1: 0"},
		{"-n2 --gres=gpu:2", "srun --tres-bind=gres/gpu:per_task:1 $gpus", "0: 0|1: 1"},
		{"--gres=gpu:2", "srun --gres=none $gpus; env | grep -c ROCR", "0|0: NoDevFiles"},
		{"--gres=gpu:2", "CUDA_VISIBLE_DEVICES=1 srun $gpus; CUDA_VISIBLE_DEVICES=3 srun $gpus", "0: 0,1|0: 0,1"},
	})
}

func TestBindingDegradesOnAnOvercommittedNode(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	c.addAgent("n1", 4096, `labels = { threads_per_core = "2" }`)
	c.runHardwareCases([]hardwareCase{
		{"-n2 --hint=nomultithread", "srun --cpu-bind=cores --mem-bind=local echo ran", "0: ran|1: ran"},
		{"", "srun -n1 --cpu-bind=q echo ran", "0: ran"},
	})
}

// /dev/zero and /dev/full stand in for the render nodes of two AMD GPUs.
func TestIsolatedJobOpensOnlyItsOwnGPU(t *testing.T) {
	t.Parallel()
	testenv.Root(t, "use the devices cgroup")
	tree := testenv.NewTree(t, 1, 1, 1)
	for i, device := range []string{"1:5", "1:7"} {
		dir := tree.PCI(fmt.Sprintf("0000:0%d:00.0", i), "amdgpu", -1)
		tree.Write(dir+"/drm/renderD128/dev", device)
		tree.Write(dir+"/product_name", []string{"zero", "full"}[i])
	}
	const script = `srun sh -c 'echo $SLURM_STEP_GPUS $ROCR_VISIBLE_DEVICES $CUDA_VISIBLE_DEVICES ` +
		`$(for d in zero full; do head -c1 /dev/$d >/dev/null 2>&1 && echo $d; done)'`
	hardwareCluster(t, tree).runHardwareCases([]hardwareCase{
		{"--gres=gpu:full:1", script, "0: 1 0 full"},
		{"--gres=gpu:zero:1", script, "0: 0 0 zero"},
		{"", script, "0: NoDevFiles"},
		{"--gres=gpu:2", script, "0: 0,1 0,1 zero full"},
	})
}

func TestHybridCPUOffersAllItsCores(t *testing.T) {
	t.Parallel()
	tree := testenv.NewTree(t, 1, 4, 2)
	tree.Write("sys/devices/system/cpu/online", "0-5,4000") // two cores with two threads, and two with one
	hardwareCluster(t, tree, `reserved_cpus = "4000"`).runHardwareCases([]hardwareCase{
		{"-c4 --hint=nomultithread", "srun -c4 --cpu-bind=threads $masks", "0: 0xF"},
	})
}

func TestJobsGetLinkedGPUs(t *testing.T) {
	t.Parallel()
	tree := testenv.NewTree(t, 1, 4, 1)
	var list string
	for minor := range 4 {
		tree.NVIDIA(minor, 0)
		list += fmt.Sprintf("GPU %d: NVIDIA A100 (UUID: GPU-%[1]d)\n", minor)
	}
	tree.Write("rowel-commands/nvidia-smi-L", list)
	tree.Write("rowel-commands/nvidia-smitopo-m", "\t\x1b[4mGPU0\tGPU1\tGPU2\tGPU3\tCPU Affinity\x1b[0m\n"+
		"GPU0\t X \tNV12\tSYS\tSYS\t0\nGPU1\tNV12\t X \tSYS\tSYS\t0\nGPU2\tSYS\tSYS\t X \tNV12\t0\nGPU3\tSYS\tSYS\tNV12\t X \t0\n")
	// The outer job keeps a GPU while its script submits others.
	const script = `$gpus; for n in 2 1; do $rowel submit --wait --gpus=$n --output=inner --wrap "echo $n: \$SLURM_JOB_GPUS" >/dev/null 2>&1; cat inner; done`
	for setting, want := range map[string]string{
		"": "0|1: 1|2: 2,3",
		`gpu_links = ["-1,0,2,0", "0,-1,0,2", "2,0,-1,0", "0,2,0,-1"]`: "0|1: 2|2: 1,3",
	} {
		hardwareCluster(t, tree, setting).runHardwareCases([]hardwareCase{{"--gpus=1", script, want}})
	}
}
