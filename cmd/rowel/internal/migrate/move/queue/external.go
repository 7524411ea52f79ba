package queue

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmlive"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

// ImportDependencies tells Rowel the states of Slurm's jobs, so that its own can depend on them.
func ImportDependencies(ctx context.Context, run *move.Run) error {
	return runPart(ctx, run, "dependencies", (*pass).reportJobs)
}

// outline is one of Slurm's jobs while its elements are collected.
type outline struct {
	core.ExternalJob
	states map[uint32]core.JobState
}

func (o *outline) add(indices []uint32, state core.JobState, started time.Time) {
	for _, index := range indices {
		o.states[index] = state
	}
	if state != core.JobPending && started.After(o.StartedAt) {
		o.StartedAt = started
	}
}

// job returns the outline with its sets.
func (o *outline) job() core.ExternalJob {
	in := map[core.JobState][]uint32{}
	for index, state := range o.states {
		in[state] = append(in[state], index)
	}
	x := o.ExternalJob
	x.Pending, x.Running = indexSet(in[core.JobPending], true), indexSet(in[core.JobRunning], true)
	x.Completed, x.Failed = indexSet(in[core.JobCompleted], true), indexSet(in[core.JobFailed], true)
	return x
}

func outlineOf(x core.ExternalJob) *outline {
	o := &outline{x, map[uint32]core.JobState{}}
	for state, set := range map[core.JobState]core.IndexSet{
		core.JobPending: x.Pending, core.JobRunning: x.Running, core.JobCompleted: x.Completed, core.JobFailed: x.Failed,
	} {
		o.add(slices.Collect(set.All()), state, time.Time{})
	}
	return o
}

// reportJobs sends Rowel the jobs whose state has changed, and has it forget those that Slurm has purged.
func (p *pass) reportJobs(ctx context.Context) error {
	outlines, err := p.outlines(ctx)
	if err != nil {
		return err
	}
	if err := p.renewLease(ctx); err != nil {
		return err
	}
	var changed []core.ExternalJob
	for _, id := range slices.Sorted(maps.Keys(outlines)) {
		x, old := outlines[id].job(), p.external[id]
		if old.ID = id; fmt.Sprint(x) != fmt.Sprint(old) && !(x.Empty() && old.Empty()) {
			changed = append(changed, x)
		}
	}
	if len(changed) > 0 {
		p.report("Slurm's jobs", fmt.Sprintf("record the state of %d, for the jobs in Rowel that depend on them", len(changed)), false)
	}
	for id, x := range p.external {
		if outlines[id] == nil && x.Moved.Empty() {
			changed = append(changed, core.ExternalJob{ID: id})
		}
	}
	for part := range slices.Chunk(changed, batchSize) {
		if !p.DryRun {
			if _, err := p.rowel.MoveJobs(ctx, core.MoveJobs{Report: part}, false); err != nil {
				return err
			}
		}
		for _, x := range part {
			p.external[x.ID] = x
		}
	}
	return nil
}

// renewLease comes before the report, which would otherwise expire at once. It spares the log a renewal in each pass.
func (p *pass) renewLease(ctx context.Context) error {
	cancels := p.Writes && p.Follows
	switch {
	case p.lease == nil || p.DryRun:
		return nil
	case time.Until(p.lease.Until) > p.Lease*2/3 && (p.lease.Cancels || !cancels): // a single pass does not disturb --cut-over
		return nil
	}
	_, err := p.rowel.MoveJobs(ctx, core.MoveJobs{Lease: p.Lease, Cancels: cancels}, false)
	return err
}

