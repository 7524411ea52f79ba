package batch

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
)

// submit makes the job that options ask for.
func submit(t *testing.T, words ...string) (core.JobSpec, []string, error) {
	t.Helper()
	by := Submitter{User: "alice", UID: 1000, GID: 100, Directory: "/home/alice", Host: "login1"}
	job, notes, err := apply(t, words...).Submission(core.Payload{Argv: []string{"true"}}, "true", by)
	if err != nil {
		return core.JobSpec{}, notes, err
	}
	return job.Spec, notes, nil
}

// Slurm 22.05 gives the same numbers of nodes and tasks to these options.
func TestNodesAndTasksAreCountedAsSbatchDoes(t *testing.T) {
	for options, want := range map[string][3]uint32{ // nodes, the most that will do, tasks
		"":                            {1, 0, 1},
		"-n4":                         {1, 4, 4},
		"-N2":                         {2, 0, 2},
		"-N3 -n6":                     {3, 0, 6},
		"-n3 -N2":                     {2, 0, 3},
		"-N1-2":                       {1, 2, 1},
		"-N1-2 -n1":                   {1, 0, 1},
		"-N2-4 -n3":                   {2, 3, 3},
		"-N2 --ntasks-per-node=2":     {2, 0, 4},
		"-N2 --tasks-per-node=3":      {2, 0, 6},
		"--ntasks-per-node=2":         {1, 0, 2},
		"-n4 --ntasks-per-node=2":     {2, 4, 4},
		"-n5 --ntasks-per-node=2":     {3, 5, 5},
		"-N2 -n4 --ntasks-per-node=1": {2, 0, 4},
		"-n2 -c3":                     {1, 2, 2},
		"-w n1,n2":                    {2, 0, 2},
		"-w n[1-3] -N4":               {4, 0, 4},
		"-N1 -n1 -w n1":               {1, 0, 1},
		"-G 8":                        {1, 8, 1},
		"-G 8 --gpus-per-node=4":      {2, 0, 2},
		"-G 8 --gpus-per-task=2":      {1, 8, 4},
		"-N2 -G 8 --gpus-per-task=1":  {2, 0, 8},
		"-N2 --gres=gpu:4 -n8":        {2, 0, 8},
		"-G 4 --ntasks-per-gpu=2":     {1, 4, 8}, // every node has a GPU
		"-N2 --gpus-per-node=4 -c 2":  {2, 0, 2},
		"-N2 --gpus-per-node=4 --ntasks-per-gpu=1": {2, 0, 8},
		"-n4 --gpus-per-node=2 --gpus-per-task=1":  {2, 4, 4},
		"-N1-3 -n3 --gres=gpu:3 --gpus-per-task=2": {3, 0, 3},
	} {
		spec, notes, err := submit(t, strings.Fields(options)...)
		if got := [3]uint32{spec.Nodes, spec.MaxNodes, spec.Tasks}; err != nil || len(notes) > 0 || got != want {
			t.Errorf("%s: nodes, most, tasks are %v, %v, %q; want %v", options, got, err, notes, want)
		}
	}
}

func TestFewerTasksThanNodesNeedFewerNodes(t *testing.T) {
	spec, notes, err := submit(t, "-n2", "-w", "n[1-4]")
	if err != nil || spec.Nodes != 2 || spec.On().NodeList != "n1,n2" {
		t.Errorf("%d nodes of %s, %v", spec.Nodes, spec.On().NodeList, err)
	}
	if diff := cmp.Diff([]string{"4 nodes are too many for 2 tasks: the node count is reduced to 2"}, notes); diff != "" {
		t.Error(diff)
	}
}

