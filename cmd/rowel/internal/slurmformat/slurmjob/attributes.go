package slurmjob

import (
	"cmp"
	"fmt"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/core"
)

// Column names a column of squeue.
type Column struct {
	Name    string // in --Format
	Aliases []string
	Title   string
	Letter  string // in --format; empty: it has none
}

// Field names a column of sacct.
type Field struct {
	Name  string
	Width int
}

// Text is an attribute that scontrol, squeue, sacct and the JSON show as the same text.
type Text struct {
	Key      string // in "scontrol show job"
	Member   any    // its name in JSON; a string, boxed once
	Option   string // the option of sbatch that the import sets from the key
	UserText bool   // a user chooses it, so squeue replaces delimiters in it
	Empty    string // squeue's text for none
	Column   Column
	Fields   []Field
	Of       func(*Job) string
}

// Attribute is like Text for a value that each command formats in its own way.
type Attribute[T any] struct {
	Key    string
	Member any
	Column Column
	Of     func(*Job) T
}

// Texts has the attributes that are texts. scontrol gives one that its layout lacks a line of its own.
var Texts = [...]Text{
	{
		Key: "JobName", Member: "name", UserText: true, Empty: "(null)",
		Column: Column{Name: "Name", Title: "NAME", Letter: "j"},
		Of:     func(j *Job) string { return j.Spec.Name },
	},
	{
		Key: "Account", Member: "account", Option: "account", UserText: true, Empty: "(null)",
		Column: Column{Name: "Account", Title: "ACCOUNT", Letter: "a"},
		Of:     func(j *Job) string { return j.Spec.Account },
	},
	{
		Key: "QOS", Member: "qos", Option: "qos", UserText: true, Empty: "(null)",
		Column: Column{Name: "QOS", Title: "QOS", Letter: "q"},
		Fields: []Field{{Name: "QOS", Width: 10}, {Name: "QOSREQ", Width: 10}},
		Of:     func(j *Job) string { return j.Spec.QOS },
	},
	{
		Key: "WCKey", Member: "wckey", UserText: true, Empty: "(null)",
		Column: Column{Name: "WCKey", Title: "WCKEY", Letter: "w"},
		Fields: []Field{{Name: "WCKey", Width: 10}},
		Of:     func(j *Job) string { return j.Spec.On().WCKey },
	},
	{
		Key: "Reservation", Member: "resv_name", Option: "reservation", UserText: true,
		Empty:  "(null)",
		Column: Column{Name: "Reservation", Title: "RESERVATION", Letter: "v"},
		Fields: []Field{{Name: "Reservation", Width: 20}, {Name: "ReqReservation", Width: 20}},
		Of:     func(j *Job) string { return j.Spec.On().Reservation },
	},
	{
		Key: "Licenses", Member: "licenses", Option: "licenses", Empty: "(null)",
		Column: Column{Name: "Licenses", Title: "LICENSES", Letter: "W"},
		Fields: []Field{{Name: "Licenses", Width: 10}},
		Of:     func(j *Job) string { return string(j.Spec.On().Licenses) },
	},
	{
		Key: "Features", Member: "features", Option: "constraint", UserText: true, Empty: "(null)",
		Column: Column{Name: "Feature", Title: "FEATURES", Letter: "f"},
		Fields: []Field{{Name: "Constraints", Width: 19}},
		Of:     func(j *Job) string { return j.Spec.On().Constraint },
	},
	{
		Key: "Prefer", Member: "prefer", Option: "prefer", UserText: true, Empty: "(null)",
		Column: Column{Name: "Prefer", Title: "PREFER"},
		Of:     func(j *Job) string { return j.Spec.On().Prefer },
	},
	{
		Key: "ReqNodeList", Member: "required_nodes", Option: "nodelist",
		Column: Column{Name: "ReqNodes", Title: "REQ_NODES", Letter: "n"},
		Of:     func(j *Job) string { return j.Spec.On().NodeList },
	},
	{
		Key: "ExcNodeList", Member: "excluded_nodes", Option: "exclude",
		Column: Column{Name: "ExcNodes", Title: "EXC_NODES", Letter: "x"},
		Of:     func(j *Job) string { return j.Spec.On().Exclude },
	},
	{
		Key: "Command", Member: "command", UserText: true, Empty: "(null)",
		Column: Column{Name: "Command", Title: "COMMAND", Letter: "o"},
		Of:     func(j *Job) string { return j.Spec.From().Command },
	},
	{
		Key: "WorkDir", Member: "current_working_directory", UserText: true, Empty: "(null)",
		Column: Column{Name: "WorkDir", Title: "WORK_DIR", Letter: "Z"},
		Fields: []Field{{Name: "WorkDir", Width: 20}},
		Of:     func(j *Job) string { return j.Spec.WorkDir },
	},
	{
		Key: "AdminComment", Member: "admin_comment", UserText: true, Empty: "(null)",
		Column: Column{Name: "admin_comment", Title: "ADMIN_COMMENT"},
		Fields: []Field{{Name: "AdminComment", Width: 15}},
		Of:     func(j *Job) string { return j.Spec.On().AdminComment },
	},
	{
		Key: "Comment", Member: "comment", UserText: true, Empty: "(null)",
		Column: Column{Name: "Comment", Title: "COMMENT", Letter: "k"},
		Fields: []Field{{Name: "Comment", Width: 14}},
		Of:     func(j *Job) string { return j.Spec.Comment },
	},
	{
		Key: "Dependency", Member: "dependency", Empty: "(null)",
		Column: Column{Name: "Dependency", Title: "DEPENDENCY", Letter: "E"},
		Of:     (*Job).Dependency,
	},
	{
		Key: "SchedNodeList", Member: "scheduled_nodes", Empty: "(null)",
		Column: Column{Name: "SchedNodes", Title: "SCHEDNODES", Letter: "Y"},
		Of:     func(j *Job) string { return core.FoldHosts(j.Expected.Nodes) },
	},
	{
		Key: "BatchHost", Member: "batch_host", Empty: "n/a",
		Column: Column{Name: "BatchHost", Title: "EXEC_HOST", Letter: "B"},
		Of:     (*Job).BatchHost,
	},
	{
		Key: "HetJobIdSet", Member: "het_job_id_set", Empty: "N/A",
		Column: Column{Name: "HetJobIDSet", Aliases: []string{"PackJobIDSet"}, Title: "HET_JOB_ID_SET"},
		Of:     func(j *Job) string { return view.HetIDSet(j.Job) },
	},
	{
		Key: "CpusPerTres", Member: "cpus_per_tres", Empty: "N/A",
		Column: Column{Name: "cpus-per-tres", Title: "CPUS_PER_TRES"},
		Of:     func(j *Job) string { return PerGPU(j.Spec.On().CPUsPerGPU) },
	},
	{
		Key: "MemPerTres", Member: "memory_per_tres", Empty: "N/A",
		Column: Column{Name: "mem-per-tres", Title: "MEM_PER_TRES"},
		Of:     func(j *Job) string { return PerGPU(j.Spec.On().MemPerGPU) },
	},
	{
		Key: "TresBind", Member: "tres_bind", Empty: "N/A",
		Column: Column{Name: "tres-bind", Title: "TRES_BIND"},
		Of:     (*Job).tresBinding,
	},
	{
		Key: "TresPerJob", Member: "tres_per_job", Empty: "N/A",
		Column: Column{Name: "tres-per-job", Title: "TRES_PER_JOB"},
		Of:     func(j *Job) string { return GresRequest(j.Spec.On().GresPerJob) },
	},
	{
		Key: "TresPerNode", Member: "tres_per_node", Empty: "N/A",
		Column: Column{Name: "tres-per-node", Aliases: []string{"gres"}, Title: "TRES_PER_NODE", Letter: "b"},
		Of:     func(j *Job) string { return GresRequest(j.Spec.Gres) },
	},
	{
		Key: "TresPerTask", Member: "tres_per_task", Empty: "N/A",
		Column: Column{Name: "tres-per-task", Title: "TRES_PER_TASK"},
		Of:     (*Job).TRESPerTask,
	},
}

