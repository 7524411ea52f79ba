package slurmjob

import (
	"cmp"
	"fmt"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
	"github.com/rowelhq/rowel/core"
)

// Text is an attribute that scontrol, squeue, sacct and the JSON show as the same text.
type Text struct {
	Key    string // in "scontrol show job"
	Column string // squeue's "NAME[,ALIAS] HEADING [LETTER]"
	Empty  string // squeue's text for none, or FreeText
	Member any    // its name in JSON; a string, boxed once
	Fields string // sacct's, each as NAME:WIDTH
	Option string // the option of sbatch that the import sets from the key
	Of     func(*Job) string
}

// FreeText marks a text that a user chooses, in which squeue replaces delimiters.
const FreeText = "free"

// Attribute is like Text for a value that each command formats in its own way.
type Attribute[T any] struct {
	Key, Column string
	Member      any
	Of          func(*Job) T
}

// Texts has the attributes that are texts. scontrol gives one that its layout lacks a line of its own.
var Texts = [...]Text{
	{"JobName", "Name NAME j", FreeText, "name", "", "", func(j *Job) string { return j.Spec.Name }},
	{"Account", "Account ACCOUNT a", FreeText, "account", "", "account", func(j *Job) string { return j.Spec.Account }},
	{"QOS", "QOS QOS q", FreeText, "qos", "QOS:10 QOSREQ:10", "qos", func(j *Job) string { return j.Spec.QOS }},
	{"WCKey", "WCKey WCKEY w", FreeText, "wckey", "WCKey:10", "", func(j *Job) string { return j.Spec.On().WCKey }},
	{"Reservation", "Reservation RESERVATION v", FreeText, "resv_name", "Reservation:20 ReqReservation:20", "reservation", func(j *Job) string { return j.Spec.On().Reservation }},
	{"Licenses", "Licenses LICENSES W", "(null)", "licenses", "Licenses:10", "licenses", func(j *Job) string { return string(j.Spec.On().Licenses) }},
	{"Features", "Feature FEATURES f", FreeText, "features", "Constraints:19", "constraint", func(j *Job) string { return j.Spec.On().Constraint }},
	{"Prefer", "Prefer PREFER", FreeText, "prefer", "", "prefer", func(j *Job) string { return j.Spec.On().Prefer }},
	{"ReqNodeList", "ReqNodes REQ_NODES n", "", "required_nodes", "", "nodelist", func(j *Job) string { return j.Spec.On().NodeList }},
	{"ExcNodeList", "ExcNodes EXC_NODES x", "", "excluded_nodes", "", "exclude", func(j *Job) string { return j.Spec.On().Exclude }},
	{"Command", "Command COMMAND o", FreeText, "command", "", "", func(j *Job) string { return j.Spec.From().Command }},
	{"WorkDir", "WorkDir WORK_DIR Z", FreeText, "current_working_directory", "WorkDir:20", "", func(j *Job) string { return j.Spec.WorkDir }},
	{"AdminComment", "admin_comment ADMIN_COMMENT", FreeText, "admin_comment", "AdminComment:15", "", func(j *Job) string { return j.Spec.On().AdminComment }},
	{"Comment", "Comment COMMENT k", FreeText, "comment", "Comment:14", "", func(j *Job) string { return j.Spec.Comment }},
	{"Dependency", "Dependency DEPENDENCY E", "(null)", "dependency", "", "", (*Job).Dependency},
	{"SchedNodeList", "SchedNodes SCHEDNODES Y", "(null)", "scheduled_nodes", "", "", func(j *Job) string { return core.FoldHosts(j.Expected.Nodes) }},
	{"BatchHost", "BatchHost EXEC_HOST B", "n/a", "batch_host", "", "", (*Job).BatchHost},
	{"HetJobIdSet", "HetJobIDSet,PackJobIDSet HET_JOB_ID_SET", "N/A", "het_job_id_set", "", "", func(j *Job) string { return view.HetIDSet(j.Job) }},
	{"CpusPerTres", "cpus-per-tres CPUS_PER_TRES", "N/A", "cpus_per_tres", "", "", func(j *Job) string { return PerGPU(j.Spec.On().CPUsPerGPU) }},
	{"MemPerTres", "mem-per-tres MEM_PER_TRES", "N/A", "memory_per_tres", "", "", func(j *Job) string { return PerGPU(j.Spec.On().MemPerGPU) }},
	{"TresBind", "tres-bind TRES_BIND", "N/A", "tres_bind", "", "", (*Job).tresBinding},
	{"TresPerJob", "tres-per-job TRES_PER_JOB", "N/A", "tres_per_job", "", "", func(j *Job) string { return GresRequest(j.Spec.On().GresPerJob) }},
	{"TresPerNode", "tres-per-node,gres TRES_PER_NODE b", "N/A", "tres_per_node", "", "", func(j *Job) string { return GresRequest(j.Spec.Gres) }},
	{"TresPerTask", "tres-per-task TRES_PER_TASK", "N/A", "tres_per_task", "", "", (*Job).TRESPerTask},
}

// Times has the points in time. Zero is unknown.
var Times = [...]Attribute[time.Time]{
	{"SubmitTime", "SubmitTime SUBMIT_TIME V", "submit_time", func(j *Job) time.Time { return j.SubmittedAt }},
	{"EligibleTime", "EligibleTime ELIGIBLE_TIME", "eligible_time", (*Job).Eligible},
	{"AccrueTime", "AccrueTime ACCRUE_TIME", "accrue_time", (*Job).AccrueTime},
	{"LastSchedEval", "LastSchedEval LAST_SCHED_EVAL", "last_sched_evaluation", func(j *Job) time.Time { return cmp.Or(j.StartedAt, j.SubmittedAt) }},
	{"StartTime", "StartTime START_TIME S", "start_time", (*Job).Start},
	{"EndTime", "EndTime END_TIME e", "end_time", (*Job).End},
	{"Deadline", "Deadline DEADLINE", "deadline", func(j *Job) time.Time { return j.Spec.On().End }},
	{"PreemptTime", "PreemptTime PREEMPT_TIME", "preempt_time", (*Job).Preempted},
}

// Counts has the numbers.
var Counts = [...]Attribute[uint32]{
	{"Priority", "PriorityLong PRIORITY Q", "priority", (*Job).SlurmPriority},
	{"NumTasks", "NumTasks TASKS", "tasks", func(j *Job) uint32 { return j.Spec.Tasks }},
	{"CPUs/Task", "cpus-per-task,CPUsPerTask CPUS_PER_TASK", "cpus_per_task", func(j *Job) uint32 { return j.Spec.CPUsPerTask }},
	{"MinCPUsNode", "MinCpus MIN_CPUS c", "minimum_cpus_per_node", (*Job).MinCPUs},
}

// SubmitLine returns the job's command line, if the caller may read it. That of an imported job is Slurm's.
func (j *Job) SubmitLine() string {
	imported, _ := j.Imported().Get("SubmitLine")
	return cmp.Or(j.Spec.From().Line, imported)
}

// tresBinding returns the requested binding, or the one that GPUs per task imply.
func (j *Job) tresBinding() string {
	if binding := j.Spec.From().GPUBinding; binding != "" {
		return "gres/gpu:" + binding
	}
	if n := j.Spec.On().GresPerTask.Count("gpu"); n > 0 {
		return fmt.Sprint("gres/gpu:per_task:", n)
	}
	return ""
}
