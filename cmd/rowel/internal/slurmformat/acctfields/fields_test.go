package acctfields

import (
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/columns"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/core"
)

func TestStepRecordsOfAnAttempt(t *testing.T) {
	start := time.Unix(1000, 0)
	job := &core.Job{
		ID: 9, ArrayID: 7, ArrayIndex: 3, Attempt: 2, State: core.JobTimeout, Signal: 15,
		Spec:       &core.JobSpec{Name: "nm", User: "ada", Account: "physics", Tasks: 2},
		Placements: []core.Placement{{Node: "n1", Resources: core.Resources{CPUs: 4}, SystemTime: 2 * time.Second}},
		StartedAt:  start, EndedAt: start.Add(time.Minute),
		Usage: core.Usage{CPUTime: 10 * time.Second, MaxRSS: 8192},
	}
	step := core.Step{
		StepKey: core.StepKey{Job: 9, Attempt: 2}, Name: "a.out", State: core.JobFailed, ExitCode: 1,
		Tasks: 2, CPUs: 2, NodeCount: 1, GPUs: 1, StartedAt: start, EndedAt: start.Add(5 * time.Second),
		Usage: core.StepUsage{
			UserTime: 7 * time.Second, SystemTime: time.Second, MaxRSS: 3072, MaxRSSTask: 1, TotalRSS: 4096, Tasks: 2,
		},
	}
	earlier, otherCluster := step, step
	earlier.Attempt = 1
	otherCluster.ID, otherCluster.JobSubmittedAt = 1, start
	records := append([]view.Record{{Job: job}}, view.StepRecords(job, []core.Step{earlier, step, otherCluster})...)

	const format = "jobid,jobidraw,jobname,user,account,state,exitcode,cputimeraw," +
		"usercpu,maxrss,maxrsstask,averss,avecpu,alloctres"
	layout, err := columns.ParseNames((&Options{Now: job.EndedAt}).Fields(), format, "%")
	if err != nil {
		t.Fatal(err)
	}
	var got strings.Builder
	_ = layout.WriteSeparated(&got, records, false, "|", false)
	const want = `7_3|9|nm|ada|physics|TIMEOUT|0:15|240|00:08.000|||||billing=4,cpu=4,node=1
7_3.batch|9.batch|batch||physics|CANCELLED|0:15|240|00:01.000|8K|0|8K|00:00:02|cpu=4,node=1
7_3.0|9.0|a.out||physics|FAILED|1:0|10|00:07.000|3K|1|2K|00:00:04|cpu=2,gres/gpu=1,node=1
`
	if got.String() != want {
		t.Errorf("got\n%swant\n%s", &got, want)
	}
	job.Interactive = true
	if records := view.StepRecords(job, nil); len(records) != 0 {
		t.Errorf("an allocation has the step %s", records[0].ID())
	}
}

func TestLackOfMemoryHasSlurmsExitCode(t *testing.T) {
	job := &core.Job{
		ID: 9, Attempt: 1, State: core.JobOutOfMemory, ExitCode: 137, Spec: &core.JobSpec{},
		Placements: []core.Placement{{Node: "n1"}}, StartedAt: time.Unix(1000, 0),
	}
	o := &Options{HasSteps: true, Steps: []core.Step{
		{StepKey: core.StepKey{Job: 9, Attempt: 1}, State: core.JobFailed, ExitCode: 3},
		{StepKey: core.StepKey{Job: 9, Attempt: 1, ID: 1}, State: core.JobOutOfMemory, Signal: 9},
	}}
	layout, err := columns.ParseNames(o.Fields(), "jobid,exitcode,derivedexitcode", "%")
	if err != nil {
		t.Fatal(err)
	}
	var got strings.Builder
	_ = layout.WriteSeparated(&got, append([]view.Record{{Job: job}}, view.StepRecords(job, o.Steps)...), false, "|", false)
	if want := "9|0:125|0:125\n9.batch|0:125|\n9.0|3:0|\n9.1|0:125|\n"; got.String() != want {
		t.Errorf("got\n%swant\n%s", &got, want)
	}
}
