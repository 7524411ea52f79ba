package console

import (
	"cmp"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

type homePage struct {
	Pager
	Jobs, Failures       []*core.Job
	Arrays, FailedArrays map[*core.Job]stateCounts
	Truncated            bool // there are more failures
	Reruns               reruns
	Limits               []limit
	Reservations         reservations
}

// ShowsOutput reports whether the failure at a position has its output. The browser reads each from a node.
func (*homePage) ShowsOutput(position int) bool { return position < 5 }

// home shows the caller's own jobs and limits.
func home(r *request) (any, error) {
	const maxFailures = 25
	users := []string{r.Caller.User}
	queued, err := read(r, r.replicated(r.personal("queue")), func(c *client.Client) (client.JobList, error) {
		return c.ListJobs(r.ctx, client.JobFilter{Users: users, Stale: true}, true)
	})
	failures, historyErr := read(r, r.replicated(r.personal("failures")), func(c *client.Client) (queue, error) {
		jobs, truncated, err := c.History(r.ctx, client.HistoryFilter{
			Users: users, States: statesWhere(failed), Since: r.Now.Add(-recentDays), Limit: maxFinished, Stale: true,
		})
		slices.SortStableFunc(jobs, func(a, b *core.Job) int { return b.EndedAt.Compare(a.EndedAt) })
		return newQueue(jobs, truncated), err
	})
	if err := cmp.Or(err, historyErr); err != nil {
		return nil, err
	}
	page := &homePage{}
	if len(failures.jobs) > 0 {
		page.Reruns = r.ownReruns()
	}
	page.Jobs, page.Arrays = foldArrays(queued.Jobs)
	page.Jobs, page.Pager = paginate(r, page.Jobs)
	page.Failures, page.FailedArrays = foldArrays(slices.DeleteFunc(slices.Clone(failures.jobs), page.Reruns.succeeded))
	page.Truncated = failures.truncated || len(page.Failures) > maxFailures
	page.Failures = page.Failures[:min(len(page.Failures), maxFailures)]
	page.Reservations, _ = r.reservations() // ownLimits fails too without the specification
	page.Limits, err = r.ownLimits(slices.Concat(queued.Jobs, failures.jobs))
	return page, err
}
