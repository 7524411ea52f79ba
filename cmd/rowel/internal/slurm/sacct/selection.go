package sacct

import (
	"context"
	"iter"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/acctfields"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmjob"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// Selection is a query that does not come from a command line. It has no default user.
type Selection struct {
	Filter     client.HistoryFilter // without IDs, users, states and times
	Refs       []jobflag.StepRef
	Owners     slurmjob.Owners
	States     []string
	Start, End time.Time
	Conditions map[string][]string // by the name of sacct's option, such as wckeys

	SkipSteps, Truncate bool
}

func (s Selection) query() (*query, error) {
	q := &query{filter: s.Filter, refs: s.Refs, window: window{s.Start, s.End}}
	q.filter.Users = s.Owners.Names()
	if q.filter.Users == nil {
		q.owners = s.Owners
	}
	for _, condition := range conditions() {
		if values := s.Conditions[condition.flag]; len(values) > 0 {
			holds, err := condition.parse(values)
			if err != nil {
				return nil, err
			}
			q.conditions = append(q.conditions, holds)
		}
	}
	return q, q.setStates(s.States)
}

// Jobs returns the selected jobs as sacct --json prints them.
func (s Selection) Jobs(
	ctx context.Context, from *client.Client, settings core.SlurmSettings, now time.Time, warn func(string),
) (iter.Seq[object], error) {
	q, err := s.query()
	if err != nil {
		return nil, command.AsInvalid(err)
	}
	o := &acctfields.Options{Now: now, Cluster: settings.Name(), HasSteps: true}
	jobs, err := q.fetch(ctx, from, o, warn)
	if err != nil {
		return nil, err
	}
	if len(jobs) == 0 {
		warn("the query found nothing")
	}
	var started client.StepFilter
	for _, j := range jobs {
		if hideCompleting(j); !j.StartedAt.IsZero() {
			started.Jobs = append(started.Jobs, j.ID)
		}
	}
	list, err := from.Steps(ctx, started)
	if o.Steps = list.Steps; len(list.UnreachableNodes) > 0 {
		warn("running steps may be missing: no answer from " + core.FoldHosts(list.UnreachableNodes))
	}
	var records []view.Record
	for _, j := range jobs {
		if records = append(records, view.Record{Job: j}); !s.SkipSteps {
			records = append(records, view.StepRecords(j, o.Steps)...)
		}
	}
	if !s.SkipSteps {
		records = slurmcli.SelectRecords(records, q.refs)
	}
	if s.Truncate {
		o.Since, records = q.window.start, q.window.truncate(records, now)
	}
	return jobsJSON(records, o), err
}
