package main

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/clitest"
	"github.com/rowelhq/rowel/core"
)

func TestSqueueOptions(t *testing.T) {
	f := rowel.Populated(t)
	f.Jobs[1].Spec.Terms = &core.Terms{Partitions: "main,long", Licenses: "matlab:2"}
	clitest.WantOutputs(t, f, "squeue", map[string]string{
		"-p main -j 7,13": `             JOBID PARTITION     NAME     USER ST       TIME  NODES NODELIST(REASON)
                 7      main    train    alice  R    1:00:05      2 n[1-2]
`,
		"-h -u alice -j 7 -o %i|%.4T|%D":                "7|RUNN|2\n",
		"-h -u 1001 -o %i":                              "12_[4-7%2]\n",
		"-j 12_3 -t all -O jobid:4,name:.8|,exit_code:": "JOBI    NAME|EXIT_CODE\n13     sweep|0:9\n",
		"-h -j 12_3 -o %i":                              "",
		"-h -t F -o %i%R":                               "12_3(RaisedSignal)\n",
		"-h -t CF,RH -o %i":                             "",
		"-h -j 12_5 -o %i":                              "12_5\n",
		"-h -j 12_4,12_5,12_9 -o %i":                    "12_[4-5%2]\n",
		"-h -j7 -j7 -o %i":                              "7\n",
		"-h -j 12_[4-5%2] -o %i":                        "12_[4-5%2]\n",
		"-j -h -o %i":                                   "7\n12_[4-7%2]\n",
		"--start -h -o %i|%Y|%t|%S":                     "12_[4-7%2]|n[10,12]|PD|2026-12-01T13:00:00\n",
		"-r -h -t all -j 12 -S i -o %i":                 "12_3\n12_4\n12_5\n12_6\n12_7\n",
		"-t all --sort=-M -h -o %M":                     "1:00:05\n0:42\n0:00\n",
		"-h -w n2 -o %i":                                "7\n",
		"-h -p long -o %P":                              "main,long\n",
		"-h -P -t PD -o %P":                             "long\nmain\n",
		"-h -L matlab -o %W":                            "matlab:2\n",
		"-h --running-over=60 -o %i":                    "7\n",
		"-h -t all --running-under=60 -o %i":            "12_3\n",
		"-h -n sweep -p x -o %i":                        "",
		"-h -j 7 -o %m --noconvert":                     "2048M\n",
		"-h -j 7 -O tres-alloc:|,stdout:":               "cpu=8,mem=4G,node=2,billing=8|/home/alice/slurm-7.out\n",
		"-M all -j 7 -O cluster:":                       "CLUSTER: rowel\nCLUSTER\nrowel\n",
		"-h --only-job-state -j 7":                      "                 7  R\n",
		"-l -h -j 7":                                    "                 7      main    train    alice  RUNNING    1:00:05   1:30:00      2 n[1-2]\n",
	})
	f.Run(t, "squeue", "-M", "other").Fails(t, 1, `No cluster "other"`)
	rowel.Run(t, "squeue", "-o", "%!").Fails(t, 1, "a letter must follow %")
	rowel.Run(t, "squeue", "--sort=!").Fails(t, 1, `unknown sort key "!": use %i`)
	rowel.Run(t, "squeue", "-O", "jobs").Fails(t, 1, `unknown field "jobs": use JobArrayID`)
	rowel.Run(t, "squeue", "-t", "asleep").Fails(t, 1, `invalid job state "asleep"`)
	rowel.Run(t, "squeue", "-j", "x").Fails(t, 1, "Invalid job id")
}

func TestSqueueVariables(t *testing.T) {
	t.Setenv("SQUEUE_FORMAT2", "jobarrayid:|,submittime:")
	t.Setenv("SQUEUE_STATES", "all")
	t.Setenv("SQUEUE_USERS", "bob")
	t.Setenv("SLURM_TIME_FORMAT", "%H.%M")
	clitest.WantOutputs(t, rowel.Populated(t), "squeue", map[string]string{
		"-h": "12_3|11.59\n12_[4-7%2]|11.59\n", "-h -u alice -t R -o %i": "7\n",
	})
}

func TestSqueueFormatsEveryField(t *testing.T) {
	f := rowel.Populated(t)
	f.Jobs = f.Jobs[:2]
	names := strings.Fields(rowel.Run(t, "squeue", "--helpFormat").OK(t))
	for line := range strings.Lines(f.Run(t, "squeue", "-O", strings.Join(names, ":|,")+":").OK(t)) {
		if got := strings.Count(line, "|") + 1; got != len(names) || got < 110 {
			t.Errorf("%d columns for %d fields: %s", got, len(names), line)
		}
	}
}

func TestSqueueDocuments(t *testing.T) {
	f := rowel.Populated(t)
	f.Jobs[0].Spec.Name = "a|b\n\"c\""
	type number struct {
		Set, Infinite bool
		Number        int64
	}
	type job struct {
		ID    int      `json:"job_id"`
		Name  string   `json:"name"`
		State []string `json:"job_state"`
		Limit number   `json:"time_limit"`
		Tasks string   `json:"array_task_string"`
	}
	var document struct {
		Jobs []job
		Meta struct{ Slurm struct{ Release string } }
	}
	if err := json.Unmarshal([]byte(f.Run(t, "squeue", "--json", "-S", "i").OK(t)), &document); err != nil {
		t.Fatal(err)
	}
	want := []job{
		{7, "a|b\n\"c\"", []string{"RUNNING"}, number{Set: true, Number: 90}, ""},
		{12, "sweep", []string{"PENDING"}, number{Infinite: true}, "4-7%2"},
	}
	if diff := cmp.Diff(want, document.Jobs); diff != "" || document.Meta.Slurm.Release != "24.11.0" {
		t.Errorf("release %q, jobs: %s", document.Meta.Slurm.Release, diff)
	}
	got := f.Run(t, "squeue", "--yaml", "--only-job-state", "-j", "7").OK(t)
	if want := "---\nerrors: []\njobs:\n  -\n    job_id: \"7\"\n    state:\n      - \"RUNNING\"\n"; !strings.HasPrefix(got, want) {
		t.Errorf("YAML:\n%s", got)
	}
	f.Run(t, "squeue", "--json=v0.0.38").Fails(t, 64, "unsupported data parser")
}

func TestSqueueForgetsAJobAfterMinJobAge(t *testing.T) {
	for _, test := range []struct {
		retention uint64
		age       time.Duration
		forgotten bool
	}{{3600, 6, true}, {3600, 4, false}, {600, 6, false}} {
		f := rowel.WithNodeStates(t)
		job := clitest.RunningJob()
		now := job.StartedAt.Add(time.Hour + 5*time.Second)
		job.State, job.EndedAt = core.JobCancelled, now.Add(-test.age*time.Minute)
		f.Jobs, f.ClusterStatus.JobRetentionSeconds = []*core.Job{job}, test.retention
		if result := f.Run(t, "squeue", "-j7"); test.forgotten {
			result.Fails(t, 1, "Invalid job id specified")
		} else {
			result.OK(t)
		}
	}
}
