package shim

import (
	"cmp"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/environ"
	"github.com/rowelhq/rowel/core/wire"
)

func TestJobEnvironmentDescribesTheJob(t *testing.T) {
	indices, err := core.NewIndexSet([]core.IndexRange{{First: 1, Last: 9, Step: 2}})
	if err != nil {
		t.Fatal(err)
	}
	job := &core.Job{
		ID: 45, ArrayID: 42, ArrayIndex: 3,
		Spec: &core.JobSpec{
			Name: "hello", User: "alice", UID: 1000, Partition: "main", Nodes: 2, Tasks: 4, CPUsPerTask: 3,
			Account: "physics", Terms: &core.Terms{TasksPerNode: 2}, MemoryMiB: 100, WorkDir: "/home/alice", Array: &core.ArraySpec{Indices: indices},
		},
		Placements: []core.Placement{{Node: "n1", Resources: core.Resources{CPUs: 6}}, {Node: "n2"}},
	}
	got := jobEnvironment(job, []string{"A=1", "PATH=/opt/bin", "SLURM_JOB_ID=7", "TMPDIR=/scratch", "SLURM_SUBMIT_DIR=/home/alice/runs"}, place{
		node: "n1", record: "/spool/jobs/45.1", tmp: "/spool/tmp/x", account: account{name: "alice", home: "/home/alice"},
	})
	want := []string{
		"A=1", "PATH=/opt/bin", "TMPDIR=/scratch", "HOME=/home/alice", "USER=alice", "LOGNAME=alice", "SHELL=/bin/sh",
		"ROWEL_IMPLIED=", "ROWEL_NODE_SHARE=", "ROWEL_ATTEMPT=0", "ROWEL_RESTART_COUNT=0",
		"SLURM_JOB_NODELIST=n[1-2]", "SLURM_NODELIST=n[1-2]", "ROWEL_JOB_NODELIST=n1,n2", "ROWEL_NODELIST=n1,n2",
		"ROWEL_JOB_RECORD=/spool/jobs/45.1", "SLURM_TMPDIR=/spool/tmp/x", "ROWEL_TMPDIR=/spool/tmp/x", "SLURMD_NODENAME=n1", "ROWEL_NODENAME=n1",
	}
	for name, value := range map[string]string{
		"JOB_ID": "45", "JOBID": "45", "JOB_NAME": "hello", "JOB_USER": "alice", "JOB_UID": "1000",
		"JOB_PARTITION": "main", "JOB_NUM_NODES": "2", "NNODES": "2",
		"NTASKS": "4", "NPROCS": "4", "CPUS_PER_TASK": "3", "CPUS_ON_NODE": "6", "MEM_PER_NODE": "100",
		"SUBMIT_DIR": "/home/alice/runs", "JOB_CPUS_PER_NODE": "6,0", "TASKS_PER_NODE": "2(x2)", "JOB_GID": "0",
		"JOB_ACCOUNT": "physics", "NTASKS_PER_NODE": "2", "NODEID": "0", "PROCID": "0", "LOCALID": "0", "ARRAY_JOB_ID": "42",
		"ARRAY_TASK_ID": "3", "ARRAY_TASK_COUNT": "5", "ARRAY_TASK_MIN": "1", "ARRAY_TASK_MAX": "9",
		"ARRAY_TASK_STEP": "2", "GTIDS": "0", "TOPOLOGY_ADDR": "n1", "TOPOLOGY_ADDR_PATTERN": "node",
	} {
		want = append(want, "SLURM_"+name+"="+value, "ROWEL_"+name+"="+value)
	}
	want = append(want, "SLURM_PRIO_PROCESS=0")
	for _, variable := range want {
		if !slices.Contains(got, variable) {
			t.Errorf("%s is missing", variable)
		}
	}
	if len(got) != len(want) {
		t.Errorf("%d variables, want %d: %v", len(got), len(want), got)
	}
}

