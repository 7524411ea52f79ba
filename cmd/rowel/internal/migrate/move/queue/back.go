package queue

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/scrontab"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/cluster"
)

// Back removes the moved jobs that have not started from Rowel, and releases their copies in Slurm.
func Back(ctx context.Context, run *move.Run) error {
	if !run.DryRun { // while this feed exists, --verify lists Slurm's pending jobs
		_ = run.Rowel.RemoveFeed(ctx, "slurm-import-order") // it may be gone already
	}
	return runPart(ctx, run, "queue", (*pass).moveBack)
}

// returning is an adopted job with elements that have not started.
type returning struct {
	id      core.JobID
	records []*core.Job // in Rowel
	copies  []*record   // in Slurm
}

func (p *pass) moveBack(ctx context.Context) error {
	waiting, err := p.unstarted(ctx)
	if err != nil {
		return err
	}
	namesakes := map[[2]string][]*record{}
	for _, r := range p.records {
		if name := [2]string{r.get("UserID"), r.get("Name")}; r.pending() {
			namesakes[name] = append(namesakes[name], r)
		}
	}
	for { // a job returns only after those that it waits for
		var ready []*returning
		waiting = slices.DeleteFunc(waiting, func(job *returning) bool {
			first := job.copies[0]
			blocked := p.waitsForRowel(job, namesakes[[2]string{first.get("UserID"), first.get("Name")}])
			if !blocked {
				ready = append(ready, job)
			}
			return !blocked
		})
		if len(ready) == 0 {
			break
		}
		for part := range slices.Chunk(ready, batchSize) {
			if err := p.handBack(ctx, part); err != nil {
				return err
			}
		}
	}
	for _, job := range waiting {
		p.report("job "+job.id.String(), "it depends on a job that stays or ran in Rowel: let it run there, or repeat --queue-back later", true)
	}
	if err := p.refresh(ctx); err != nil {
		return err
	}
	if err := p.settle(ctx); err != nil || p.Direction != move.ToSlurm || p.DryRun {
		return err
	}
	return p.awaitRowel(ctx)
}

// awaitRowel has --back wait for Rowel's jobs, and exempts the nodes on which its pending ones can start.
func (p *pass) awaitRowel(ctx context.Context) error {
	jobs, unread := p.ownJobs(ctx, client.JobFilter{})
	list, unlisted := p.Rowel.Nodes(ctx, false)
	spec, _, err := p.Spec(ctx)
	if err := cmp.Or(err, unread, unlisted); err != nil {
		return err
	}
	rules, running := cluster.New(spec), len(jobs) > 0 && jobs[0].State != core.JobPending
	list = slices.DeleteFunc(list, func(n *core.Node) bool { return n.Drain || n.Down && !n.Power.Asleep() })
	for _, job := range jobs {
		next := slices.Contains([]core.Reason{"", core.ReasonNone, core.ReasonResources, core.ReasonPriority}, job.Reason)
		stuck := job.Held != core.NotHeld || job.Spec.On().Begin.After(time.Now()) || job.Awaits != nil && job.Awaits.Never ||
			move.IsPermanent(string(job.Reason)) || !running && !next
		switch usable := slices.Collect(rules.Candidates(job.Spec, slices.Values(list))); {
		case job.State != core.JobPending:
			p.Unfinished("jobs are running in Rowel")
		case scrontab.IsEntry(job):
			p.report("scrontab of "+job.Spec.User, `tables do not return: install the output of Rowel's "scrontab -l" in Slurm, `+
				`and run Rowel's "scrontab -r"`, true)
		case stuck || len(usable) == 0 || rules.Infeasible(*job.Spec, slices.Values(usable)) != "":
			p.report("job "+job.DisplayID(), "it can neither return nor start in Rowel: cancel it, and have its user submit it to Slurm", true)
		default:
			p.Unfinished("jobs are pending in Rowel")
			for _, n := range usable {
				p.Exceptions[n.Name] = move.Nowhere
			}
		}
	}
	if err := p.updateSlurm(ctx, jobs); err != nil {
		return err
	}
	return p.reportJobs(ctx)
}

func indicesOf(job *core.Job) []uint32 {
	if job.ArrayMaster() {
		return slices.Collect(job.ArrayPending.All())
	}
	return []uint32{job.ArrayIndex}
}

