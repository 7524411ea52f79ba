package api

import (
	"context"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/wire"
)

// access is what a caller sees of jobs.
type access struct {
	identity
	rules *cluster.Rules
}

func (s *Server) jobAccessOf(ctx context.Context) access {
	return access{callerOf(ctx), s.config.View().Rules()}
}

// owns reports whether the caller may act on a job, and see its script and its output.
func (v access) owns(job *core.Job) bool {
	return v.Role >= core.RoleOperator || v.UID != noID && v.UID == job.Spec.UID || v.rules.Coordinates(v.User, job.Spec.Account) ||
		v.onOwnNode(job)
}

// checkRefVisible returns why the caller may not know of the jobs that a reference names, or nil.
func (s *Server) checkRefVisible(ctx context.Context, ref core.JobRef) error {
	jobs, err := s.resolve(ctx, s.config.View(), ref)
	if err != nil {
		return err
	}
	return s.jobAccessOf(ctx).checkVisible(jobs)
}

// checkOutputAccess returns why the caller may not see what a job reads and writes, or nil.
func (v access) checkOutputAccess(job *core.Job) error {
	if v.owns(job) {
		return nil
	}
	return core.Refuse(core.Denied, "output_denied", job.DisplayID())
}

// seesFullRecord reports whether the caller sees all of a job's record.
func (v access) seesFullRecord(job *core.Job) bool {
	return v.rules.Spec().Rights.OthersJobs == "" || v.owns(job)
}

// checkVisible returns why the caller may not know of jobs that they name, or nil.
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

// seesUsage reports whether the caller may know what a user's jobs in an account take; an empty
// user stands for everybody's together.
func (v access) seesUsage(user, account string) bool {
	return user == "" || user == v.User || v.rules.Spec().Rights.OthersJobs == "" || v.Role >= core.RoleOperator || v.rules.Coordinates(v.User, account)
}

// visibleRecords returns the records of jobs as the caller may see them.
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

// fullRecord returns a job that the caller sees whole. Its command line is as private as its output.
func (v access) fullRecord(job *core.Job) *wire.Job {
	m := wire.FromJob(job)
	if job.Spec.From().Line != "" && (v.Role < core.RoleUser || !v.owns(job)) {
		omitCommandLine(m)
	}
	return m
}

func omitCommandLine(m *wire.Job) {
	m.Spec.CommandLine = ""
	if m.NextSpec != nil {
		m.NextSpec.CommandLine = ""
	}
}

// redacted returns a record that tells what a job takes, and not whose it is or what for.
func redacted(job *core.Job) *wire.Job {
	m := wire.FromJob(job)
	m.Message, m.Coded, m.CancelledBy, m.RequeuedBy, m.Awaits = "", nil, "", "", nil
	m.NextHeldBy, m.NextSpec, m.Imported = "", nil, string(job.Imported().Resources())
	spec := m.Spec
	spec.Name, spec.User, spec.Account, spec.Comment = "", "", "", ""
	spec.Uid, spec.Gid, spec.Command, spec.SubmitHost, spec.CommandLine = noID, noID, "", "", ""
	spec.WorkDir, spec.Output, spec.Error, spec.GpuBinding, spec.Terms = "", "", "", "", nil
	if on := job.Spec.On(); on.GresPerJob != "" || on.GresPerTask != "" {
		spec.Terms = &wire.Terms{GresPerJob: string(on.GresPerJob), GresPerTask: string(on.GresPerTask)}
	}
	return m
}