func TestJobEnvironmentFollowsTheRequest(t *testing.T) {
	alps := &wire.SlurmSettings{ClusterName: "alps"}
	tests := map[string]struct {
		spec      core.JobSpec // on two nodes with 8 CPUs each
		submitted string
		at        place
		want      string // NAME=value, or NAME for one that is unset
	}{
		"only nodes": {
			submitted: "SLURM_NTASKS=7 ROWEL_EXPORT_ENV=NONE", at: place{slurm: alps, script: true},
			want: "SLURM_NTASKS SLURM_NPROCS SLURM_CPUS_PER_TASK SLURM_RESTART_COUNT ROWEL_NTASKS=2 " +
				"ROWEL_RESTART_COUNT=0 SLURM_CLUSTER_NAME=alps SLURM_JOB_NODELIST=n[1-2] ROWEL_JOB_NODELIST=n1,n2 " +
				"SLURM_EXPORT_ENV=NONE ENVIRONMENT=BATCH SLURM_TASKS_PER_NODE=8(x2) " +
				"ROWEL_IMPLIED=NTASKS,CPUS_PER_TASK SLURM_JOB_START_TIME=1000",
		},
		"default values asked for": {
			submitted: "SLURM_NTASKS=2 ROWEL_NTASKS=2 SLURM_CPUS_PER_TASK=1 ROWEL_CPUS_PER_TASK=1",
			at:        place{slurm: alps},
			want:      "SLURM_NTASKS=2 SLURM_CPUS_PER_TASK=1 SLURM_TASKS_PER_NODE=1(x2) ROWEL_IMPLIED=",
		},
		"through the API": {
			spec: core.JobSpec{Tasks: 3, CPUsPerTask: 2, TimeLimit: time.Minute, Terms: &core.Terms{
				GresPerJob: "gpu:a100:4", CPUsPerGPU: 2, MemPerGPU: 1024, Overcommit: true,
			}},
			submitted: "ROWEL_IMPLIED=NTASKS", at: place{slurm: alps},
			want: "SLURM_NTASKS=3 SLURM_CPUS_PER_TASK=2 SLURM_TASKS_PER_NODE=2,1 ROWEL_IMPLIED= SLURM_GPUS=a100:4 " +
				"SLURM_CPUS_PER_GPU=2 SLURM_MEM_PER_GPU=1024 SLURM_OVERCOMMIT=1 SLURM_JOB_END_TIME=1060",
		},
		"one thread of each core": {
			spec: core.JobSpec{CPUsPerTask: 2, Terms: &core.Terms{Layout: core.CPULayout{ThreadsPerCore: 1}}},
			at:   place{threads: []uint32{2, 1}}, want: "SLURM_TASKS_PER_NODE=2,4 ROWEL_IMPLIED=NTASKS",
		},
		"more nodes than the least": {spec: core.JobSpec{Nodes: 1, Tasks: 1}, want: "ROWEL_NTASKS=2"},
		"more nodes, with tasks per node": {
			spec: core.JobSpec{Nodes: 1, Tasks: 3, Terms: &core.Terms{Spread: true, TasksPerNode: 3}},
			want: "SLURM_NTASKS=6 SLURM_TASKS_PER_NODE=3(x2)",
		},
		"host": {at: place{host: true}, want: "SLURM_JOB_ID=7 SLURM_NTASKS ROWEL_IMPLIED SLURM_JOB_END_TIME"},
	}
	for name, test := range tests {
		spec := &test.spec
		spec.Nodes, spec.Tasks = cmp.Or(spec.Nodes, 2), cmp.Or(spec.Tasks, 2)
		spec.CPUsPerTask = cmp.Or(spec.CPUsPerTask, 1)
		eight := core.Resources{CPUs: 8}
		job := &core.Job{
			ID: 7, Attempt: 1, Spec: spec, StartedAt: time.Unix(1000, 0),
			Placements: []core.Placement{{Node: "n1", Resources: eight}, {Node: "n2", Resources: eight}},
		}
		test.at.node = "n1"
		got := jobEnvironment(job, strings.Fields(test.submitted), test.at)
		for want := range strings.FieldsSeq(test.want) {
			variable, wantValue, wantSet := strings.Cut(want, "=")
			if value, set := environ.Lookup(got, variable); set != wantSet || value != wantValue {
				t.Errorf("%s: %s is %q (set: %v), want %s", name, variable, value, set, want)
			}
		}
	}
}

