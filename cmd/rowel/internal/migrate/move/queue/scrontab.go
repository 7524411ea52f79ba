package queue

import (
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/scrontab"
	"github.com/rowelhq/rowel/core"
)

// movedPrefix comments out each line of a table in Slurm, which cannot hold the job of an entry.
const movedPrefix = "#ROWEL: "

// moveTablesAndQueue first moves the tables of scrontab. Their users and jobs are remembered until Rowel has the table.
func (p *pass) moveTablesAndQueue(ctx context.Context) error {
	moving := map[string][]core.JobID{}
	memory, unread := p.Recall(ctx, "scrontab", &moving)
	candidates := slices.DeleteFunc(p.ownRecords(), func(r *record) bool { return r.get("Command") != "" || jobState(r.get("State")).Terminal() })
	all, err := readDetails(ctx, p.run, candidates)
	if err := cmp.Or(err, unread); err != nil {
		return err
	}
	isEntry := func(r *record) bool { return all[r.raw()]["CronJob"] != "" }
	for _, r := range candidates {
		if user := r.get("UserName"); isEntry(r) && !slices.Contains(moving[user], r.raw()) {
			moving[user] = append(moving[user], r.raw())
		}
	}
	if err := memory.Store(ctx, moving); err != nil {
		return err
	}
	for _, user := range slices.Sorted(maps.Keys(moving)) {
		if err := p.moveTable(ctx, scrontab.Table{Client: p.Rowel, User: user}, moving[user]); err != nil {
			p.report("scrontab of "+user, err.Error(), true)
		} else {
			p.report("scrontab of "+user, "move to Rowel", false)
			delete(moving, user)
		}
	}
	p.records = slices.DeleteFunc(p.records, isEntry)
	if err := memory.Store(ctx, moving); err != nil {
		return err
	}
	return p.moveQueue(ctx)
}

// moveTable comments a table out in Slurm, and installs it in Rowel once none of its jobs runs there.
func (p *pass) moveTable(ctx context.Context, table scrontab.Table, jobs []core.JobID) error {
	text, err := p.run.Output(ctx, "", "scrontab", "-u", table.User, "-l")
	if strings.HasPrefix(text, "no crontab for ") { // in Slurm's spelling
		return nil
	}
	ours, unread := table.Read(ctx)
	text = strings.ReplaceAll("\n"+text, "\n"+movedPrefix, "\n")[1:]
	if ours != "" && ours != text {
		err = errors.New(`its user has another table in Rowel: merge them there, and run Slurm's "scrontab -r"`)
	} else if err == nil && p.Planned == nil {
		err = table.Check(ctx, text)
	}
	if err := cmp.Or(err, unread); err != nil || p.DryRun {
		return err
	}
	disabled := movedPrefix + strings.Join(slices.Collect(strings.Lines(text)), movedPrefix)
	if err := p.run(ctx, disabled, io.Discard, "scrontab", "-u", table.User, "-"); err != nil {
		return err
	}
	if err := p.refresh(ctx); err != nil {
		return err
	}
	if slices.ContainsFunc(p.records, func(r *record) bool { return slices.Contains(jobs, r.raw()) && !jobState(r.get("State")).Terminal() }) {
		p.Unfinished("entries of scrontab still run in Slurm")
		return errors.New("it is paused while an entry still runs in Slurm: repeat the import when that has ended")
	}
	_, err = table.Install(ctx, text)
	return err
}
