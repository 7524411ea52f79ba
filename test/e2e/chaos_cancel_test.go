package e2e

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

// cancellation is an acknowledged one, of one record.
type cancellation struct {
	period           // from the request until the record was read
	job    *core.Job // as read after the acknowledgement
}

type cancellations struct {
	mu   sync.Mutex
	list []cancellation // guarded by mu
}

// cancelAndNote cancels a job, an array element or a component, and notes the records for which that must stand.
func (c *chaos) cancelAndNote(ctx context.Context, ref core.JobRef) error {
	began := time.Now()
	ctx, stop := context.WithTimeout(ctx, 2*time.Second)
	defer stop()
	result, err := c.client.Cancel(ctx, core.JobSelection{Refs: []core.JobRef{ref}})
	if err != nil {
		return err
	}
	if result.Errors[0] != nil { // such as one component of a pending job
		return result.Errors[0]
	}
	jobs, _, err := c.client.Job(ctx, ref, false)
	c.cancellations.mu.Lock()
	defer c.cancellations.mu.Unlock()
	for _, job := range jobs {
		endedBefore := job.CancelledBy == "" && (job.State.Terminal() || job.State == core.JobCompleting)
		if !endedBefore {
			c.cancellations.list = append(c.cancellations.list, cancellation{period{began, time.Now()}, job})
		}
	}
	return err
}

// cancellationProblem returns how the records contradict the cancellation of a job, or "".
func cancellationProblem(cancelled *core.Job, records jobRecords) string {
	later := slices.IndexFunc(records, func(job *core.Job) bool {
		return job.ID == cancelled.ID && job.Attempt > cancelled.Attempt && len(job.Placements) > 0
	})
	switch last := records.last(core.JobRef{ID: cancelled.ID}); {
	case later >= 0:
		return fmt.Sprint("it ran again in attempt ", records[later].Attempt)
	case last == nil:
		return "it has no record"
	case last.State != core.JobCancelled && last.State != cancelled.Result: // a script that had exited keeps its result
		return fmt.Sprintf("it is %s (%s)", last.State, last.Message)
	}
	return ""
}

// checkCancellations requires that each acknowledged cancellation stands, unless a restore undid it.
func (c *chaos) checkCancellations(records jobRecords) {
	checked := 0
	for _, cancelled := range c.cancellations.list {
		if c.rollbacks.touch(cancelled.period) {
			continue
		}
		checked++
		if problem := cancellationProblem(cancelled.job, records); problem != "" {
			c.t.Errorf("the cancellation of job %s (%s) in attempt %d at %s was lost: %s", cancelled.job.DisplayID(),
				cancelled.job.Spec.Name, cancelled.job.Attempt, cancelled.from.Format(time.StampMilli), problem)
		}
	}
	c.logf("%d cancellations were acknowledged, %d of them untouched by a restore", len(c.cancellations.list), checked)
}

func TestCancellationCheckerFindsAnotherEndAndARerun(t *testing.T) {
	record := func(state core.JobState, attempt uint32) *core.Job {
		return &core.Job{ID: 7, State: state, Attempt: attempt, Placements: []core.Placement{{Node: "n1"}}}
	}
	stopping, exited := record(core.JobCompleting, 1), record(core.JobCompleting, 1)
	exited.Result = core.JobFailed
	for name, c := range map[string]struct {
		cancelled *core.Job
		records   jobRecords
		stands    bool
	}{
		"cancelled":    {stopping, jobRecords{record(core.JobCancelled, 1)}, true},
		"had exited":   {exited, jobRecords{record(core.JobFailed, 1)}, true},
		"node failure": {stopping, jobRecords{record(core.JobNodeFail, 1)}, false},
		"ran again":    {stopping, jobRecords{record(core.JobCancelled, 2), record(core.JobCancelled, 1)}, false},
		"lost":         {stopping, nil, false},
	} {
		if problem := cancellationProblem(c.cancelled, c.records); (problem == "") != c.stands {
			t.Errorf("%s: got %q", name, problem)
		}
	}
}
