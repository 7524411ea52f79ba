package queue

import (
	"context"
	"errors"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/hostfunc"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmlive"
	"github.com/rowelhq/rowel/core"
)

// Job is a job, an array or a heterogeneous job that is pending in Slurm.
type Job struct {
	ID       core.JobID
	Adoption core.Adoption // its Parts are the submissions
	Stays    error         // why it cannot move; then Adoption may be empty

	records  []*record // all that are pending or, once the import has held some, those
	unheld   []*record // the other pending ones
	included []*record // those in Adoption
	source   source
	notes    []string
}

// Pending converts Slurm's pending jobs, by ID, except those that have moved. It makes every assumption of
// --queue-assume, and changes nothing.
func Pending(ctx context.Context, run *move.Run) ([]*Job, error) {
	r := &reader{run: run.Slurm.Run, site: siteOf(ctx, run), hosts: hostsOf(ctx, run), assume: Assumptions()}
	records, err := readQueue(ctx, r.run)
	if err != nil {
		return nil, err
	}
	if err := renameUsers(ctx, run, records); err != nil {
		return nil, err
	}
	jobs := pendingJobs(slices.DeleteFunc(records, func(r *record) bool { return r.mark().cluster != "" }))
	return jobs, r.read(ctx, jobs)
}

func siteOf(ctx context.Context, run *move.Run) batch.Site {
	return sync.OnceValues(func() ([]core.SiteOption, error) { return run.Rowel.SiteOptions(ctx) })
}

func hostsOf(ctx context.Context, run *move.Run) func(string) (string, error) {
	return func(list string) (string, error) { return hostfunc.Expand(ctx, run.Rowel, list) }
}

// pendingJobs groups the pending records by job.
func pendingJobs(records []*record) (jobs []*Job) {
	byID := map[core.JobID][]*record{}
	for _, r := range records {
		if jobState(r.get("State")) == core.JobPending {
			byID[r.whole()] = append(byID[r.whole()], r)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(byID)) {
		jobs = append(jobs, &Job{ID: id, records: byID[id]})
	}
	return jobs
}

// reader completes jobs with what scontrol and sacct print.
type reader struct {
	run      runner
	assume   []string
	site     batch.Site
	hosts    func(list string) (string, error) // see batch.Request.ExpandHosts
	patience time.Duration                     // how long to wait for slurmdbd to learn of new jobs

	config slurmlive.Settings  // once read
	saved  *slurmlive.JobState // nil: unreadable
}

func (r *reader) readConfig(ctx context.Context) error {
	if r.config != nil {
		return nil
	}
	out, err := r.run.Output(ctx, "", "scontrol", "show", "config")
	r.config = slurmlive.ParseSettings(out)
	return err
}

// read converts the jobs that are not known to stay.
func (r *reader) read(ctx context.Context, jobs []*Job) error {
	if jobs = movable(jobs); len(jobs) == 0 {
		return nil
	}
	if err := r.readConfig(ctx); err != nil {
		return err
	}
	deadline := time.Now().Add(r.patience)
	for part := range slices.Chunk(jobs, sacctBatch) {
		scripts, err := readScripts(ctx, r.run, idsOf(part))
		if err != nil {
			return err
		}
		for _, job := range part {
			job.source.script = scripts[job.ID]
			job.source.environment, job.source.unreadable = r.config.Environment(job.ID)
		}
		for missing := part; len(missing) > 0 && r.config["slurm_version"] >= "21"; {
			if err := r.readStored(ctx, missing); err != nil {
				return err
			}
			if r.saved == nil || slices.ContainsFunc(missing, r.arriving) {
				data, _ := os.ReadFile(r.config["statesavelocation"] + "/job_state") // a job that needs it says so
				r.saved = slurmlive.ParseJobState(data)
			}
			missing = slices.DeleteFunc(slices.Clone(missing), func(job *Job) bool { return !r.arriving(job) || time.Now().After(deadline) })
			if len(missing) > 0 {
				time.Sleep(time.Second / 2)
			}
		}
		if err := r.convert(ctx, part); err != nil {
			return err
		}
	}
	return nil
}

// arriving reports whether slurmdbd or slurmctld may still be about to store a job's submission.
func (r *reader) arriving(job *Job) bool {
	submitted := slurmlive.ParseTime(job.records[0].get("SubmitTime"))
	unstored := job.source.uid == 0 && job.source.line == "" ||
		job.source.environment == nil && strings.Contains(r.config["accountingstoreflags"], "job_env")
	incomplete := unstored && r.config.HasDatabase() || r.saved.Lacks(job.ID, submitted)
	return incomplete && job.records[0].number("BatchFlag") > 0 && time.Since(submitted) < time.Minute
}

var errArriving = errors.New("it is not yet in Slurm's accounting or saved state: repeat the import")

// convert sets the adoption of jobs from their records and their present details.
func (r *reader) convert(ctx context.Context, jobs []*Job) error {
	var records []*record
	for _, job := range jobs {
		records = append(records, job.records...)
	}
	all, err := readDetails(ctx, r.run, records)
	if err != nil {
		return err
	}
	for _, job := range jobs {
		c := &converter{source: job.source, details: all, saved: r.saved, assume: r.assume, site: r.site, hosts: r.hosts, now: time.Now().UTC()}
		job.Adoption, job.included, job.Stays = c.convert(job.records)
		if job.notes = c.notes; r.patience > 0 && r.arriving(job) {
			job.Stays = errArriving
		}
	}
	return nil
}

func movable(jobs []*Job) []*Job {
	return slices.DeleteFunc(slices.Clone(jobs), func(job *Job) bool { return job.Stays != nil })
}

func idsOf(jobs []*Job) (ids []core.JobID) {
	for _, job := range jobs {
		ids = append(ids, job.ID)
	}
	return ids
}
