package agent

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/gpu"
	"github.com/rowelhq/rowel/core/agent/internal/topology"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/test/testenv"
)

func TestLaunchWaitsForTheGPUOfAnEndingJob(t *testing.T) {
	t.Parallel()
	_, s := connected(t, func(a *Agent) {
		a.shares.capacity.Gres, a.shares.devices = "gpu:1", gpu.NewInventory("gpu:1", nil, "")
	})
	first, second := testJob(t, 1), testJob(t, 2)
	for _, job := range []*core.Job{first, second} {
		job.Placements[0].Gres = "gpu:1"
	}
	s.launch(first, script(`trap "" TERM; echo $$ > pid; while :; do sleep 300; done`))
	pidIn(t, first.Spec.WorkDir+"/pid")
	s.terminate(first)
	s.launch(second, script(`echo $CUDA_VISIBLE_DEVICES > gpus`))
	within(t, "the second job has run", func() bool {
		path := second.Spec.WorkDir + "/gpus"
		return exists(path) && readFile(t, path) != ""
	})
	if got := readFile(t, second.Spec.WorkDir+"/gpus"); got != "0\n" {
		t.Errorf("the second job sees %q, want GPU 0", got)
	}
}

func TestMovedJobRunsOnItsNewCPU(t *testing.T) {
	t.Parallel()
	var agent *Agent
	allowed := topology.Allowed()
	_, s := connected(t, func(a *Agent) {
		if agent = a; !a.shares.confined || len(allowed) < 2 {
			testenv.Missing(t, "the cpuset cgroup and two CPUs: %v", a.lacks)
		}
		a.shares.cpus = topology.CPUs{{ID: allowed[0]}}
	})
	job := testJob(t, 1)
	job.Placements[0].CPUs = 1
	s.launch(job, script(`echo $$ > pid; exec sleep 300`))
	status := fmt.Sprintf("/proc/%d/status", pidIn(t, job.Spec.WorkDir+"/pid"))
	attempt := spool.Attempt{Job: 1, Number: 1}
	for _, cpu := range []uint32{allowed[1], allowed[0]} {
		j := agent.registry.find(attempt)
		j.mu.Lock()
		err := j.shim.Move(attempt, &wire.Share{Cpus: []uint32{cpu}})
		j.mu.Unlock()
		if err != nil {
			t.Fatal(err)
		}
		within(t, "the job has moved", func() bool {
			return strings.Contains(readFile(t, status), fmt.Sprintf("Cpus_allowed_list:\t%d\n", cpu))
		})
	}
}

// The controller frees a node that is set down, or whose job has lost its first node, without waiting for the epilog.
func TestLaunchWaitsForTheEpilogOfAJobThatItReplaces(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name    string
		job     core.JobID
		attempt uint32
		cpus    uint32
		restart bool // of the agent
		want    string
	}{
		{name: "needs its CPUs", job: 2, attempt: 1, cpus: 3, want: "epilog\njob\n"},
		{name: "needs its CPUs after a restart", job: 2, attempt: 1, cpus: 3, restart: true, want: "epilog\njob\n"},
		{name: "is its next attempt", job: 1, attempt: 2, cpus: 1, want: "epilog\njob\n"},
		{name: "fits beside it", job: 2, attempt: 1, cpus: 2, want: "job\nepilog\n"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			epilog := hook(t, `cd `+dir+`; mkdir began || exit 0; until [ -e go ]; do sleep 0.02; done; echo epilog >>log`)
			configure := func(a *Agent) {
				a.cfg.Hooks = Hooks{Epilog: epilog, Timeout: timeout}
				a.timing.releaseGrace = 0
				a.shares.cpus = nil // jobs are not bound
			}
			n, s := connected(t, configure)
			s.launch(testJob(t, 1), script(""))
			within(t, "the epilog runs", func() bool { return exists(dir + "/began") })
			if test.restart {
				n.stop()
				n = startNode(t, n.cfg.SpoolDir, configure)
				s = n.accept()
				s.welcome()
			}
			within(t, "the agent knows that", func() bool { return n.agent.epilogs.runs(spool.Attempt{Job: 1, Number: 1}) })

			next := testJob(t, test.job)
			next.Attempt = test.attempt
			next.Placements[0].CPUs = test.cpus
			s.launch(next, script("echo job >>"+dir+"/log"))
			if strings.HasPrefix(test.want, "job") {
				within(t, "the job has run", func() bool { return exists(dir + "/log") })
			} else {
				time.Sleep(time.Second) // well beyond the kill wait
			}
			if err := os.WriteFile(dir+"/go", nil, 0o644); err != nil {
				t.Fatal(err)
			}
			within(t, "both have run", func() bool {
				return exists(dir+"/log") && len(readFile(t, dir+"/log")) == len(test.want)
			})
			if got := readFile(t, dir+"/log"); got != test.want {
				t.Errorf("ran %q, want %q", got, test.want)
			}
		})
	}
}
