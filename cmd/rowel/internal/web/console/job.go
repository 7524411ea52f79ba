package console

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

type jobPage struct {
	Pager     // of the elements, or else of the steps
	ID        string
	Job       *core.Job
	Whole     bool        // an array or heterogeneous job
	Elements  []*core.Job // of a whole
	Counts    *arrayCounts
	Attempts  []*core.Job // all, if there were several
	Steps     []view.Record
	Why       core.Explanation
	Diagnosis *diagnosis // nil: it has nothing to say
	Rerun     *core.Job  // the caller's latest; nil: none
	Size      slurmfmt.TRES
	Gauges    []gauge
	Usage     *usageOverTime
	Source    *jobSource // nil: the caller may not read it

	Own     bool // the caller may control it and read its output
	Actions jobActions
}

// gauge compares use with a request.
type gauge struct {
	Name, Text  string
	Used, Total float64 // Total is 0 without a limit
}

func jobDetail(r *request) (any, error) {
	id := r.http.PathValue("id")
	all, err := r.records(id)
	if err != nil {
		return nil, err
	}
	job, c := all.jobs[0], r.Caller
	page := &jobPage{ID: id, Job: job, Whole: all.whole, Size: slurmfmt.Requested(job)}
	page.Own = c.Role >= core.RoleOperator || c.Role >= core.RoleUser && (c.User == job.Spec.User || c.Coordinator)
	source, allowed, err := r.source(all)
	if err != nil {
		r.Notes = append(r.Notes, "Script: "+err.Error())
	} else if allowed {
		page.Source = describeSource(source, all)
	}
	page.Actions = r.offerActions(all, source)
	if page.Actions.Hold || page.Actions.Release {
		page.Why = r.explain(id, all.ref)
	}
	if at := slices.IndexFunc(all.jobs, func(j *core.Job) bool { return failed(j.State) }); at >= 0 && r.submitted(job) {
		page.Rerun = r.ownReruns().Latest(all.jobs[at])
	}
	if all.whole {
		return page, page.listElements(r, all)
	}
	if page.Attempts = all.attempts; len(job.Placements) == 0 {
		return page, nil
	}
	if len(all.attempts) > 0 {
		page.Attempts = append(slices.Clip(all.attempts), job)
	}
	steps := r.steps(job)
	page.Size, page.Usage = slurmfmt.Allocated(job), r.usageOverTime(job)
	page.Steps, page.Pager = paginate(r, steps)
	page.Diagnosis = r.diagnose(id, all.ref, job)
	page.measure(steps, r.Now)
	return page, nil
}

// Kind names what the page shows.
func (p *jobPage) Kind() string {
	switch {
	case !p.Whole:
		return "job"
	case p.Job.HetLeader() != 0:
		return "heterogeneous job"
	}
	return "array"
}

// Components returns the IDs of all components of a heterogeneous job, such as 7+1.
func (p *jobPage) Components() (ids []string) {
	for offset := range p.Job.Spec.On().HetSize {
		ids = append(ids, core.JobRef{ID: p.Job.HetLeader(), Offset: &offset}.String())
	}
	return ids
}

func (r *request) explain(id string, ref core.JobRef) core.Explanation {
	why := fromLeader(r, "Pending reason", r.private("explain", id), func(ctx context.Context, c *client.Client) (core.Explanation, error) {
		return c.Explain(ctx, ref)
	})
	if why.Job == nil || why.Job.Held != 0 || !why.Expected.At.IsZero() {
		return why
	}
	for _, start := range fromLeader(r, "Expected start", r.private("expected"), func(ctx context.Context, c *client.Client) ([]core.ExpectedStart, error) {
		return c.Expected(ctx)
	}) {
		if start.Job == why.Job.ID {
			why.Expected = start
		}
	}
	return why
}

func (r *request) steps(job *core.Job) []view.Record {
	key := r.private("steps", job.ID, job.State)
	list := fromLeader(r, "Steps and live usage", key, func(ctx context.Context, c *client.Client) (client.StepList, error) {
		return c.Steps(ctx, client.StepFilter{Jobs: []core.JobID{job.ID}, Batch: true})
	})
	if len(list.UnreachableNodes) > 0 {
		r.Notes = append(r.Notes, "Running steps are missing, because "+core.FoldHosts(list.UnreachableNodes)+" did not answer.")
	}
	return view.StepRecords(job, list.Steps)
}

// measure counts as seff does.
func (p *jobPage) measure(steps []view.Record, now time.Time) {
	job, ran := p.Job, p.Job.Ran(now)
	cpu, memory := view.UsageOf(job, steps)
	busy, asked := ratio(cpu, ran), float64(p.Size.MemoryMiB<<20)
	of := func(used string, limited bool, total string) string {
		if limited {
			return used + " of " + total
		}
		return used + ", no limit"
	}
	limit := job.Spec.TimeLimit
	p.Gauges = []gauge{
		{"Time", of(duration(ran), limit != core.Unlimited, duration(limit)), ran.Seconds(), limit.Seconds()},
		{"Busy CPUs, mean", fmt.Sprint(number(busy), " of ", p.Size.CPUs), busy, float64(p.Size.CPUs)},
		{"Memory, peak", of(size(float64(memory)), asked > 0, size(asked)), float64(memory), asked},
	}
	gpu := job.GPUUsage()
	percent := uint64(gpu.MeanPercent)
	for _, s := range steps {
		if u := s.Step.Usage.GPUUtilization; s.Step.State == core.JobRunning && u.MaxNode != "" {
			gpu.HasPercent, percent = true, max(percent, u.Total)
		}
	}
	if busy := float64(percent) / 100; gpu.HasPercent {
		p.Gauges = append(p.Gauges, gauge{"Busy GPUs", number(busy) + " of " + number(gpusOf(job)), busy, gpusOf(job)})
	}
}
