package queue

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move"
	"github.com/rowelhq/rowel/core"
)

// elementID names a job, a component or an array element in both systems.
func elementID(id core.JobID, index uint32) string { return fmt.Sprint(id, "_", index) }

// cancelInRowel cancels the moved jobs whose copies a person has cancelled since the last pass. Slurm keeps no record of a
// cancelled element of a pending array, so it looks for the copies that are gone. Each counts once: Rowel can requeue its job.
func (p *pass) cancelInRowel(ctx context.Context, jobs []*core.Job) error {
	var before map[string]bool // nil in the first pass
	memory, err := p.Recall(ctx, "cancelled", &before)
	if err != nil {
		return err
	}
	present, known := map[string]bool{}, map[core.JobID]bool{}
	bySlurm := map[core.JobID]bool{} // it has ended the copy itself, for a failed dependency or a deadline
	for _, r := range p.records {
		adopted, _ := p.split(r)
		known[r.id()] = known[r.id()] || r.mark().cluster == p.cluster
		if state := r.get("State"); len(adopted) > 0 && jobState(state).Terminal() {
			bySlurm[r.id()] = state != "CANCELLED" || strings.HasPrefix(r.get("Reason"), "Dependency")
		}
		for _, index := range adopted {
			present[elementID(r.id(), index)] = r.get("State") != "CANCELLED"
		}
	}
	gone, fresh := map[string]bool{}, map[core.JobID][]core.JobRef{}
	for _, job := range jobs {
		id := job.PayloadID()
		for _, index := range indicesOf(job) {
			if !p.external[id].Moved.Contains(index) || present[elementID(id, index)] && job.State != core.JobCancelled {
				continue
			}
			gone[elementID(id, index)] = true
			ref := core.JobRef{ID: id}
			if p.external[id].Array {
				ref.Index = &index
			}
			if before != nil && !job.State.Terminal() && !before[elementID(id, index)] {
				fresh[id] = append(fresh[id], ref)
			}
		}
	}
	ids := slices.Sorted(maps.Keys(fresh))
	rows, err := p.account(ctx, ids, "State") // a slurmctld that has lost its state must cancel nothing
	byPerson := map[core.JobID]bool{}
	for _, row := range rows {
		id, _ := rowID(row)
		if strings.HasPrefix(row[1], "CANCELLED by") {
			byPerson[id] = true
		} else if row[1] == "CANCELLED" || row[1] == "DEADLINE" {
			bySlurm[id] = true
		}
	}
	ids = slices.DeleteFunc(ids, func(id core.JobID) bool { return !byPerson[id] && (!known[id] || bySlurm[id]) })
	for _, id := range ids {
		for refs := range slices.Chunk(fresh[id], batchSize) {
			if err == nil && !p.DryRun {
				_, err = p.Rowel.Cancel(ctx, core.JobSelection{Refs: refs})
			}
		}
		p.report("job "+id.String(), fmt.Sprintf("cancel %.80s in Rowel, as in Slurm", fmt.Sprint(fresh[id])), false)
	}
	if err != nil {
		return err
	}
	return memory.Store(ctx, gone)
}

// cancelInSlurm cancels the jobs of Slurm that their users have cancelled with Rowel's commands.
func (p *pass) cancelInSlurm(ctx context.Context) error {
	var targets []string
	for _, r := range p.ownRecords() {
		wanted := slices.DeleteFunc(slices.Clone(r.indices), func(index uint32) bool { return !p.external[r.id()].Cancelled.Contains(index) })
		if state := r.get("State"); len(wanted) > 0 && !jobState(state).Terminal() && state != "COMPLETING" {
			target := strings.TrimSuffix(r.target(wanted), "+0")
			targets = append(targets, target)
			p.report("job "+target, "cancel it in Slurm, as in Rowel", false)
		}
	}
	return p.scancel(ctx, targets)
}

func (p *pass) scancel(ctx context.Context, targets []string) error {
	if len(targets) == 0 || p.DryRun {
		return nil
	}
	for part := range slices.Chunk(targets, batchSize) {
		if err := p.run(ctx, "", io.Discard, "scancel", part...); err != nil {
			return err
		}
	}
	return p.refresh(ctx)
}

// awaitedCopies returns the jobs on which the copies of Rowel's unfinished jobs depend. Slurm takes the removal of such a
// copy for a failure, and may cancel those.
func (p *pass) awaitedCopies(inRowel map[string]*core.Job) map[core.JobID]bool {
	awaited := map[core.JobID]bool{}
	for _, r := range p.records {
		adopted, _ := p.split(r)
		unfinished := slices.ContainsFunc(adopted, func(index uint32) bool {
			job := inRowel[elementID(r.id(), index)]
			return job != nil && !job.State.Terminal()
		})
		for _, d := range r.awaited() {
			awaited[d.On.ID] = awaited[d.On.ID] || (unfinished && r.pending())
		}
	}
	return awaited
}

// cancelCopies cancels the copies of the jobs that were cancelled in Rowel and, for --back, of all that have ended there.
func (p *pass) cancelCopies(ctx context.Context, jobs []*core.Job) error {
	inRowel := map[string]*core.Job{}
	for _, job := range jobs {
		for _, index := range indicesOf(job) {
			inRowel[elementID(job.PayloadID(), index)] = job
		}
	}
	awaited := p.awaitedCopies(inRowel)
	var silence [][]string
	var targets []string
	for _, r := range p.records {
		adopted, _ := p.split(r)
		adopted = slices.DeleteFunc(adopted, func(index uint32) bool {
			state := cmp.Or(inRowel[elementID(r.id(), index)], &core.Job{State: core.JobCompleted}).State
			obsolete := state.Terminal() && p.Direction == move.ToSlurm && !awaited[r.id()]
			return state != core.JobCancelled && !obsolete
		})
		if len(adopted) == 0 || jobState(r.get("State")) != core.JobPending || r.id() != r.whole() {
			continue
		}
		target := strings.TrimSuffix(r.target(adopted), "+0") // pending components can only be cancelled together
		silence, targets = append(silence, []string{"update", "JobId=" + target, "MailType=NONE"}), append(targets, target)
		p.report("job "+target, "remove its held copy from Slurm", false)
	}
	if len(targets) == 0 || p.DryRun {
		return nil
	}
	_ = control(ctx, p.run, silence) // at worst, Slurm mails that the copy was cancelled
	return p.scancel(ctx, targets)
}
