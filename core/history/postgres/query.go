package postgres

import (
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/history"
	"github.com/rowelhq/rowel/core/wire"
)

// Query returns the records that the filter wants, as history.History does. Errors are of
// kind Unavailable: the database is away, or refuses.
func (a *Archive) Query(ctx context.Context, filter history.Filter) (jobs []*core.Job, truncated bool, err error) {
	limit := ""
	if filter.Limit > 0 {
		limit = fmt.Sprintf(" LIMIT %d", filter.Limit+1)
	}
	err = a.read(ctx, filter, limit, func(job *core.Job) { jobs = append(jobs, job) })
	if filter.Limit > 0 && len(jobs) > filter.Limit {
		return jobs[:filter.Limit], true, err
	}
	return jobs, false, err
}

// Each gives every record that the filter wants to each, its Limit aside, the newest end
// first.
func (a *Archive) Each(ctx context.Context, filter history.Filter, each func(*core.Job)) error {
	return a.read(ctx, filter, "", each)
}

func (a *Archive) read(ctx context.Context, filter history.Filter, limit string, each func(*core.Job)) error {
	ctx, end, err := a.beginQuery(ctx)
	if err != nil {
		return err
	}
	defer end()
	components, err := a.componentsOf(ctx, filter.IDs)
	if err != nil {
		return core.Errorf(core.Unavailable, "query the database for components: %w", err)
	}
	conditions, values := where(a.cluster, filter, components)
	rows, err := a.pool.Query(ctx, "SELECT record FROM rowel_jobs WHERE "+conditions+" ORDER BY ended_at DESC, job DESC, attempt DESC"+limit, values)
	if isUndefinedTable(err) { // no job has been archived yet
		return nil
	}
	if err != nil {
		return core.Errorf(core.Unavailable, "query the database for jobs: %w", err)
	}
	var record []byte
	_, err = pgx.ForEachRow(rows, []any{&record}, func() error {
		var message wire.Job
		if err := proto.Unmarshal(record, &message); err != nil {
			return err
		}
		job, err := wire.ToJob(&message)
		if err == nil {
			each(job)
		}
		return err
	})
	if err != nil {
		return core.Errorf(core.Unavailable, "read jobs from the database: %w", err)
	}
	return nil
}

// where writes a filter as conditions, with the values that they name. components are those of its IDs.
func where(cluster string, f history.Filter, components []int64) (string, pgx.NamedArgs) {
	conditions, values := []string{"cluster = @cluster"}, pgx.NamedArgs{"cluster": cluster}
	add := func(condition, name string, value any) {
		conditions, values[name] = append(conditions, condition), value
	}
	for _, list := range []struct {
		column string
		wanted []string
	}{
		{"user_name", f.Users}, {"account", f.Accounts}, {"partition", f.Partitions}, {"name", f.Names}, {"qos", f.QOS},
	} {
		if len(list.wanted) > 0 {
			add(list.column+" = ANY (@"+list.column+")", list.column, list.wanted)
		}
	}
	if len(f.IDs) > 0 {
		named := "job = ANY (@ids) OR array_job = ANY (@ids)"
		if len(components) > 0 { // the IDs let the index find the rows, and the times exclude other jobs with these IDs
			named += " OR job = ANY (@components) AND (job, submitted_at) IN (SELECT job, submitted_at " + ofLeaders + ")"
			values["components"] = components
		}
		add("("+named+")", "ids", numbers(f.IDs))
	}
	if len(f.States) > 0 {
		states := make([]string, len(f.States))
		for i, state := range f.States {
			states[i] = state.String()
		}
		add("state = ANY (@states)", "states", states)
	}
	if len(f.Nodes) > 0 {
		add("nodes && @nodes", "nodes", f.Nodes)
	}
	if !f.Attempts {
		conditions = append(conditions, "NOT queued_again")
	}
	if !f.Since.IsZero() {
		add("ended_at >= @since", "since", f.Since)
	}
	if !f.Until.IsZero() {
		add("coalesce(started_at, ended_at) < @until", "until", f.Until)
	}
	if !f.SubmittedBefore.IsZero() {
		add("submitted_at < @submitted", "submitted", f.SubmittedBefore)
	}
	if !f.From.EndedAt.IsZero() {
		add("ended_at <= @end", "end", f.From.EndedAt)
		add("(ended_at < @end OR job <= @job)", "job", int64(f.From.ID))
	}
	return strings.Join(conditions, " AND "), values
}
