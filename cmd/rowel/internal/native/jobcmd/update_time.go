package jobcmd

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// parseTimeChange reads a time limit, or one with a sign as a difference to the present limit.
func parseTimeChange(text string) (value time.Duration, relative bool, err error) {
	amount, plus := strings.CutPrefix(text, "+")
	minus := false
	if !plus {
		amount, minus = strings.CutPrefix(text, "-")
	}
	if value, err = notation.ParseTimeLimit(amount); err != nil {
		return 0, false, err
	}
	if value = value.Truncate(time.Second); (plus || minus) && value == core.Unlimited {
		return 0, false, fmt.Errorf("invalid difference %.80q: give a time such as +30 or -1:00:00", text)
	}
	if minus {
		value = -value
	}
	return value, plus || minus, nil
}

// updateRelative updates each job with changes.TimeLimit added to its limit. The sum is made here, so that a retried
// request does not add twice.
func updateRelative(
	ctx context.Context, client *api.Client, refs []core.JobRef, changes core.JobChanges,
) (done core.Controlled, err error) {
	difference := *changes.TimeLimit
	done.Errors = make([]error, len(refs))
	for i, ref := range refs {
		jobs, _, err := client.Job(ctx, ref, false)
		if err != nil && core.KindOf(err) != core.NotFound {
			return done, err
		}
		if parts := unfinishedComponents(jobs); len(parts) > 1 { // each has its own limit
			changes.TimeLimit = &difference
			each, err := updateRelative(ctx, client, parts, changes)
			if err != nil {
				return done, err
			}
			done.Changed, done.Notes, done.Errors[i] = done.Changed+each.Changed, append(done.Notes, each.Notes...), cmp.Or(each.Errors...)
			continue
		}
		if err == nil {
			changes.TimeLimit, err = shiftedLimit(ref, jobs, difference)
		}
		if done.Errors[i] = err; err != nil {
			continue
		}
		one, err := client.Update(ctx, core.JobSelection{Refs: []core.JobRef{ref}}, changes)
		if err != nil {
			return done, err
		}
		if done.Changed, done.Notes = done.Changed+one.Changed, append(done.Notes, one.Notes...); len(one.Errors) > 0 {
			done.Errors[i] = one.Errors[0]
		}
	}
	return done, nil
}

func unfinishedComponents(jobs []*core.Job) (refs []core.JobRef) {
	for _, job := range jobs {
		if job.HetLeader() != 0 && !job.State.Terminal() {
			refs = append(refs, jobflag.OneRecord(job))
		}
	}
	return refs
}

// shiftedLimit adds a difference to the time limit that the unfinished jobs of a reference share.
func shiftedLimit(ref core.JobRef, jobs []*core.Job, difference time.Duration) (*time.Duration, error) {
	var first *core.Job
	for _, job := range jobs {
		switch {
		case job.State.Terminal():
		case first == nil:
			first = job
		case job.Spec.TimeLimit != first.Spec.TimeLimit:
			return nil, core.Errorf(core.Conflict,
				"the elements of job %s have different time limits: give an absolute limit, or name them by index", ref)
		}
	}
	if first == nil {
		return nil, core.Errorf(core.Conflict, "job %s has finished: its time limit cannot be changed", ref)
	}
	limit := first.Spec.TimeLimit + difference
	if first.Spec.TimeLimit == core.Unlimited || limit <= 0 {
		return nil, core.Errorf(core.Conflict, "cannot change the time limit of job %s, %s, by %v: give an absolute limit",
			ref, notation.TimeLimit(first.Spec.TimeLimit), difference)
	}
	return &limit, nil
}