func TestJobDoesNotInheritGPUs(t *testing.T) {
	job := &core.Job{ID: 1, Spec: &core.JobSpec{Nodes: 1, Tasks: 1, CPUsPerTask: 1}, Placements: []core.Placement{{Node: "n1"}}}
	for _, nodeHasGPUs := range []bool{true, false} {
		at := place{node: "n1", share: &wire.Share{HidesGpus: nodeHasGPUs}}
		got := jobEnvironment(job, []string{"CUDA_VISIBLE_DEVICES=3"}, at)
		if value := environ.Get(got, "CUDA_VISIBLE_DEVICES"); (value == "NoDevFiles") != nodeHasGPUs {
			t.Errorf("node has GPUs: %v; the variable is %q", nodeHasGPUs, value)
		}
	}
}

func TestImportedJobFindsRowelsCommandsFirst(t *testing.T) {
	var at place
	at.hooks.Commands = "/spool/commands"
	for submitted, want := range map[string]string{"ROWEL_IMPORTED=1": "/spool/commands:/usr/bin", "A=1": "/usr/bin"} {
		got := jobEnvironment(&core.Job{Spec: &core.JobSpec{}}, []string{"PATH=/usr/bin", submitted}, at)
		_, marked := environ.Lookup(got, importedVariable)
		if path, _ := environ.Lookup(got, "PATH"); path != want || marked {
			t.Errorf("with %s: PATH=%s, marked: %v", submitted, path, marked)
		}
	}
}

func TestImportedJobGoesOnCountingItsRestarts(t *testing.T) {
	tests := []struct {
		submitted []string
		attempt   uint32
		want      string
	}{
		{submitted: []string{"ROWEL_IMPORTED=1", "SLURM_RESTART_COUNT=2"}, attempt: 1, want: "2"},
		{submitted: []string{"ROWEL_IMPORTED=1", "SLURM_RESTART_COUNT=2"}, attempt: 2, want: "3"},
		{submitted: []string{"ROWEL_IMPORTED=1", "SLURM_RESTART_COUNT=-1"}, attempt: 2, want: "1"},
		{submitted: []string{"ROWEL_IMPORTED=1"}, attempt: 1, want: ""},
		{submitted: []string{"SLURM_RESTART_COUNT=2"}, attempt: 1, want: ""}, // of the job that submitted it
	}
	for _, test := range tests {
		job := &core.Job{Spec: &core.JobSpec{}, Attempt: test.attempt}
		environment := jobEnvironment(job, test.submitted, place{})
		if got, _ := environ.Lookup(environment, "SLURM_RESTART_COUNT"); got != test.want {
			t.Errorf("attempt %d with %q: SLURM_RESTART_COUNT=%q, want %q", test.attempt, test.submitted, got, test.want)
		}
	}
}

func TestJobBesideSlurmFindsRowelsCommandsBeforeSlurms(t *testing.T) {
	dir := t.TempDir()
	for _, step := range [][3]string{
		{"mkdir bin sbin; touch bin/rowel bin/srun", "/own:/usr/bin", "/own:/usr/bin"},
		{"touch sbin/slurmd", "/own:/usr/bin", "/own:/rowel:/usr/bin"},
		{":", "/rowel:/bin", "/rowel:/bin"},
		{"ln -sf rowel bin/srun", "/usr/bin", "/usr/bin"},
	} {
		if err := exec.Command("sh", "-ec", `cd "$0"; `+step[0], dir).Run(); err != nil {
			t.Fatal(err)
		}
		if got := withRowelsCommands([]string{"PATH=" + step[1]}, "/rowel", besideSlurm(dir)); got[0] != "PATH="+step[2] {
			t.Errorf("%q gives %q", step, got)
		}
	}
}
