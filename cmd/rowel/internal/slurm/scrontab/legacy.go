package scrontab

import (
	"cmp"
	"context"
	"encoding/base64"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// releasedLineHint has an entry's line. The command of 0.5.0 lists an entry without it as disabled.
const releasedLineHint = "scrontab-line"

// readFromJobs returns the table of a cluster below feature level 8, where the script of each of its jobs ends with the
// text. It is nil if there is none.
func (t Table) readFromJobs(ctx context.Context) (*core.JobTable, error) {
	jobs, err := t.Client.Jobs(ctx, client.JobFilter{Users: []string{t.User}, All: true})
	jobs = slices.DeleteFunc(jobs, func(job *core.Job) bool { return !IsEntry(job) })
	if len(jobs) == 0 {
		return nil, err
	}
	newest := slices.MaxFunc(jobs, func(a, b *core.Job) int { return cmp.Compare(a.ID, b.ID) })
	_, payload, err := t.Client.Job(ctx, core.JobRef{ID: newest.ID}, false)
	if payload == nil {
		return nil, cmp.Or[error](err, core.Refuse(core.Denied, "output_denied", newest.DisplayID()))
	}
	_, encoded, _ := strings.Cut(string(payload.Script), "\n\n#scrontab ")
	table := &core.JobTable{User: t.User, Automation: automation}
	if table.Text, err = base64.StdEncoding.DecodeString(strings.TrimSpace(encoded)); err != nil {
		return nil, err
	}
	for _, job := range jobs {
		line, _ := strconv.ParseUint(hintOf(job, releasedLineHint), 10, 32)
		disabled := job.Held == core.HeldByOperator || job.State == core.JobCancelled
		table.Entries = append(table.Entries, core.TableEntry{Line: uint32(line), Job: job.ID, Disabled: disabled})
	}
	return table, nil
}
