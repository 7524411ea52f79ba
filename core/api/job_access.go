package api

import (
	"context"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/wire"
)

// jobAccess decides what one caller may see of jobs, and which it may change.
type access struct {
	identity
	rules *cluster.Rules
}

func (s *Server) jobAccessOf(ctx context.Context) access {
	return access{callerOf(ctx), s.config.View().Rules()}
}

// owns reports whether the caller may act on a job, and see its script and its output.
func (v access) owns(job *core.Job) bool {
	return v.Role >= core.RoleOperator || v.isOwner(job.Spec) || v.rules.Coordinates(v.User, job.Spec.Account) || v.onOwnNode(job)
}

// isOwner reports whether the caller has the job's account.
func (v access) isOwner(job *core.JobSpec) bool {
	return v.UID != noID && job.BelongsTo(v.UID, v.User, v.rules.Spec().UserAliases)
}

// hasSubmitted is isOwner for the history's secrets, for which a shared UID is not enough.
func (v access) hasSubmitted(job *core.Job) bool {
	return v.UID != noID && v.UID == job.Spec.UID && job.Spec.IsUser(v.User, v.rules.Spec().UserAliases)
}

// readsScript reports whether the caller may read a job's script, and with it the command lines of the job and its steps.
func (v access) readsScript(job *core.Job) bool {
	switch {
	case v.Role < core.RoleUser:
		return false
	case job.State.Terminal():
		return v.hasSubmitted(job) || v.Role >= core.RoleOperator
	}
	return v.owns(job)
}

// checkRefVisible is checkVisible for the jobs that a reference names.
func (s *Server) checkRefVisible(ctx context.Context, ref core.JobRef) error {
	jobs, err := s.resolve(ctx, s.config.View(), ref)
	if err != nil {
		return err
	}
	return s.jobAccessOf(ctx).checkVisible(jobs)
}

// checkOutputAccess returns a Denied error unless the caller may read a job's output.
func (v access) checkOutputAccess(job *core.Job) error {
	if v.owns(job) {
		return nil
	}
	return core.Refuse(core.Denied, "output_denied", job.DisplayID())
}

// seesFullRecord reports whether the caller may see all of a job's record.
func (v access) seesFullRecord(job *core.Job) bool {
	return v.rules.Spec().Rights.OthersJobs == "" || v.owns(job)
}

// checkVisible returns a Denied error if one of the jobs is hidden from the caller.
func (v access) checkVisible(jobs []*core.Job) error {
	if v.rules.Spec().Rights.OthersJobs != core.OthersHidden {
		return nil
	}
	for _, job := range jobs {
		if !v.owns(job) {
			return core.Refuse(core.Denied, "job_private", job.DisplayID())
		}
	}
	return nil
}

// seesUsage reports whether the caller may see a user's usage in an account. An empty user stands for the account's
// total.
func (v access) seesUsage(user, account string) bool {
	isPublic := user == "" || v.rules.Spec().Rights.OthersJobs == ""
	return isPublic || user == v.User || v.Role >= core.RoleOperator || v.rules.Coordinates(v.User, account)
}

// visibleRecords returns the jobs as the caller may see them: in full, redacted, or not at all.
func (v access) visibleRecords(jobs []*core.Job) []*wire.Job {
	messages := make([]*wire.Job, 0, len(jobs))
	for _, job := range jobs {
		if v.seesFullRecord(job) {
			messages = append(messages, v.fullRecord(job))
		} else if v.rules.Spec().Rights.OthersJobs == core.OthersRedacted {
			messages = append(messages, redacted(job))
		}
	}
	return messages
}

// fullRecord returns a job that the caller may see in full. Its command line is as private as its script.
func (v access) fullRecord(job *core.Job) *wire.Job {
	m := wire.FromJob(job)
	if !v.readsScript(job) {
		omitCommandLine(m)
	}
	return m
}

func omitCommandLine(m *wire.Job) {
	m.Spec.CommandLine = ""
	m.Imported = string(core.Columns(m.GetImported()).WithoutCommandLine())
	if m.NextSpec != nil {
		m.NextSpec.CommandLine = ""
	}
}

// redacted returns a job's record with its resources, but without its owner, names and paths.
func redacted(job *core.Job) *wire.Job {
	m := wire.FromJob(job)
	m.Message, m.Coded, m.CancelledBy, m.RequeuedBy, m.Awaits = "", nil, "", "", nil
	m.NextHeldBy, m.NextSpec, m.Imported = "", nil, string(job.Imported().Resources())
	spec := m.Spec
	spec.Name, spec.User, spec.Account, spec.Comment = "", "", "", ""
	spec.LaunchName = ""
	spec.Uid, spec.Gid, spec.Command, spec.SubmitHost, spec.CommandLine = noID, noID, "", "", ""
	spec.WorkDir, spec.Output, spec.Error, spec.GpuBinding, spec.Terms = "", "", "", "", nil
	if on := job.Spec.On(); on.GresPerJob != "" || on.GresPerTask != "" {
		spec.Terms = &wire.Terms{GresPerJob: string(on.GresPerJob), GresPerTask: string(on.GresPerTask)}
	}
	return m
}
