package console

import (
	"cmp"
	"context"
	"slices"

	"github.com/rowelhq/rowel/cmd/rowel/internal/web/jobform"
	"github.com/rowelhq/rowel/cmd/rowel/internal/web/readcache"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/wire"
)

// records is what the queue and the history have of the job, array or heterogeneous job that an address names.
type records struct {
	ref      core.JobRef
	jobs     []*core.Job         // in the order of their indices or offsets; never empty
	whole    bool                // an array or heterogeneous job
	payload  *core.Payload       // nil: the queue no longer has it, or the caller may not read it
	queued   map[core.JobID]bool // the records that the queue has; known only with the payload
	attempts []*core.Job         // the earlier ones of a single job, oldest first
}

// personal is the key of a result with scripts or command lines, which only some may read.
func (r *request) personal(parts ...any) readcache.Read {
	c := r.Caller
	return public(append(parts, c.User, c.UID, c.Role, c.Coordinator, c.OthersJobs)...)
}

func parseJob(id string) (core.JobRef, error) {
	ref, err := notation.ParseJob(id)
	if err != nil {
		return ref, core.Errorf(core.NotFound, "%w", err)
	}
	return ref, nil
}

func (r *request) jobRef() (core.JobRef, error) { return parseJob(r.http.PathValue("id")) }

// records returns a shared result, which must not be modified.
func (r *request) records(id string) (*records, error) {
	ref, err := parseJob(id)
	if err != nil {
		return nil, err
	}
	return read(r, r.replicated(r.personal("job", id)), func(c *client.Client) (*records, error) {
		return readRecords(r.ctx, c, ref, r.stale())
	})
}

// readRecords reads the queue first, because a job passes from there to the history.
func readRecords(ctx context.Context, c *client.Client, ref core.JobRef, stale bool) (*records, error) {
	jobs, payload, err := c.Job(ctx, ref, stale)
	if err != nil || len(jobs) == 0 {
		return nil, cmp.Or(err, errNoPage)
	}
	first := jobs[0]
	all := &records{ref: ref, jobs: jobs, payload: payload, queued: map[core.JobID]bool{}}
	all.whole = len(jobs) > 1 || ref.Index == nil && ref.Offset == nil && (first.ArrayID == ref.ID || first.HetLeader() == ref.ID)
	if payload != nil && !all.whole && first.ArrayID != 0 && first.State.Terminal() { // the payload may be that of the others
		jobs, err = c.Jobs(ctx, client.JobFilter{IDs: []core.JobID{first.ID}, Stale: stale})
		if err != nil && core.KindOf(err) != core.NotFound {
			return nil, err
		}
	}
	for _, job := range jobs {
		all.queued[job.ID] = payload != nil
	}
	if !all.whole && first.Attempt <= 1 && (first.Attempt == 0 || len(first.Placements) > 0) {
		return all, nil
	}
	f := client.HistoryFilter{IDs: []core.JobID{ref.ID}, Limit: core.MaxArrayElements, Complete: true, Stale: stale}
	if !all.whole {
		f.IDs[0], f.Attempts = first.ID, true
	}
	past, _, err := c.History(ctx, f)
	all.add(slices.DeleteFunc(past, func(j *core.Job) bool { return (j.Imported() == "") != (first.Imported() == "") }))
	return all, err
}

// add takes the elements that have left the queue, or a single job's earlier attempts.
func (all *records) add(past []*core.Job) {
	first, known := all.jobs[0], map[core.JobID]bool{}
	for _, job := range all.jobs {
		known[job.ID] = true
	}
	for _, job := range past {
		switch {
		case all.whole && !known[job.ID] && job.State.Terminal():
			all.jobs, known[job.ID] = append(all.jobs, job), true
		case !all.whole && job.ID == first.ID && job.QueuedAgain() && len(job.Placements) > 0 &&
			(job.Attempt != first.Attempt || len(first.Placements) == 0):
			all.attempts = append(all.attempts, job)
		}
	}
	slices.SortFunc(all.attempts, func(a, b *core.Job) int { return cmp.Compare(a.Attempt, b.Attempt) })
	slices.SortFunc(all.jobs, func(a, b *core.Job) int {
		return cmp.Or(cmp.Compare(a.FirstIndex(), b.FirstIndex()), cmp.Compare(a.ID, b.ID))
	})
}

// source returns what was submitted, and whether the controller lets the caller read it.
func (r *request) source(all *records) (source jobform.Source, allowed bool, _ error) {
	defer func() { source.Site = r.siteOptions }()
	first, components := all.jobs[0], all.jobs[:1]
	if first.HetLeader() != 0 {
		components = all.jobs
	}
	switch c := r.Caller; {
	case c.Role < core.RoleUser:
		return jobform.Source{}, false, nil
	case all.payload != nil:
		return jobform.NewSource(components, *all.payload), true, nil
	case c.Role < core.RoleOperator && c.User != first.Spec.User || c.Leader == "": // a refusal would enter the audit log
		return jobform.NewSource(components, core.Payload{}), first.Spec.From().Line != "", nil
	}
	for _, job := range all.jobs { // the history may keep only the scripts of recent failures
		if job.ArrayID != 0 && failed(job.State) && (!failed(first.State) || job.EndedAt.After(first.EndedAt)) {
			first = job
		}
	}
	stored, err := read(r, r.replicated(r.personal("script", first.ID)), func(c *client.Client) (*wire.JobScript, error) {
		ctx, cancel := context.WithTimeout(r.ctx, leaderTimeout)
		defer cancel()
		stored, err := c.Script(ctx, core.JobRef{ID: first.ID}, first.SubmittedAt)
		if core.KindOf(err) == core.Denied {
			return nil, nil
		}
		return stored, err
	})
	environment := slices.Concat(stored.GetEnvironment(), stored.GetRerunEnvironment()) // it has one of them
	source = jobform.NewSource(components, core.Payload{Script: stored.GetScript(), Environment: jobform.SplitEnvironment(environment)})
	source.Omitted = stored.GetOmitted()
	return source, stored != nil, err
}

// submitted reports whether the caller may submit a job again. Nobody else may, as its script would run as them.
func (r *request) submitted(job *core.Job) bool {
	return r.Caller.Role >= core.RoleUser && r.Caller.User == job.Spec.User && !job.Interactive
}
