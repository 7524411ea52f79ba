package activation

import (
	"context"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/sdk/abi"
)

// Update describes a request to change one job.
type Update struct {
	Old     *core.Job
	Changes core.JobChanges
	User    string // the caller
	UID     uint32
	Role    core.Role
}

// updatableFields are the fields that core.UpdateJobs can change.
var updatableFields = strings.Fields(`job_name comment partition account qos time_seconds nice constraint nodelist
	exclude reservation begin deadline dependency nodes max_nodes ntasks cpus_per_task mem_mib mem_per_cpu_mib mem_per_gpu_mib
	ntasks_per_node mincpus cpus_per_gpu gres gres_per_task gres_per_job licenses exclusive admin_comment`)

// AdmitUpdate is Admit for a job with an update applied. It refuses amendments that an update cannot carry.
func (r *Registry) AdmitUpdate(ctx context.Context, u Update, job *core.Submission) (notes []string, err error) {
	c := &candidate{}
	notes, err = r.admit(ctx, job, func(bool) *candidate {
		old := *u.Old.Spec
		old.Array = describedArray(old.Array)
		c = &candidate{
			user: job.Spec.User, job: job, given: plugin.ChangedFields(&core.Submission{}, job),
			update: &abi.Update{
				JobID: uint64(u.Old.ID), State: u.Old.State.String(), Held: u.Old.Held != core.NotHeld,
				Priority: u.Old.Priority, Starts: u.Old.Attempt, Submitted: u.Old.SubmittedAt.UnixMilli(),
				Old: plugin.Submission(&core.Submission{Spec: old}), Fields: updatedFields(&u.Changes),
				User: u.User, UID: u.UID, Operator: u.Role >= core.RoleOperator,
			},
		}
		return c
	})
	if err == nil && !c.readsHints && u.Changes.Partition != nil {
		notes = append(notes, r.hintWarnings(&job.Spec)...)
	}
	return notes, err
}

func updatedFields(c *core.JobChanges) (fields []string) {
	size := &c.Size
	for field, set := range map[string]bool{
		"job_name": c.Name != nil, "comment": c.Comment != nil, "partition": c.Partition != nil,
		"time_seconds": c.TimeLimit != nil, "nice": c.Nice != nil, "array": c.MaxAtOnce != nil,
		"account": c.Account != nil, "qos": c.QOS != nil, "constraint": c.Constraint != nil,
		"nodelist": c.NodeList != nil, "exclude": c.Exclude != nil, "begin": c.Begin != nil, "deadline": c.End != nil,
		"dependency": c.Dependencies != nil, "reservation": c.Reservation != nil,
		"nodes": size.Nodes != nil, "max_nodes": size.MaxNodes != nil, "ntasks": size.Tasks != nil || size.CPUs != nil,
		"cpus_per_task": size.CPUsPerTask != nil || size.CPUs != nil, "ntasks_per_node": size.TasksPerNode != nil,
		"mincpus": size.CPUsPerNode != nil, "mem_mib": size.MemoryMiB != nil, "mem_per_cpu_mib": size.MemPerCPU != nil,
		"gres": size.Gres != nil, "gres_per_job": size.GresPerJob != nil, "gres_per_task": size.GresPerTask != nil,
		"licenses": size.Licenses != nil, "requeue": c.Requeue != nil, "output": c.Output != nil, "error": c.Error != nil,
		"mail_user": c.MailTo != nil, "time_min_seconds": c.MinTimeSeconds != nil, "admin_comment": c.AdminComment != nil,
	} {
		if set {
			fields = append(fields, field)
		}
	}
	slices.Sort(fields)
	return fields
}

// amendUpdate checks a rule's amendments to an update and records them for the next rule. Unless the rule handles
// updates as such, it amends a name or comment only if the update sets it: a tag would otherwise be added again.
func (c *candidate) amendUpdate(rule string, amended *core.Submission, handlesUpdates bool) error {
	if !handlesUpdates && !slices.Contains(c.update.Fields, "job_name") {
		amended.Spec.Name = c.job.Spec.Name
	}
	if !handlesUpdates && !slices.Contains(c.update.Fields, "comment") {
		amended.Spec.Comment = c.job.Spec.Comment
	}
	changed := plugin.ChangedFields(c.job, amended)
	for _, field := range changed {
		throttled := field == "array" && sameIndices(c.job.Spec.Array, amended.Spec.Array)
		if c.update.State == core.JobPending.String() && !throttled && !slices.Contains(updatableFields, field) {
			return core.Errorf(core.Denied,
				"admission rule %s amends %s, which cannot change after submission: cancel the job and submit it again", rule, field)
		}
	}
	c.update.Fields = union(c.update.Fields, changed)
	return nil
}

func sameIndices(a, b *core.ArraySpec) bool {
	return a != nil && b != nil && slices.Equal(a.Indices.Ranges(), b.Indices.Ranges())
}
