package api

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
)

// hiddenPartitions returns the partitions that Slurm's commands list for a caller only on request: those that are
// hidden, and those that the caller's groups may not use. It is not access control.
func (s *Server) hiddenPartitions(view *state.View, id identity) (names []string) {
	if id.Role >= core.RoleOperator {
		return nil
	}
	job := core.JobSpec{UID: id.UID, GID: id.GID}
	job.Terms = &core.Terms{Groups: s.groupsOf(view, &job)}
	for _, p := range view.Rules().Spec().Partitions {
		if p.Hidden || len(p.Allow.Groups) > 0 && !job.InGroup(p.Allow.Groups) {
			names = append(names, p.Name)
		}
	}
	return names
}

// withoutHidden removes the jobs that have only hidden partitions.
func withoutHidden(jobs []*core.Job, hidden []string) []*core.Job {
	if len(hidden) == 0 {
		return jobs
	}
	visible := func(partition string) bool { return !slices.Contains(hidden, partition) }
	return slices.DeleteFunc(jobs, func(job *core.Job) bool {
		return !visible(job.Spec.Partition) && (job.State != core.JobPending || !slices.ContainsFunc(job.Spec.Partitions(), visible))
	})
}