// outlines returns the jobs that Slurm lists, those that were unfinished in the last pass, and those that pending jobs
// depend on. squeue decides; sacct has the elements that Slurm has purged.
func (p *pass) outlines(ctx context.Context) (map[core.JobID]*outline, error) {
	all, listed := map[core.JobID]*outline{}, map[core.JobID]map[uint32]bool{}
	get := func(id core.JobID) *outline {
		if all[id] == nil {
			all[id], listed[id] = outlineOf(p.external[id]), map[uint32]bool{}
			all[id].ID, all[id].Usage = id, nil
		}
		return all[id]
	}
	targets := map[core.JobID]bool{}
	for _, r := range p.ownRecords() {
		for _, d := range r.awaited() {
			targets[d.On.ID] = targets[d.On.ID] || r.pending()
		}
		moved := p.external[r.id()].Moved
		if !p.isSkipped(r.id()) || moved.Contains(r.indices[0]) {
			continue
		}
		o := get(r.id())
		o.UID, o.Array = uint32(r.number("UserID")), r.isArray()
		if name := strings.ToValidUTF8(r.get("Name"), "?"); len(name) <= core.MaxNameBytes { // no job in Rowel has a longer one
			o.Name = name
		}
		o.add(r.indices, jobState(r.get("State")), slurmlive.ParseTime(r.get("StartTime")))
		if jobState(r.get("State")) == core.JobRunning && r.get("NodeList") != "" {
			o.Usage = append(o.Usage, r.usage())
			if u := &o.Usage[len(o.Usage)-1]; p.lease != nil {
				u.ID, u.Index = r.raw(), r.indices[0]
			}
		}
		if p.lease != nil {
			o.Request = core.ExternalRequest{
				User: r.get("UserName"), Partition: r.get("Partition"), Account: r.get("Account"), QOS: r.get("QOS"),
				SubmittedAt: slurmlive.ParseTime(r.get("SubmitTime")), Nodes: uint32(r.number("NumNodes")),
			}
			o.Request.TimeLimit, _ = notation.ParseTimeLimit(r.get("TimeLimit")) // such as Partition_Limit: shown as none
		}
		for _, index := range r.indices {
			listed[o.ID][index] = true
		}
	}
	for id, x := range p.external {
		if x.Unfinished() {
			get(id)
		}
	}
	for id, wanted := range targets {
		if wanted && p.isSkipped(id) {
			if err := p.addAdopted(ctx, get(id)); err != nil {
				return nil, err
			}
		}
	}
	return all, p.addPurged(ctx, all, listed)
}

// addAdopted adds the elements that have ended in Rowel, whose state forgets them after a while.
func (p *pass) addAdopted(ctx context.Context, o *outline) error {
	if o.Moved.Empty() {
		return nil
	}
	jobs, _, err := p.rowel.Job(ctx, core.JobRef{ID: o.ID}, false)
	if core.KindOf(err) == core.NotFound {
		return nil
	}
	for _, job := range jobs {
		state := core.JobFailed
		if job.State == core.JobCompleted {
			state = job.State
		}
		if job.State.Terminal() && !job.QueuedAgain() && job.PayloadID() == o.ID {
			o.add(indicesOf(job), state, job.StartedAt)
		}
	}
	return err
}

// addPurged asks slurmdbd about the elements that squeue does not list.
func (p *pass) addPurged(ctx context.Context, all map[core.JobID]*outline, listed map[core.JobID]map[uint32]bool) error {
	var ids []core.JobID
	lost := map[core.JobID]map[uint32]bool{}
	for _, id := range slices.Sorted(maps.Keys(all)) {
		o := all[id]
		lost[id] = map[uint32]bool{}
		for index, state := range o.states {
			if o.Moved.Contains(index) && !state.Terminal() {
				delete(o.states, index)
			} else if !state.Terminal() && !listed[id][index] {
				lost[id][index] = true
			}
		}
		if _, known := p.external[id]; len(lost[id]) > 0 || !known && (o.Array || len(o.states) == 0) {
			ids = append(ids, id)
		}
	}
	rows, err := p.account(ctx, ids, "State", "Start")
	if err != nil {
		return err
	}
	for _, row := range rows {
		id, indices := rowID(row)
		o, state := all[id], jobState(row[1])
		if o == nil || indices == nil && o.Array {
			continue
		}
		if o.Array = indices != nil; indices == nil {
			indices = []uint32{0}
		}
		for _, index := range indices {
			switch {
			case listed[id][index] || o.Moved.Contains(index):
			case state.Terminal():
				o.add([]uint32{index}, state, slurmlive.ParseTime(row[2]))
				delete(lost[id], index)
			case lost[id][index] && !strings.Contains(row[0], "["): // the list of pending elements may be outdated
				p.report("job "+row[0], `Slurm has purged it, and its accounting has no end: check "sacctmgr show runawayjobs"`, true)
				delete(lost[id], index)
			}
		}
	}
	for _, id := range ids {
		if o := all[id]; len(lost[id]) > 0 {
			o.add(slices.Collect(maps.Keys(lost[id])), core.JobFailed, time.Time{})
			p.report("job "+id.String(), "Slurm has purged it without a record of its end: count it as failed", false)
		}
	}
	return nil
}