// unstarted returns the adopted jobs that are pending in Rowel and whose copies Slurm still has.
func (p *pass) unstarted(ctx context.Context) (jobs []*returning, _ error) {
	pending, err := p.ownJobs(ctx, client.JobFilter{States: []core.JobState{core.JobPending}})
	byID := map[core.JobID]*returning{}
	missing := map[core.JobID]map[uint32]bool{}
	for _, job := range pending {
		if id := job.WholeID(); job.Attempt == 0 && !p.external[id].Moved.Empty() {
			if byID[id] == nil {
				byID[id], missing[id] = &returning{id: id}, map[uint32]bool{}
			}
			byID[id].records = append(byID[id].records, job)
			for _, index := range indicesOf(job) {
				missing[id][index] = true
			}
		}
	}
	for _, r := range p.records {
		if adopted, _ := p.split(r); byID[r.whole()] != nil && len(adopted) > 0 && jobState(r.get("State")) == core.JobPending {
			byID[r.whole()].copies = append(byID[r.whole()].copies, r)
			for _, index := range adopted {
				delete(missing[r.whole()], index)
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(byID)) {
		if len(missing[id]) > 0 {
			p.report("job "+id.String(), "its copy in Slurm is gone: let it run in Rowel, or submit it again", true)
		} else {
			jobs = append(jobs, byID[id])
		}
	}
	return jobs, err
}

// inRowel reports whether Slurm will never see the end of the job that a dependency names.
func (p *pass) inRowel(d core.Dependency) bool {
	return d.Kind != core.Singleton && (!p.isSkipped(d.On.ID) || !p.external[d.On.ID].Moved.Empty())
}

func (p *pass) waitsForRowel(job *returning, namesakes []*record) bool {
	for _, r := range job.records {
		if r.Awaits != nil && (r.Awaits.Never || slices.ContainsFunc(r.Awaits.List, func(a core.Awaited) bool { return p.inRowel(a.Dependency) })) {
			return true
		}
	}
	return strings.Contains(job.copies[0].get("Dependency"), core.Singleton) && slices.ContainsFunc(namesakes, func(r *record) bool {
		return r.whole() < job.id && !p.external[r.id()].Moved.Empty()
	})
}

// updates gives the copies the holds that their jobs have in Rowel, and drops the dependencies that were met there.
func (p *pass) updates(job *returning) (commands [][]string) {
	for _, r := range job.records {
		unstarted := indexSet(indicesOf(r), true)
		for _, held := range job.copies {
			indices := slices.DeleteFunc(slices.Clone(held.indices), func(index uint32) bool { return !unstarted.Contains(index) })
			if len(indices) == 0 || held.id() != r.PayloadID() {
				continue
			}
			if m := held.mark(); m.held != r.Held {
				m.cluster, m.held = p.cluster, r.Held
				commands = append(commands, holdCommand(held, indices, m))
			}
			if slices.ContainsFunc(held.awaited(), p.inRowel) {
				commands = append(commands, []string{"update", "JobId=" + held.target(indices), "Dependency=" + remainingDependencies(r)})
			}
		}
	}
	return commands
}

func remainingDependencies(job *core.Job) string {
	if job.Awaits == nil {
		return "0"
	}
	remaining := core.Terms{AnyOf: job.Spec.On().AnyOf}
	for _, a := range job.Awaits.List {
		remaining.Dependencies = append(remaining.Dependencies, a.Dependency)
	}
	return remaining.DependencyText()
}

// handBack removes jobs from Rowel. Their copies stay held until the pass settles.
func (p *pass) handBack(ctx context.Context, jobs []*returning) (err error) {
	var command core.MoveJobs
	var updates [][]string
	for _, job := range jobs {
		o := outlineOf(p.external[job.id])
		for _, r := range job.records {
			o.add(indicesOf(r), core.JobPending, r.StartedAt)
		}
		o.Moved = indexSet(slices.DeleteFunc(slices.Collect(o.Moved.All()), func(index uint32) bool { return o.states[index] == core.JobPending }), true)
		command.Return = append(command.Return, o.job())
		updates = append(updates, p.updates(job)...)
	}
	refusals := make([]error, len(jobs))
	if !p.DryRun {
		if err := p.renew(ctx); err != nil {
			return err
		}
		if err := control(ctx, p.run, updates); err != nil {
			return err
		}
		if refusals, err = p.rowel.MoveJobs(ctx, command, false); err != nil {
			return err
		}
	}
	for i, job := range jobs {
		if refusals[i] != nil {
			p.report("job "+job.id.String(), fmt.Sprintf("%v: repeat --queue-back", refusals[i]), true)
			continue
		}
		for _, r := range job.records {
			p.external[r.PayloadID()] = command.Return[i]
		}
		p.report("job "+job.id.String(), "move back to Slurm", false)
	}
	return nil
}
