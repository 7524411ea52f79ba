package plugin

import (
	"os/user"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/abi"
)

// Submission converts a job to its ABI form, without the environment and the list of given fields.
// See AdmissionRequest for a complete request.
func Submission(s *core.Submission) abi.Submission {
	spec, terms := &s.Spec, s.Spec.On()
	shown := abi.Submission{
		Partition:        spec.Partition,
		PartitionList:    terms.Partitions,
		JobName:          spec.Name,
		Account:          spec.Account,
		QOS:              spec.QOS,
		Comment:          spec.Comment,
		Nodes:            spec.Nodes,
		Tasks:            spec.Tasks,
		CPUsPerTask:      spec.CPUsPerTask,
		MemoryMiB:        spec.MemoryMiB,
		MemPerCPU:        spec.MemPerCPU,
		TimeSeconds:      uint64(spec.TimeLimit / time.Second),
		Nice:             spec.Nice,
		WorkDir:          spec.WorkDir,
		Output:           spec.Output,
		Error:            spec.Error,
		MaxNodes:         spec.MaxNodes,
		TasksPerNode:     terms.TasksPerNode,
		MinCPUs:          terms.CPUsPerNode,
		Overcommit:       terms.Overcommit,
		Exclusive:        spec.Exclusive,
		ExclusiveUser:    terms.ExclusiveUser,
		Gres:             string(spec.Gres),
		GresPerTask:      string(terms.GresPerTask),
		GresPerJob:       string(terms.GresPerJob),
		CPUsPerGPU:       terms.CPUsPerGPU,
		MemPerGPU:        terms.MemPerGPU,
		TmpMiB:           terms.TmpMiB,
		Licenses:         string(terms.Licenses),
		Constraint:       terms.Constraint,
		Prefer:           terms.Prefer,
		NodeList:         terms.NodeList,
		Exclude:          terms.Exclude,
		Reservation:      terms.Reservation,
		Contiguous:       terms.Contiguous,
		Spread:           terms.Spread,
		ThreadsPerCore:   terms.Layout.ThreadsPerCore,
		SocketsPerNode:   terms.Layout.Sockets,
		CoresPerSocket:   terms.Layout.CoresPerSocket,
		TasksPerSocket:   terms.Layout.TasksPerSocket,
		DisableBinding:   terms.Layout.IgnoreGPUs,
		Begin:            unixMilli(terms.Begin),
		Deadline:         unixMilli(terms.End),
		TimeMinSeconds:   uint64(terms.MinTime / time.Second),
		KillOnInvalidDep: terms.EndIfInvalid,
		Hold:             spec.Hold,
		Priority:         terms.Priority,
		Requeue:          spec.Requeue,
		NoRequeue:        spec.NoRequeue,
		NoKill:           terms.NoKill,
		SignalSeconds:    uint64(terms.Notice / time.Second),
		SignalBatch:      terms.ToScript,
		MailType:         terms.MailOn,
		MailUser:         terms.MailTo,
		Input:            terms.Input,
		Append:           terms.Append,
		WCKey:            terms.WCKey,
		Dependency:       formatDependencies(terms),
		Signal:           uint32(terms.Signal),
		Hints:            terms.Hints,
		EffectiveGres:    string(spec.PerNode(max(spec.Nodes, 1)).Gres),
		Script:           string(s.Payload.Script),
		Argv:             s.Payload.Argv,
	}
	if spec.Array != nil {
		shown.Array, shown.ArrayElements = spec.Array.Description, spec.Array.Indices.Len()
	}
	return shown
}

// AdmissionRequest builds the request that a rule with the given manifest inputs gets for a new job, as submitted.
// It has no partitions or reservations. A job without a partition gets core.DefaultPartition.
func AdmissionRequest(s *core.Submission, inputs []string, now time.Time) *abi.AdmissionRequest {
	r := AdmissionContext(&s.Spec, inputs, now)
	r.Job = Submission(s)
	r.Job.Given = GivenFields(s)
	if r.Job.Partition == "" {
		r.Job.Partition = core.DefaultPartition
	}
	if slices.Contains(inputs, abi.InputEnvironment) {
		r.Job.Environment = s.Payload.Environment
	}
	return r
}

// AdmissionContext is [AdmissionRequest] without the job.
func AdmissionContext(spec *core.JobSpec, inputs []string, now time.Time) *abi.AdmissionRequest {
	_, offset := now.Zone()
	r := &abi.AdmissionRequest{Now: now.UnixMilli(), UTCOffset: int32(offset), User: spec.User, UID: spec.UID, GID: spec.GID}
	if slices.Contains(inputs, abi.InputGroups) {
		r.Groups = groupNames(spec.UID, spec.GID)
	}
	return r
}

// groupNames returns the job's group and then the user's other groups on this machine. A group without a name is
// listed by its number.
func groupNames(uid, gid uint32) []string {
	groups := []string{strconv.FormatUint(uint64(gid), 10)}
	if account, err := user.LookupId(strconv.FormatUint(uint64(uid), 10)); err == nil {
		others, _ := account.GroupIds() // on failure, the job's group is all that is known
		groups = append(groups, slices.DeleteFunc(others, func(id string) bool { return id == groups[0] })...)
	}
	for i, id := range groups {
		if group, err := user.LookupGroupId(id); err == nil {
			groups[i] = group.Name
		}
	}
	return groups
}

func formatDependencies(terms *core.Terms) string {
	items := make([]string, len(terms.Dependencies))
	for i, d := range terms.Dependencies {
		items[i] = d.String()
	}
	if terms.AnyOf {
		return strings.Join(items, "?")
	}
	return strings.Join(items, ",")
}

func unixMilli(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMilli()
}
