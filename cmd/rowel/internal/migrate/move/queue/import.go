package queue

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move"
	"github.com/rowelhq/rowel/core"
)

// batchSize is how many jobs are held in Slurm at once, and the most in one request to Rowel.
const batchSize = 1000

// Import moves Slurm's pending jobs to Rowel.
func Import(ctx context.Context, run *move.Run) error {
	return runPart(ctx, run, "queue", (*pass).moveTablesAndQueue)
}

func (p *pass) moveQueue(ctx context.Context) error {
	jobs := pendingJobs(p.ownRecords())
	parents, err := p.parents(ctx)
	if err != nil {
		return err
	}
	for _, job := range jobs {
		job.Stays = p.obstacle(job)
		if parent := parents[job.ID]; parent != nil {
			job.Stays = fmt.Errorf("job %d has submitted it, and may wait for it in Slurm: let it run there, or move it once that job has ended", parent.raw())
		}
	}
	if err := p.read(ctx, jobs); err != nil {
		return err
	}
	if err := p.test(ctx, movable(jobs)); err != nil {
		return err
	}
	g := newGraph(jobs)
	for batch := range slices.Chunk(g.order(), batchSize) {
		if err := p.moveBatch(ctx, g, movable(batch)); err != nil {
			return fmt.Errorf("%w; jobs may stay held in Slurm until you repeat --queue or run --queue-back", err)
		}
	}
	for _, job := range jobs {
		p.reportLeft(job)
	}
	if len(movable(jobs)) > 0 {
		p.Unfinished("pending jobs were moved")
	}
	if err := p.refresh(ctx); err != nil {
		return err
	}
	if err := p.settle(ctx); err != nil || p.Direction != move.ToRowel {
		return err
	}
	return p.keepNodes(ctx, jobs, parents)
}

// obstacle returns why a job cannot move, as far as squeue and Rowel's records show it.
func (p *pass) obstacle(job *Job) error {
	moved := p.external[job.ID].Moved
	for _, r := range job.records {
		if cluster := r.mark().cluster; cluster != "" && cluster != p.cluster {
			return fmt.Errorf("it was moved to another Rowel cluster, %s: release it in Slurm only if that cluster will not run it", cluster)
		}
		for _, d := range r.awaited() {
			if d.Kind != core.Singleton && !p.isSkipped(d.On.ID) {
				return fmt.Errorf("it depends on job %d, whose ID Rowel has not left to Slurm: import the part config first", d.On.ID)
			}
		}
	}
	switch {
	case !p.isSkipped(job.ID):
		return errors.New("its ID was used in Rowel, or first_job_id is not above it: import the part config first")
	case !moved.Empty() && job.records[0].isArray():
		return errors.New("other elements of its array have moved: let these run in Slurm")
	case !moved.Empty():
		return errors.New("an earlier job with this ID has moved: let it run in Slurm")
	}
	return nil
}

// requests divides jobs into lists that each fit a request. No list has a job together with one that it depends on.
func requests(jobs []*Job, g graph) (lists [][]*Job) {
	const maxBytes, overhead = 4 << 20, 4 << 10
	size, awaited := maxBytes, map[*Job]bool{}
	for _, job := range jobs {
		bytes := job.Adoption.Parts[0].Payload.Size() + overhead*len(job.Adoption.Parts)
		if size += bytes; size > maxBytes || awaited[job] {
			lists, size = append(lists, nil), bytes
			clear(awaited)
		}
		lists[len(lists)-1] = append(lists[len(lists)-1], job)
		for _, target := range g.targets[job] {
			awaited[target] = true
		}
	}
	return lists
}

// test asks Rowel whether it would adopt jobs, apart from their dependencies, of which it may not know yet.
func (p *pass) test(ctx context.Context, jobs []*Job) error {
	if p.Planned != nil { // the cluster lacks the configuration that would decide
		return nil
	}
	for _, list := range requests(jobs, graph{}) {
		var command core.MoveJobs
		for _, job := range list {
			a := p.adoption(job)
			a.Parts = slices.Clone(a.Parts)
			for i := range a.Parts {
				a.Parts[i].Spec.Terms = new(*a.Parts[i].Spec.On())
				a.Parts[i].Spec.Terms.Dependencies = nil
			}
			command.Adopt = append(command.Adopt, a)
		}
		refusals, err := p.rowel.MoveJobs(ctx, command, true)
		if err != nil {
			return err
		}
		for i, refusal := range refusals {
			if refusal != nil {
				list[i].Stays = fmt.Errorf("refused by Rowel: %w", refusal)
			}
		}
	}
	return nil
}

// adoption returns a job's adoption with the elements that Slurm keeps.
func (p *pass) adoption(job *Job) core.Adoption {
	a := job.Adoption
	o := outlineOf(p.external[job.ID])
	for index := range a.Job.Moved.All() {
		delete(o.states, index)
	}
	spec := &a.Parts[0].Spec
	o.ID, o.UID, o.Name, o.Array, o.Moved, o.SubmittedAt = job.ID, spec.UID, spec.Name, spec.Array != nil, a.Job.Moved, a.Job.SubmittedAt
	a.Job = o.job()
	return a
}

