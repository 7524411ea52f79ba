// Package queue moves Slurm's pending jobs to Rowel and back, and tells Rowel of the jobs that Slurm still has.
//
// A job is first marked and held in Slurm, and then adopted by Rowel, which remembers that for ever. Rowel's record alone
// decides where a marked job belongs: an adopted one stays held in Slurm, and any other is moved or released. So a pass can
// be killed at any point.
package queue

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmlive"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// rowel is the part of the client that this package uses.
type rowel interface {
	ExternalJobs(context.Context) ([]core.ExternalJob, []core.IDRange, error)
	MoveJobs(ctx context.Context, command core.MoveJobs, testOnly bool) ([]error, error)
	ImportLease(context.Context) (*core.ImportLease, error)
	LockImport(ctx context.Context, holder, replaces string) (string, error)
	Job(ctx context.Context, ref core.JobRef, stale bool) ([]*core.Job, *core.Payload, error)
	Jobs(context.Context, client.JobFilter) ([]*core.Job, error)
}

// pass is one run of a part.
type pass struct {
	*move.Run
	reader
	rowel   rowel
	part    string
	cluster string // Rowel's ID

	records  []*record // Slurm's, as last read
	external map[core.JobID]core.ExternalJob
	skipped  []core.IDRange
	lease    *core.ImportLease // nil: the cluster has none, and stores no requests
}

// runPart runs a part under the lease, once both systems agree on cancellations and licenses.
func runPart(ctx context.Context, run *move.Run, part string, do func(*pass, context.Context) error) error {
	status, err := run.Rowel.Status(ctx)
	if err != nil {
		return err
	}
	p := &pass{Run: run, rowel: run.Rowel, part: part, cluster: status.GetClusterId()}
	p.reader = reader{run: run.Slurm.Run, assume: run.Assume, site: siteOf(ctx, run), hosts: hostsOf(ctx, run), patience: 15 * time.Second}
	if !run.DryRun {
		if err := p.lock(ctx); err != nil {
			return err
		}
		defer func() { _, _ = p.rowel.LockImport(ctx, "", holder()) }() // otherwise it expires
	}
	if err := p.refresh(ctx); err != nil {
		return err
	}
	jobs, err := p.ownJobs(ctx, client.JobFilter{All: true})
	if err == nil {
		err = p.cancelInRowel(ctx, jobs)
	}
	if err == nil && run.Writes {
		err = p.cancelInSlurm(ctx)
	}
	if err == nil && run.Writes {
		err = p.updateSlurm(ctx, jobs)
	}
	if err != nil {
		return err
	}
	return do(p, ctx)
}

// updateSlurm brings Slurm's copies and reserved licenses in line with Rowel's jobs.
func (p *pass) updateSlurm(ctx context.Context, jobs []*core.Job) error {
	if err := p.cancelCopies(ctx, jobs); err != nil {
		return err
	}
	return p.reserveLicenses(ctx, jobs)
}

// ownJobs lists Rowel's jobs, without those that it shows for Slurm.
func (p *pass) ownJobs(ctx context.Context, filter client.JobFilter) ([]*core.Job, error) {
	jobs, err := p.rowel.Jobs(ctx, filter)
	return slices.DeleteFunc(jobs, (*core.Job).External), err
}

func holder() string {
	host, _ := os.Hostname()
	return fmt.Sprintf("%d@%s", os.Getpid(), host)
}

// lock waits for the lease. It takes it from a process on this machine that has ended.
func (p *pass) lock(ctx context.Context) error {
	_, host, _ := strings.Cut(holder(), "@")
	for replaces, told := "", false; ; {
		current, err := p.rowel.LockImport(ctx, holder(), replaces)
		if err != nil || current == holder() {
			return err
		}
		if pid, local := strings.CutSuffix(current, "@"+host); local && syscall.Kill(int(number(pid)), 0) == syscall.ESRCH {
			replaces = current
			continue
		}
		if !told {
			p.Progress("waiting for another import: process " + current)
			told = true
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(time.Second / 4):
		}
	}
}

