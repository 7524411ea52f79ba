package gate

import (
	"context"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
)

// A policy takes a job's nodes for permanent. But the verdict of a rule that depends on running jobs ends with them, and
// a later start can bring it back. So after the verdicts, the stage asks these rules about outlooks:
//
//   - A verdict is temporary if it would differ on an empty cluster.
//   - A job that is kept off nodes by jobs that it may preempt is offered those nodes (victims.go).
//   - The first waiting jobs get claims, which later jobs must not delay (claims.go).
//   - In a forecast, a job is deferred until the time at which its exclusion no longer matters (forecast.go).

// maxSearchCalls bounds the outlooks of one search for start times. A job whose time is still open then gets a later one.
const maxSearchCalls = 32

// lookahead is the result of that.
type lookahead struct {
	isActive bool // a rule depends on running jobs
	claims   []claim
	offered  map[place]offer // the jobs that were offered the nodes of their victims
}

func (l *lookahead) isClaimant(id core.JobID) bool {
	return slices.ContainsFunc(l.claims, func(c claim) bool { return c.Job == id })
}

func (x *selection) dependsOnRunningJobs() bool {
	return slices.ContainsFunc(x.Gates, func(g Gate) bool { return g.Shadow == nil && g.dependsOnRunningJobs() })
}

// lookAhead follows the verdicts on some jobs, which are in queue order. The pass for the jobs that share CPUs has the
// claims of the first.
func (x *selection) lookAhead(ctx context.Context, jobs []*eligible.Candidate, last lookahead) lookahead {
	if ctx.Err() != nil || !x.dependsOnRunningJobs() || x.queue.Sharing.JobsPerCPU > 0 {
		return lookahead{}
	}
	x.deferOversizedJobs(ctx, jobs)
	temporary := x.findTemporary(ctx, jobs)
	if x.Forecast {
		x.adjustForecast(ctx, jobs, temporary)
		return lookahead{}
	}
	offered := x.offerVictims(ctx, jobs, temporary)
	return lookahead{isActive: true, offered: offered, claims: x.claim(ctx, jobs, temporary, last.claims)}
}

// temporaries has the jobs with a temporary verdict, and what the rules leave of each on an empty cluster.
type temporaries map[*eligible.Candidate]*eligible.Candidate

func (x *selection) findTemporary(ctx context.Context, jobs []*eligible.Candidate) temporaries {
	var hindered []*eligible.Candidate
	for i := 0; i < len(jobs) && len(x.hindered) > 0; i++ {
		if h := x.hindered[jobs[i]]; h != nil && (h.isDeferred || h.exclusion != "") {
			hindered = append(hindered, jobs[i])
		}
	}
	if len(hindered) == 0 {
		return nil
	}
	temporary := temporaries(x.passing(ctx, x.outlookAt(inventory.Never), hindered))
	for c, unhindered := range temporary {
		if !x.deferred.has(c) && slices.Equal(x.nodesOf(c), x.nodesOf(unhindered)) {
			delete(temporary, c)
		}
	}
	return temporary
}

func (x *selection) nodesOf(c *eligible.Candidate) inventory.Set {
	return x.queue.Match.Sets.Nodes(c.Set)
}

// hasTemporaryExclusion reports whether the rules keep a job off some nodes for now, and do not defer it.
func (x *selection) hasTemporaryExclusion(c *eligible.Candidate, temporary temporaries) bool {
	return temporary[c] != nil && !x.hindered[c].isDeferred
}

// availableAt is eligible.Queue.AvailableAt, but never for a deferred job.
func (x *selection) availableAt(c *eligible.Candidate) int64 {
	if x.deferred.has(c) {
		return inventory.Never
	}
	return x.queue.AvailableAt(c)
}

// postpone defers a job with an exclusion, for the reason of that.
func (x *selection) postpone(c *eligible.Candidate, reason string, until time.Time) {
	d := Deferral{Job: c.ID, Partition: c.Spec.Partition, Shape: x.original(c).Shape, Reason: reason, Until: until}
	if x.deferred.has(c) {
		d.Reason = x.deferred[c].Reason
	}
	x.deferred[c] = d
}

// opening is when the rules let a job start, and it has room.
type opening struct {
	at  int64               // Unix milliseconds, or inventory.Never
	job *eligible.Candidate // with the nodes that it may use then
}

// findOpenings returns the first opening of each job that has one without some nodes. It assumes that a job which passes
// goes on passing as further jobs end.
func (x *selection) findOpenings(ctx context.Context, jobs []*eligible.Candidate, taken inventory.Set) map[*eligible.Candidate]opening {
	q := x.queue
	openings := map[*eligible.Candidate]opening{}
	calls := 0
	ends := slices.DeleteFunc(q.Nodes.ReleaseTimes(), func(at int64) bool { return at == 0 || (x.Forecast && at <= q.Now.UnixMilli()) })
	try := func(jobs []*eligible.Candidate, at int64) (open, closed []*eligible.Candidate) {
		calls++
		passed := x.passing(ctx, x.outlookAt(at), jobs)
		for _, c := range jobs {
			if then := passed[c]; then != nil && q.Avoid(then, taken) && q.AvailableAt(then) <= at {
				openings[c] = opening{at: at, job: then}
				open = append(open, c)
			} else {
				closed = append(closed, c)
			}
		}
		return open, closed
	}
	var bisect func(jobs []*eligible.Candidate, earlier []int64) // each of the jobs has an opening after those times
	bisect = func(jobs []*eligible.Candidate, earlier []int64) {
		if len(jobs) == 0 || len(earlier) == 0 || calls >= maxSearchCalls {
			return
		}
		middle := len(earlier) / 2
		open, closed := try(jobs, earlier[middle])
		bisect(open, earlier[:middle])
		bisect(closed, earlier[middle+1:])
	}
	if last := len(ends) - 1; last >= 0 && len(jobs) > 0 {
		open, _ := try(jobs, ends[last])
		bisect(open, ends[:last])
	}
	return openings
}