// Times has the points in time. Zero is unknown.
var Times = [...]Attribute[time.Time]{
	{
		Key: "SubmitTime", Member: "submit_time",
		Column: Column{Name: "SubmitTime", Title: "SUBMIT_TIME", Letter: "V"},
		Of:     func(j *Job) time.Time { return j.SubmittedAt },
	},
	{
		Key: "EligibleTime", Member: "eligible_time",
		Column: Column{Name: "EligibleTime", Title: "ELIGIBLE_TIME"},
		Of:     (*Job).Eligible,
	},
	{
		Key: "AccrueTime", Member: "accrue_time",
		Column: Column{Name: "AccrueTime", Title: "ACCRUE_TIME"},
		Of:     (*Job).AccrueTime,
	},
	{
		Key: "LastSchedEval", Member: "last_sched_evaluation",
		Column: Column{Name: "LastSchedEval", Title: "LAST_SCHED_EVAL"},
		Of:     func(j *Job) time.Time { return cmp.Or(j.StartedAt, j.SubmittedAt) },
	},
	{
		Key: "StartTime", Member: "start_time",
		Column: Column{Name: "StartTime", Title: "START_TIME", Letter: "S"},
		Of:     (*Job).Start,
	},
	{
		Key: "EndTime", Member: "end_time",
		Column: Column{Name: "EndTime", Title: "END_TIME", Letter: "e"},
		Of:     (*Job).End,
	},
	{
		Key: "Deadline", Member: "deadline",
		Column: Column{Name: "Deadline", Title: "DEADLINE"},
		Of:     func(j *Job) time.Time { return j.Spec.On().End },
	},
	{
		Key: "PreemptTime", Member: "preempt_time",
		Column: Column{Name: "PreemptTime", Title: "PREEMPT_TIME"},
		Of:     (*Job).Preempted,
	},
}

// Counts has the numbers.
var Counts = [...]Attribute[uint32]{
	{
		Key: "Priority", Member: "priority",
		Column: Column{Name: "PriorityLong", Title: "PRIORITY", Letter: "Q"},
		Of:     (*Job).SlurmPriority,
	},
	{
		Key: "NumTasks", Member: "tasks",
		Column: Column{Name: "NumTasks", Title: "TASKS"},
		Of:     func(j *Job) uint32 { return j.Spec.Tasks },
	},
	{
		Key: "CPUs/Task", Member: "cpus_per_task",
		Column: Column{Name: "cpus-per-task", Aliases: []string{"CPUsPerTask"}, Title: "CPUS_PER_TASK"},
		Of:     func(j *Job) uint32 { return j.Spec.CPUsPerTask },
	},
	{
		Key: "MinCPUsNode", Member: "minimum_cpus_per_node",
		Column: Column{Name: "MinCpus", Title: "MIN_CPUS", Letter: "c"},
		Of:     (*Job).MinCPUs,
	},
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