// moveBatch holds jobs in Slurm, reads them again, and has Rowel adopt those that are still pending.
func (p *pass) moveBatch(ctx context.Context, g graph, jobs []*Job) error {
	if p.DryRun {
		for _, job := range jobs {
			p.reportMoved(job)
		}
		return nil
	}
	if len(jobs) == 0 {
		return nil
	}
	if err := p.hold(ctx, jobs); err != nil {
		return err
	}
	if err := p.convert(ctx, movable(jobs)); err != nil {
		return err
	}
	for _, job := range jobs {
		g.keepTargets(job)
	}
	if err := p.reportJobs(ctx); err != nil {
		return err
	}
	for _, list := range requests(movable(jobs), g) {
		if err := p.adopt(ctx, g, movable(list)); err != nil {
			return err
		}
	}
	return nil
}

// hold marks and holds jobs, and replaces their records by those that are pending, marked and held afterwards.
func (p *pass) hold(ctx context.Context, jobs []*Job) error {
	if err := p.refresh(ctx); err != nil { // a user may have held a job since the pass began
		return err
	}
	wanted := map[core.JobID]core.IndexSet{}
	for _, job := range jobs {
		wanted[job.ID] = job.Adoption.Job.Moved
	}
	var commands [][]string
	for _, r := range p.ownRecords() {
		if m := r.mark(); wanted[r.whole()].Contains(r.indices[0]) && jobState(r.get("State")) == core.JobPending {
			m.cluster = p.cluster
			commands = append(commands, holdCommand(r, r.indices, m))
		}
	}
	failure := control(ctx, p.run, commands)
	if err := p.refresh(ctx); err != nil {
		return err
	}
	held, unheld := map[core.JobID][]*record{}, map[core.JobID][]*record{}
	for _, r := range p.ownRecords() {
		switch {
		case jobState(r.get("State")) != core.JobPending:
		case r.held() == core.HeldByOperator && r.mark().cluster == p.cluster:
			held[r.whole()] = append(held[r.whole()], r)
		default:
			unheld[r.whole()] = append(unheld[r.whole()], r)
		}
	}
	for _, job := range jobs {
		records := held[job.ID]
		switch {
		case len(records) > 0 && (records[0].isArray() || len(records) == len(job.records)):
			job.records, job.unheld = records, unheld[job.ID]
		case failure != nil:
			job.Stays = fmt.Errorf("it could not be held in Slurm: %w", failure)
		default:
			job.Stays = errChanged
		}
	}
	return nil
}

func (p *pass) adopt(ctx context.Context, g graph, jobs []*Job) error {
	var command core.MoveJobs
	for _, job := range jobs {
		command.Adopt = append(command.Adopt, p.adoption(job))
	}
	if err := p.renew(ctx); err != nil || len(jobs) == 0 {
		return err
	}
	refusals, err := p.rowel.MoveJobs(ctx, command, false)
	for i, refusal := range refusals {
		if refusal == nil {
			p.reportMoved(jobs[i])
			continue
		}
		jobs[i].Stays = fmt.Errorf("refused by Rowel: %w", refusal)
		g.keepTargets(jobs[i])
	}
	return err
}

func (p *pass) reportMoved(job *Job) {
	subject, spec := "job "+job.ID.String(), &job.Adoption.Parts[0].Spec
	if spec.Array != nil {
		subject += fmt.Sprintf("_[%.80s]", job.Adoption.Job.Moved)
	}
	text := fmt.Sprintf("move to Rowel (user %s, name %s)", spec.User, spec.Name)
	p.report(subject, strings.Join(append([]string{text}, job.notes...), "; "), false)
}

// reportLeft lists a job, or its elements, that stay in Slurm.
func (p *pass) reportLeft(job *Job) {
	if job.Stays == nil {
		for _, r := range job.left() {
			p.report("job "+r.target(r.indices), "its settings differ from those of the array's other elements: let it run in Slurm", true)
		}
		return
	}
	if errors.Is(job.Stays, errArriving) || errors.Is(job.Stays, errChanged) {
		p.Unfinished("jobs have changed in Slurm")
	}
	text := job.Stays.Error()
	for _, d := range job.records[0].awaited() {
		if !p.external[d.On.ID].Moved.Empty() {
			text += fmt.Sprintf(`; it waits in Slurm for the held copy of job %d: once that job has ended in Rowel, change its dependency`, d.On.ID)
		}
	}
	p.report("job "+job.ID.String(), text, true)
}

// left returns the pending records that stay in Slurm.
func (job *Job) left() []*record {
	included := map[*record]bool{}
	for _, r := range job.included {
		included[r] = job.Stays == nil
	}
	return slices.DeleteFunc(slices.Concat(job.records, job.unheld), func(r *record) bool { return included[r] })
}