func TestGPUsAreCountedOnce(t *testing.T) {
	for options, want := range map[string][3]core.Gres{ // on each node, for each task, for the job
		"--gres=gpu:a100:2,nic:1":           {"gpu:a100:2,nic:1", "", ""},
		"--gres=nic --gpus-per-node=v100:2": {"gpu:v100:2,nic:1", "", ""},
		"-G 4":                              {"", "", "gpu:4"},
		"-G volta:3,kepler:1":               {"", "", "gpu:kepler:1,gpu:volta:3"},
		"-n4 --gpus-per-task=1":             {"", "gpu:1", ""},
		"-n4 --ntasks-per-gpu=2":            {"", "", "gpu:2"},
		"-N2 --ntasks-per-node=4 --gpus-per-node=4 --gpus-per-task=1": {"gpu:4", "", ""},
		"-N2 --gpus-per-node=4 -G8":                                   {"gpu:4", "", ""},
	} {
		spec, _, err := submit(t, strings.Fields(options)...)
		if got := [3]core.Gres{spec.Gres, spec.On().GresPerTask, spec.On().GresPerJob}; err != nil || got != want {
			t.Errorf("%s: %q, %v; want %q", options, got, err, want)
		}
	}
	for options, want := range map[string]string{
		"-N2 --gpus-per-node=4 -G7":                   "conflicting GPU counts: 2 nodes with 4 GPUs per node do not total 7 GPUs",
		"-N1 -n4 --gpus-per-node=2 --gpus-per-task=1": "conflicting GPU counts: 4 tasks on a node with 1 GPUs per task exceed the 2 GPUs per node",
	} {
		if _, _, err := submit(t, strings.Fields(options)...); err == nil || !strings.Contains(err.Error(), want) || core.KindOf(err) != core.Invalid {
			t.Errorf("%s: %v, want %q", options, err, want)
		}
	}
}

