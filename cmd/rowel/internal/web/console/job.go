package console

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmerr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/web/auth"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

type jobPage struct {
	Pager    // of the elements, or else of the steps
	ID       string
	Job      *core.Job
	Elements []*core.Job // of a whole array or heterogeneous job
	Steps    []view.Record
	Why      core.Explanation
	Size     slurmfmt.TRES
	Gauges   []gauge

	Own                            bool // the caller may control it and read its output
	Hold, Release, Requeue, Cancel bool
}

// gauge compares use with a request.
type gauge struct {
	Name, Text  string
	Used, Total float64 // Total is 0 without a limit
}

func (r *request) jobRef() (core.JobRef, error) {
	ref, err := notation.ParseJob(r.http.PathValue("id"))
	if err != nil {
		return ref, core.Errorf(core.NotFound, "%w", err)
	}
	return ref, nil
}

func jobDetail(r *request) (any, error) {
	ref, err := r.jobRef()
	if err != nil {
		return nil, err
	}
	id := r.http.PathValue("id")
	jobs, err := read(r, r.replicated(r.private("job", id)), func(c *client.Client) ([]*core.Job, error) {
		jobs, _, err := c.Job(r.ctx, ref, r.stale())
		return jobs, err
	})
	if err != nil || len(jobs) == 0 {
		return nil, cmp.Or(err, errNoPage)
	}
	job := jobs[0]
	page := &jobPage{ID: id, Job: job, Size: slurmfmt.Requested(job)}
	page.offerActions(r.Caller, jobs)
	if page.Hold || page.Release {
		page.Why = r.explain(id, ref)
	}
	if len(jobs) > 1 || job.ArrayMaster() && ref.Index == nil {
		page.Elements, page.Pager = paginate(r, jobs)
	} else if len(job.Placements) > 0 {
		steps := r.steps(job)
		page.Size = slurmfmt.Allocated(job)
		page.Steps, page.Pager = paginate(r, steps)
		page.measure(steps, r.Now)
	}
	return page, nil
}

// Kind names what the page shows.
func (p *jobPage) Kind() string {
	switch {
	case p.Elements == nil:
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

func (p *jobPage) offerActions(c *auth.Caller, jobs []*core.Job) {
	p.Own = c.Role >= core.RoleOperator || c.Role >= core.RoleUser && (c.User == p.Job.Spec.User || c.Coordinator)
	for _, j := range jobs {
		pending := j.State == core.JobPending
		p.Hold, p.Release = p.Hold || pending && j.Held == 0, p.Release || pending && j.Held != 0
		part := j.HetLeader() != 0 && len(jobs) == 1 // a component is not requeued alone, nor cancelled before it starts
		p.Requeue = p.Requeue || j.State.Allocated() && !j.Interactive && !j.Spec.NoRequeue && !part
		p.Cancel = p.Cancel || !j.State.Terminal() && !(part && pending)
	}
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

func changeJob(r *request, action string) (string, error) {
	ref, err := r.jobRef()
	if err != nil {
		return "", err
	}
	var result core.Controlled
	switch c, job := r.Caller.Client, (core.JobSelection{Refs: []core.JobRef{ref}}); action {
	case "cancel":
		result, err = c.Cancel(r.ctx, job)
	case "hold":
		result, err = c.Hold(r.ctx, job, false)
	case "release":
		result, err = c.Release(r.ctx, job)
	case "requeue":
		result, err = c.Requeue(r.ctx, job, false)
	default:
		err = errNoPage
	}
	if refusal := cmp.Or(result.Errors...); refusal != nil { // older controllers send no kind
		kinds := map[slurmerr.Code]core.Kind{slurmerr.AccessDenied: core.Denied, slurmerr.InvalidJob: core.NotFound}
		err = core.Errorf(cmp.Or(kinds[slurmerr.Of(refusal)], core.Conflict), "%s", refusal)
	}
	return "/jobs/" + url.PathEscape(r.http.PathValue("id")), err
}
