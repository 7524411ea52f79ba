package api

import (
	"context"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/history"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// archivePage is the number of jobs or steps in one query of the archive.
const archivePage = 5000

// recovers reports whether a restore rebuilds a lost cluster with the results that it had after the save.
func recovers(c core.RestoreState) bool { return c.ClusterID != "" && !c.Rerun }

// recordsSince returns what is known of the jobs that had started in a snapshot. For a rebuild, it adds all attempts that
// have ended since, and asks the archive too.
func (s *Server) recordsSince(ctx context.Context, saved *state.View, c core.RestoreState) (later []*core.Job, _ error) {
	view := s.config.View()
	if s.config.Imports == nil || saved == nil {
		return nil, nil
	}
	own := s.config.Imports.History
	if err := own.AwaitComplete(ctx, view.Index()); err != nil {
		return nil, err
	}
	later, err := own.Since(saved)
	if err != nil || !recovers(c) {
		return later, err
	}
	add := func(job *core.Job) {
		if job.Imported() == "" {
			later = append(later, job)
		}
	}
	ended := history.Filter{Since: saved.Time(), Attempts: true}
	if err := own.Each(ended, add); err != nil || s.config.Archive == nil {
		return later, err
	}
	filters := []history.Filter{ended}
	var unsettled []core.JobID // an end that was reported after the save may lie before it
	for job := range saved.Unsettled() {
		unsettled = append(unsettled, job.ID)
	}
	for ids := range slices.Chunk(unsettled, archivePage) {
		filters = append(filters, history.Filter{IDs: ids, Attempts: true})
	}
	for _, filter := range filters {
		if err := s.config.Archive.Each(ctx, filter, add); err != nil {
			return nil, core.Refuse(core.Conflict, "restore_archive_unavailable", err)
		}
	}
	started, err := s.startsInArchive(ctx, saved, later)
	return append(later, started...), err
}

// startsInArchive returns a record for each saved job that must not start twice, and of which the archive has only steps.
func (s *Server) startsInArchive(ctx context.Context, saved *state.View, ended []*core.Job) (records []*core.Job, _ error) {
	recorded := map[core.JobID]bool{}
	for _, job := range ended {
		recorded[job.ID] = recorded[job.ID] || !job.QueuedAgain()
	}
	var waiting []core.JobID
	for job := range saved.Pending() {
		if job.Spec.NoRequeue && !recorded[job.ID] {
			waiting = append(waiting, job.ID)
		}
	}
	err := s.eachArchivedStepPage(ctx, waiting, func(steps []core.Step) error {
		for _, step := range steps {
			job := saved.Job(step.Job)
			nodes, _ := core.ExpandHosts(step.Nodes) // FoldHosts has made the list
			isLater := step.JobSubmittedAt.Equal(job.SubmittedAt) && step.StartedAt.After(saved.Time())
			if record := state.StartedOnce(job, step.Attempt, step.StartedAt, nodes); record != nil && isLater && !recorded[job.ID] {
				records, recorded[job.ID] = append(records, record), true
			}
		}
		return nil
	})
	return records, err
}

// restoreArchived gives the history of every controller what the state does not pass on: the steps of the jobs, and the
// ends of those that were cancelled while they waited after a requeue.
func (s *Server) restoreArchived(ctx context.Context, jobs []*core.Job) error {
	var waited []*wire.ImportedJob
	for _, job := range jobs {
		if job.StartedAt.IsZero() && job.Attempt > 0 {
			waited = append(waited, &wire.ImportedJob{Job: wire.FromJob(job)})
		}
	}
	for some := range slices.Chunk(waited, archivePage/10) {
		if _, err := (historyService{server: s}).storeEverywhere(ctx, s.config.Imports, &wire.ImportBatch{Own: some}); err != nil {
			return err
		}
	}
	return s.restoreArchivedSteps(ctx, jobs)
}

// restoreArchivedSteps adds the steps of some jobs from the archive to the history of every controller.
func (s *Server) restoreArchivedSteps(ctx context.Context, jobs []*core.Job) error {
	var all []core.JobID
	for _, job := range jobs {
		all = append(all, job.ID)
	}
	slices.Sort(all)
	return s.eachArchivedStepPage(ctx, slices.Compact(all), func(steps []core.Step) error {
		batch := &wire.ImportBatch{}
		for i := range steps {
			batch.OwnSteps = append(batch.OwnSteps, wire.FromStep(&steps[i]))
		}
		_, err := historyService{server: s}.storeEverywhere(ctx, s.config.Imports, batch)
		return err
	})
}

// eachArchivedStepPage reads the steps of some jobs from the archive, if there is one. A page repeats the last step before it.
func (s *Server) eachArchivedStepPage(ctx context.Context, jobs []core.JobID, do func([]core.Step) error) error {
	if s.config.Steps == nil || s.config.Steps.Archive == nil {
		return nil
	}
	for ids := range slices.Chunk(jobs, archivePage) {
		for from, more := (core.StepKey{}), true; more; {
			var steps []core.Step
			var err error
			if steps, more, err = s.config.Steps.Archive.Steps(ctx, ids, from, archivePage); err != nil {
				return core.Refuse(core.Conflict, "restore_archive_unavailable", err)
			}
			if len(steps) == 0 {
				break
			}
			if err := do(steps); err != nil {
				return err
			}
			from = steps[len(steps)-1].StepKey
		}
	}
	return nil
}
