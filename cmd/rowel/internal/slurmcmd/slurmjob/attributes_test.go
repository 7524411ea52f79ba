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
		fmt.Fprintf(&got, "%s|%s|%s|%s|%s|%s|%s\n", a.Key, a.Column, a.Empty, a.Member, a.Fields, a.Option, strings.TrimSpace(a.Of(pending)))
	}
	for _, a := range Times {
		fmt.Fprintf(&got, "%s|%s|%s|%d|%d\n", a.Key, a.Column, a.Member, a.Of(exampleJob()).Hour(), a.Of(running).Hour())
	}
	for _, a := range Counts {
		fmt.Fprintf(&got, "%s|%s|%s|%d\n", a.Key, a.Column, a.Member, a.Of(pending))
	}
	const want = `JobName|Name NAME j|free|name|||name
Account|Account ACCOUNT a|free|account||account|account
QOS|QOS QOS q|free|qos|QOS:10 QOSREQ:10|qos|qos
WCKey|WCKey WCKEY w|free|wckey|WCKey:10||wckey
Reservation|Reservation RESERVATION v|free|resv_name|Reservation:20 ReqReservation:20|reservation|course
Licenses|Licenses LICENSES W|(null)|licenses|Licenses:10|licenses|matlab:1
Features|Feature FEATURES f|free|features|Constraints:19|constraint|fast
Prefer|Prefer PREFER|free|prefer||prefer|new
ReqNodeList|ReqNodes REQ_NODES n||required_nodes||nodelist|n1
ExcNodeList|ExcNodes EXC_NODES x||excluded_nodes||exclude|n2
Command|Command COMMAND o|free|command|||/job.sh
WorkDir|WorkDir WORK_DIR Z|free|current_working_directory|WorkDir:20||/work
AdminComment|admin_comment ADMIN_COMMENT|free|admin_comment|AdminComment:15||admin
Comment|Comment COMMENT k|free|comment|Comment:14||comment
Dependency|Dependency DEPENDENCY E|(null)|dependency|||afterany:5(unfulfilled)
SchedNodeList|SchedNodes SCHEDNODES Y|(null)|scheduled_nodes|||n[3-4]
BatchHost|BatchHost EXEC_HOST B|n/a|batch_host|||
HetJobIdSet|HetJobIDSet,PackJobIDSet HET_JOB_ID_SET|N/A|het_job_id_set|||
CpusPerTres|cpus-per-tres CPUS_PER_TRES|N/A|cpus_per_tres|||gres/gpu:3
MemPerTres|mem-per-tres MEM_PER_TRES|N/A|memory_per_tres|||gres/gpu:4
TresBind|tres-bind TRES_BIND|N/A|tres_bind|||gres/gpu:per_task:6
TresPerJob|tres-per-job TRES_PER_JOB|N/A|tres_per_job|||gres/gpu:5
TresPerNode|tres-per-node,gres TRES_PER_NODE b|N/A|tres_per_node|||gres/nic:1
TresPerTask|tres-per-task TRES_PER_TASK|N/A|tres_per_task|||cpu=2,gres/gpu=6
SubmitTime|SubmitTime SUBMIT_TIME V|submit_time|1|1
EligibleTime|EligibleTime ELIGIBLE_TIME|eligible_time|2|2
AccrueTime|AccrueTime ACCRUE_TIME|accrue_time|2|2
LastSchedEval|LastSchedEval LAST_SCHED_EVAL|last_sched_evaluation|1|5
StartTime|StartTime START_TIME S|start_time|3|5
EndTime|EndTime END_TIME e|end_time|4|6
Deadline|Deadline DEADLINE|deadline|9|9
PreemptTime|PreemptTime PREEMPT_TIME|preempt_time|0|0
Priority|PriorityLong PRIORITY Q|priority|11
NumTasks|NumTasks TASKS|tasks|12
CPUs/Task|cpus-per-task,CPUsPerTask CPUS_PER_TASK|cpus_per_task|2
MinCPUsNode|MinCpus MIN_CPUS c|minimum_cpus_per_node|14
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
