package sdk

import (
	"slices"
	"strconv"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/json"
)

// Changes returns the amendment that turns one request into another, so that a rule can edit a copy of the job.
// It does not compare the environments: set Amendment.Environment for that.
func Changes(before, after *abi.Submission) (set abi.Amendment) {
	old := jobFields(before, &set)
	for i, f := range jobFields(after, &set) {
		f.amendIfChanged(old[i])
	}
	return set
}

// jobFields lists the fields that a Submission and an Amendment share. Reflection would enlarge every guest.
func jobFields(j *abi.Submission, set *abi.Amendment) []jobField {
	return []jobField{
		bindField("job_name", &j.JobName, &set.JobName),
		bindField("partition", &j.Partition, &set.Partition),
		bindField("account", &j.Account, &set.Account),
		bindField("qos", &j.QOS, &set.QOS),
		bindField("comment", &j.Comment, &set.Comment),
		bindField("nodes", &j.Nodes, &set.Nodes),
		bindField("ntasks", &j.Tasks, &set.Tasks),
		bindField("cpus_per_task", &j.CPUsPerTask, &set.CPUsPerTask),
		bindField("mem_mib", &j.MemoryMiB, &set.MemoryMiB),
		bindField("mem_per_cpu_mib", &j.MemPerCPU, &set.MemPerCPU),
		bindField("time_seconds", &j.TimeSeconds, &set.TimeSeconds),
		bindField("nice", &j.Nice, &set.Nice),
		bindField("chdir", &j.WorkDir, &set.WorkDir),
		bindField("output", &j.Output, &set.Output),
		bindField("error", &j.Error, &set.Error),
		bindField("array", &j.Array, &set.Array),
		bindField("script", &j.Script, &set.Script),
		bindField("argv", &j.Argv, &set.Argv),
		bindField("max_nodes", &j.MaxNodes, &set.MaxNodes),
		bindField("ntasks_per_node", &j.TasksPerNode, &set.TasksPerNode),
		bindField("mincpus", &j.MinCPUs, &set.MinCPUs),
		bindField("overcommit", &j.Overcommit, &set.Overcommit),
		bindField("exclusive", &j.Exclusive, &set.Exclusive),
		bindField("exclusive_user", &j.ExclusiveUser, &set.ExclusiveUser),
		bindField("gres", &j.Gres, &set.Gres),
		bindField("gres_per_task", &j.GresPerTask, &set.GresPerTask),
		bindField("gres_per_job", &j.GresPerJob, &set.GresPerJob),
		bindField("cpus_per_gpu", &j.CPUsPerGPU, &set.CPUsPerGPU),
		bindField("mem_per_gpu_mib", &j.MemPerGPU, &set.MemPerGPU),
		bindField("tmp_mib", &j.TmpMiB, &set.TmpMiB),
		bindField("licenses", &j.Licenses, &set.Licenses),
		bindField("constraint", &j.Constraint, &set.Constraint),
		bindField("prefer", &j.Prefer, &set.Prefer),
		bindField("nodelist", &j.NodeList, &set.NodeList),
		bindField("exclude", &j.Exclude, &set.Exclude),
		bindField("reservation", &j.Reservation, &set.Reservation),
		bindField("contiguous", &j.Contiguous, &set.Contiguous),
		bindField("spread_job", &j.Spread, &set.Spread),
		bindField("threads_per_core", &j.ThreadsPerCore, &set.ThreadsPerCore),
		bindField("sockets_per_node", &j.SocketsPerNode, &set.SocketsPerNode),
		bindField("cores_per_socket", &j.CoresPerSocket, &set.CoresPerSocket),
		bindField("ntasks_per_socket", &j.TasksPerSocket, &set.TasksPerSocket),
		bindField("disable_binding", &j.DisableBinding, &set.DisableBinding),
		bindField("hints", &j.Hints, &set.Hints),
		bindField("begin", &j.Begin, &set.Begin),
		bindField("deadline", &j.Deadline, &set.Deadline),
		bindField("time_min_seconds", &j.TimeMinSeconds, &set.TimeMinSeconds),
		bindField("dependency", &j.Dependency, &set.Dependency),
		bindField("kill_on_invalid_dep", &j.KillOnInvalidDep, &set.KillOnInvalidDep),
		bindField("hold", &j.Hold, &set.Hold),
		bindField("priority", &j.Priority, &set.Priority),
		bindField("requeue", &j.Requeue, &set.Requeue),
		bindField("no_requeue", &j.NoRequeue, &set.NoRequeue),
		bindField("no_kill", &j.NoKill, &set.NoKill),
		bindField("signal", &j.Signal, &set.Signal),
		bindField("signal_seconds", &j.SignalSeconds, &set.SignalSeconds),
		bindField("signal_batch", &j.SignalBatch, &set.SignalBatch),
		bindField("mail_type", &j.MailType, &set.MailType),
		bindField("mail_user", &j.MailUser, &set.MailUser),
		bindField("input", &j.Input, &set.Input),
		bindField("append", &j.Append, &set.Append),
		bindField("wckey", &j.WCKey, &set.WCKey),
	}
}

type jobField interface {
	read(job json.Value)
	appendAmended(out []byte) []byte
	amendIfChanged(old jobField)
}

type boundField[T any] struct {
	name    string
	value   *T
	amended **T
}

func bindField[T any](name string, value *T, amended **T) jobField {
	return &boundField[T]{name, value, amended}
}

func (f *boundField[T]) read(job json.Value) {
	v := job.Get(f.name)
	switch to := any(f.value).(type) {
	case *string:
		*to = v.Text("")
	case *[]string:
		*to = v.Texts()
	case *bool:
		*to = v.Bool(false)
	case *uint32:
		*to = uint32(v.Uint(0))
	case *uint64:
		*to = v.Uint(0)
	case *int64:
		*to = v.Int(0)
	}
}

func (f *boundField[T]) appendAmended(out []byte) []byte {
	if *f.amended == nil {
		return out
	}
	return appendJobValue(json.AppendField(out, f.name), **f.amended)
}

func (f *boundField[T]) amendIfChanged(old jobField) {
	before, after := any(*old.(*boundField[T]).value), any(*f.value)
	if list, isList := after.([]string); isList && !slices.Equal(list, before.([]string)) || !isList && before != after {
		*f.amended = new(*f.value)
	}
}

func appendJobValue(out []byte, value any) []byte {
	switch v := value.(type) {
	case string:
		return json.AppendString(out, v)
	case bool:
		return strconv.AppendBool(out, v)
	case uint32:
		return strconv.AppendUint(out, uint64(v), 10)
	case uint64:
		return strconv.AppendUint(out, v, 10)
	case int64:
		return strconv.AppendInt(out, v, 10)
	}
	out = append(out, '[')
	for i, item := range value.([]string) {
		if i > 0 {
			out = append(out, ',')
		}
		out = json.AppendString(out, item)
	}
	return append(out, ']')
}

func appendAmendment(out []byte, set *abi.Amendment) []byte {
	for _, f := range jobFields(&abi.Submission{}, set) {
		out = f.appendAmended(out)
	}
	return bindField("environment", nil, &set.Environment).appendAmended(out)
}

func readSubmission(v json.Value) abi.Submission {
	job := abi.Submission{
		ArrayElements: uint32(v.Get("array_elements").Uint(0)), Environment: v.Get("environment").Texts(),
		PartitionList: v.Get("partition_list").Text(""), EffectiveGres: v.Get("effective_gres").Text(""),
		Given: v.Get("given").Texts(),
	}
	for _, f := range jobFields(&job, &abi.Amendment{}) {
		f.read(v)
	}
	return job
}