// renew extends the lease. What this pass has read stays valid only while no other import has had it.
func (p *pass) renew(ctx context.Context) error {
	if p.DryRun {
		return nil
	}
	current, err := p.rowel.LockImport(ctx, holder(), "")
	if err == nil && current != holder() {
		err = core.Errorf(core.Conflict, "another import has taken over (process %s): repeat this one", current)
	}
	return err
}

// refresh reads Slurm's jobs, and what Rowel knows of them.
func (p *pass) refresh(ctx context.Context) (err error) {
	if p.records, err = readQueue(ctx, p.run); err != nil {
		return err
	}
	if err := renameUsers(ctx, p.Run, p.records); err != nil {
		return err
	}
	if err := p.renew(ctx); err != nil {
		return err
	}
	if p.lease, err = p.rowel.ImportLease(ctx); err != nil {
		return err
	}
	jobs, skipped, err := p.rowel.ExternalJobs(ctx)
	p.external, p.skipped = map[core.JobID]core.ExternalJob{}, skipped
	for _, x := range jobs {
		p.external[x.ID] = x
	}
	if p.Planned != nil && len(skipped) == 0 && p.Planned.FirstJobID > 0 {
		p.skipped = []core.IDRange{{First: 1, Last: core.JobID(p.Planned.FirstJobID) - 1}}
	}
	return err
}

func (p *pass) isSkipped(id core.JobID) bool {
	return slices.ContainsFunc(p.skipped, func(r core.IDRange) bool { return r.Contains(id) })
}

// split divides a record's indices into those that Rowel has adopted and those that are Slurm's. A later job to which
// Slurm has given the same ID has no mark and another submit time.
func (p *pass) split(r *record) (adopted, own []uint32) {
	x := p.external[r.id()]
	if x.Moved.Empty() || r.mark().cluster == "" && !slurmlive.ParseTime(r.get("SubmitTime")).Equal(x.SubmittedAt) {
		return nil, r.indices
	}
	for _, index := range r.indices {
		if x.Moved.Contains(index) {
			adopted = append(adopted, index)
		} else {
			own = append(own, index)
		}
	}
	return adopted, own
}

// ownRecords returns Slurm's records without the copies of adopted jobs.
func (p *pass) ownRecords() (records []*record) {
	for _, r := range p.records {
		if _, own := p.split(r); len(own) > 0 {
			records = append(records, &record{r.values, own})
		}
	}
	return records
}

// settle releases the marked jobs that Rowel does not have, and holds the copies of those that it has.
func (p *pass) settle(ctx context.Context) error {
	var commands [][]string
	for _, r := range p.records {
		adopted, own := p.split(r)
		m, state := r.mark(), jobState(r.get("State"))
		if len(own) > 0 && m.cluster == p.cluster && !state.Terminal() {
			commands = append(commands, releaseCommands(r, own)...)
		}
		switch {
		case len(adopted) == 0:
		case state == core.JobRunning:
			p.report("job "+r.target(adopted), "Rowel has it, but an administrator has released its copy, which runs in Slurm: cancel one", true)
		case state == core.JobPending && r.held() != core.HeldByOperator:
			m.cluster = p.cluster
			commands = append(commands, holdCommand(r, adopted, m))
			p.report("job "+r.target(adopted), "hold its copy in Slurm again", false)
		}
	}
	if p.DryRun {
		return nil
	}
	for part := range slices.Chunk(commands, batchSize) {
		if err := p.renew(ctx); err != nil {
			return err
		}
		if err := control(ctx, p.run, part); err != nil {
			return err
		}
	}
	return nil
}

func (p *pass) report(subject, text string, left bool) {
	p.Report(move.Item{Part: p.part, Subject: subject, Text: text, Left: left})
}
