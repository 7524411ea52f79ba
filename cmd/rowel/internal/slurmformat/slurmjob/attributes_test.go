package slurmjob

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
)

func hour(n int) time.Time { return time.Date(2030, 1, 1, n, 0, 0, 0, time.UTC) }

// exampleJob has another value in every field, so a row that reads the wrong one differs.
func exampleJob() *Job {
	job := Of(&core.Job{
		ID: 7, State: core.JobPending, Priority: 11, SubmittedAt: hour(1),
		Spec: &core.JobSpec{
			Name: "name", Account: "account", QOS: "qos", WorkDir: "/work", Comment: "comment", Gres: "nic:1",
			Tasks: 12, CPUsPerTask: 2, TimeLimit: time.Hour,
			Origin: &core.Origin{Command: "/job.sh", Line: "sbatch /job.sh"},
			Terms: &core.Terms{
				WCKey: "wckey", Reservation: "course", Licenses: "matlab:1", Constraint: "fast", Prefer: "new", NodeList: "n1", Exclude: "n2",
				AdminComment: "admin", CPUsPerGPU: 3, MemPerGPU: 4, GresPerJob: "gpu:5", GresPerTask: "gpu:6", TasksPerNode: 7,
				Begin: hour(2), End: hour(9),
			},
		},
	})
	job.Expected = &core.ExpectedStart{At: hour(3), Nodes: []string{"n3", "n4"}}
	return job
}

func TestEachRowShowsItsOwnAttribute(t *testing.T) {
	pending, running := exampleJob(), exampleJob()
	pending.Awaits = &core.Awaits{List: []core.Awaited{{Dependency: core.Dependency{Kind: core.AfterAny, On: core.JobRef{ID: 5}}}}}
	running.State, running.StartedAt, running.Placements = core.JobRunning, hour(5), []core.Placement{{Node: "n5"}}

	var got strings.Builder
	for _, a := range Texts {
		fmt.Fprintf(&got, "%s|%s|%s\n", a.Key, a.Option, strings.TrimSpace(a.Of(pending)))
	}
	for _, a := range Times {
		fmt.Fprintf(&got, "%s|%d|%d\n", a.Key, a.Of(exampleJob()).Hour(), a.Of(running).Hour())
	}
	for _, a := range Counts {
		fmt.Fprintf(&got, "%s|%d\n", a.Key, a.Of(pending))
	}
	const want = `JobName||name
Account|account|account
QOS|qos|qos
WCKey||wckey
Reservation|reservation|course
Licenses|licenses|matlab:1
Features|constraint|fast
Prefer|prefer|new
ReqNodeList|nodelist|n1
ExcNodeList|exclude|n2
Command||/job.sh
WorkDir||/work
AdminComment||admin
Comment||comment
Dependency||afterany:5(unfulfilled)
SchedNodeList||n[3-4]
BatchHost||
HetJobIdSet||
CpusPerTres||gres/gpu:3
MemPerTres||gres/gpu:4
TresBind||gres/gpu:per_task:6
TresPerJob||gres/gpu:5
TresPerNode||gres/nic:1
TresPerTask||cpu=2,gres/gpu=6
SubmitTime|1|1
EligibleTime|2|2
AccrueTime|2|2
LastSchedEval|1|5
StartTime|3|5
EndTime|4|6
Deadline|9|9
PreemptTime|0|0
Priority|11
NumTasks|12
CPUs/Task|2
MinCPUsNode|14
`
	if diff := cmp.Diff(want, got.String()); diff != "" {
		t.Error(diff)
	}
}

func TestBindingAndSubmitLine(t *testing.T) {
	job := exampleJob()
	job.Spec.Origin.GPUBinding = "closest"
	if job.tresBinding() != "gres/gpu:closest" || job.SubmitLine() != "sbatch /job.sh" {
		t.Errorf("got %q and %q", job.tresBinding(), job.SubmitLine())
	}
	imported := Of(&core.Job{Spec: &core.JobSpec{}, Placed: &core.Placer{Imported: "\x00SubmitLine=srun x"}})
	if imported.tresBinding() != "" || imported.SubmitLine() != "srun x" {
		t.Errorf("an imported job gives %q and %q", imported.tresBinding(), imported.SubmitLine())
	}
}
