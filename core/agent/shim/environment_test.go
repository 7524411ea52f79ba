package shim

import (
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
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
		"ROWEL_JOB_RECORD=/spool/jobs/45.1", "SLURM_TMPDIR=/spool/tmp/x", "ROWEL_TMPDIR=/spool/tmp/x", "SLURMD_NODENAME=n1", "ROWEL_NODENAME=n1",
	}
	for name, value := range map[string]string{
		"JOB_ID": "45", "JOBID": "45", "JOB_NAME": "hello", "JOB_USER": "alice", "JOB_UID": "1000",
		"JOB_PARTITION": "main", "JOB_NODELIST": "n1,n2", "NODELIST": "n1,n2", "JOB_NUM_NODES": "2", "NNODES": "2",
		"NTASKS": "4", "NPROCS": "4", "CPUS_PER_TASK": "3", "CPUS_ON_NODE": "6", "MEM_PER_NODE": "100",
		"SUBMIT_DIR": "/home/alice/runs", "JOB_CPUS_PER_NODE": "6,0", "TASKS_PER_NODE": "2(x2)", "JOB_GID": "0", "RESTART_COUNT": "0",
		"JOB_ACCOUNT": "physics", "NTASKS_PER_NODE": "2", "NODEID": "0", "PROCID": "0", "LOCALID": "0", "ARRAY_JOB_ID": "42",
		"ARRAY_TASK_ID": "3", "ARRAY_TASK_COUNT": "5", "ARRAY_TASK_MIN": "1", "ARRAY_TASK_MAX": "9",
	} {
		want = append(want, "SLURM_"+name+"="+value, "ROWEL_"+name+"="+value)
	}
	for _, variable := range want {
		if !slices.Contains(got, variable) {
			t.Errorf("%s is missing", variable)
		}
	}
	if len(got) != len(want) {
		t.Errorf("%d variables, want %d: %v", len(got), len(want), got)
	}
}