// TestEveryOptionReachesTheJob also holds for those that the cluster does not act on yet:
// they are ready for when it does.
func TestEveryOptionReachesTheJob(t *testing.T) {
	hosts := filepath.Join(t.TempDir(), "hosts")
	if err := os.WriteFile(hosts, []byte("n1\nn2 n3,n4\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for options, want := range map[string]string{
		"-J x --comment y":                      `"name":"x" "comment":"y"`,
		"-A physics -q high -p main":            `"account":"physics" "qos":"high" "partition":"main"`,
		"-C a&b -x n[7-9]":                      `"constraint":"a&b" "exclude":"n[7-9]"`,
		"-F " + hosts:                           `"node_list":"n1,n2,n3,n4"`,
		"-w " + hosts:                           `"node_list":"n1,n2,n3,n4"`,
		"--reservation=r1 -L ansys:2":           `"reservation":"r1" "licenses":"ansys:2"`,
		"--hint=nomultithread -C a|b":           `"layout":{"threads_per_core":1}`,
		"--threads-per-core=1":                  `"layout":{"threads_per_core":1}`,
		"--exclusive":                           `"exclusive":true`,
		"--exclusive --exclusive=user":          `"exclusive_user":true`,
		"--prefer=ib --mincpus=8 -O":            `"prefer":"ib" "cpus_per_node":8 "overcommit":true`,
		"--tres-per-task=cpu=4,gres/gpu:v100=1": `"cpus_per_task":4 "gres_per_task":"gpu:v100:1"`,
		"--tres-per-task=gres/gpu":              `"gres_per_task":"gpu:1"`,
		"--cpus-per-gpu=4 -G1":                  `"cpus_per_gpu":4`,
		"--mem-per-gpu=4G -G1":                  `"mem_per_gpu":4096`,
		"--mem=4G":                              `"memory_mib":4096`,
		"--mem-per-cpu=100":                     `"mem_per_cpu_mib":100`,
		"--time-min=10":                         `"min_time":600000000000`,
		"--begin=now+1hour":                     `"begin":"2026-12-17T07:30:23Z"`,
		"--deadline=18:00":                      `"end":"2026-12-17T18:00:00Z"`,
		"-d afterok:7 --kill-on-inv=yes":        `"dependencies":[{"kind":"afterok","on":{"ID":7,"Index":null}}] "end_if_invalid":true`,
		"--nice --hold --requeue":               `"nice":100 "hold":true "requeue":true`,
		"--requeue=expedite":                    `"requeue":true "hints":["requeue=expedite"]`,
		"--requeue=expedite --no-requeue":       `"no_requeue":true`,
		"--no-requeue --nice=7":                 `"nice":7 "no_requeue":true`,
		"--open-mode=append":                    `"append":true`,
		"--signal=B:USR1@120":                   `"signal":10 "notice":120000000000 "to_script":true`,
		"--mail-type=end,FAIL --mail-user=a@b":  `"mail_on":"END,FAIL" "mail_to":"a@b"`,
		"-a 0-9%2":                              `"indices":"0-9" "max_at_once":2`,
		"-o %x.out -e %x.err -D runs":           `"output":"%x.out" "error":"%x.err" "work_dir":"/home/alice/runs"`,
		"-D /tmp/x/..":                          `"work_dir":"/tmp"`,
	} {
		spec, _, err := submit(t, strings.Fields(options)...)
		if err != nil {
			t.Errorf("%s: %v", options, err)
			continue
		}
		text, err := json.Marshal(spec)
		if err != nil {
			t.Fatal(err)
		}
		for _, field := range strings.Fields(want) {
			if !strings.Contains(strings.ReplaceAll(string(text), `\u0026`, "&"), field) {
				t.Errorf("%s: no %s in %s", options, field, text)
			}
		}
	}
}

func TestOptionsThatExcludeEachOtherAreRefusedInOnePlaceOnly(t *testing.T) {
	for _, options := range []string{"--mem=1 --mem-per-cpu=1", "--mem-per-gpu=1 --mem=1", "-c2 --cpus-per-gpu=2"} {
		if err := New(testNow).try(strings.Fields(options)...); err == nil || !strings.Contains(err.Error(), "are mutually exclusive") {
			t.Errorf("%s: %v", options, err)
		}
	}
	r := apply(t, "--mem=1G")
	if err := r.try("--mem-per-cpu=100"); err != nil || r.spec.MemoryMiB != 0 || r.spec.MemPerCPU != 100 {
		t.Errorf("%v, %d MiB, %d for each CPU", err, r.spec.MemoryMiB, r.spec.MemPerCPU)
	}
}

func TestASignalIsReadAsSbatchDoes(t *testing.T) {
	for text, want := range map[string]core.Terms{
		"USR1":       {Signal: 10, Notice: time.Minute},
		"sigusr1@30": {Signal: 10, Notice: 30 * time.Second},
		"10@":        {Signal: 10, Notice: time.Minute},
		"B:TERM@120": {Signal: 15, Notice: 2 * time.Minute, ToScript: true},
		"BR:USR2@5":  {Signal: 12, Notice: 5 * time.Second, ToScript: true},
		"R:INT@0":    {Signal: 2},
	} {
		if diff := cmp.Diff(want, apply(t, "--signal="+text).terms); diff != "" {
			t.Errorf("--signal=%s: %s", text, diff)
		}
	}
	for _, text := range []string{"", "XX", "USR1@70000", "USR1@x", "X:USR1", "0", "65", "@60"} {
		if err := New(testNow).try("--signal=" + text); err == nil {
			t.Errorf("--signal=%s was accepted", text)
		}
	}
}

func TestOptionsRefuseWhatCannotBe(t *testing.T) {
	for _, option := range []string{
		"--nodes=4-2", "--nodes=0", "--nodes=1-", "--mail-type=SOON", "--open-mode=x", "--kill-on-invalid-dep=maybe", "--nodelist=n[", "--nodefile=/missing",
		"--begin=soon", "--gpus=x:y:z", "--threads-per-core=0", "--hint=fast", "--propagate=RAM", "--tres-per-task=bb=1", "--tres-per-task=cpu", "--nice=-5",
	} {
		if err := New(testNow).try(option); err == nil {
			t.Errorf("%s was accepted", option)
		}
	}
}
