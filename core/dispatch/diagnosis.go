package dispatch

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/pattern"
	"github.com/rowelhq/rowel/core/internal/diagnose"
	"github.com/rowelhq/rowel/core/wire"
)

// The bytes of an excerpt.
const (
	excerptBefore = 16 << 10
	excerptAfter  = 4 << 10

	// maxScanned is how much is read to find the end of a file, from an agent that is too old to start there.
	maxScanned = 4 << 20
)

// LiveFailure returns the first failure among the steps of a running job, or nil if there is none or no answer.
func (d *Dispatch) LiveFailure(ctx context.Context, job *core.Job) *core.Failure {
	t := d.current()
	if t == nil {
		return nil
	}
	job = managing(t.view(), job)
	answer, _ := t.queryNode(ctx, job.BatchHost(), job, &wire.StepQuery{})
	return answer.failure
}

// Activity asks all nodes of a job what it does there. The reports are in the order of its placements.
func (d *Dispatch) Activity(ctx context.Context, job *core.Job) []diagnose.NodeReport {
	t := d.current()
	if t == nil {
		return nil
	}
	reports := make([]diagnose.NodeReport, len(job.Placements))
	var asking errgroup.Group
	asking.SetLimit(4 * maxNodesQueried)
	for i, p := range job.Placements {
		asking.Go(func() error {
			runs := job.State == core.JobRunning
			query := &wire.StepQuery{UsageSeries: true, Waits: runs && len(job.Placements) > 2, Paths: job.State.Allocated()}
			answer, err := t.queryNode(ctx, p.Node, job, query)
			reports[i] = diagnose.NodeReport{Node: p.Node, Answered: core.KindOf(err) != core.Unavailable, Series: answer.usage, Waits: answer.waits}
			return nil
		})
	}
	_ = asking.Wait() // no function fails
	return reports
}

var errEnough = errors.New("enough was read")

// ReadExcerpt returns a job's output around an offset, or with 0 its end. Its errors are those of ReadOutput.
func (d *Dispatch) ReadExcerpt(ctx context.Context, job *core.Job, stream wire.OutputStream, around uint64) (diagnose.Excerpt, error) {
	var e diagnose.Excerpt
	if latest := d.view().Job(job.ID); job.QueuedAgain() && (latest == nil || latest.Attempt > job.Attempt) {
		next := *job
		next.Attempt++
		job = pattern.WithEarlierFiles(job, &next)
	}
	ask := &wire.ReadOutput{Stream: stream, Offset: around - min(around, excerptBefore)}
	if around == 0 {
		ask.Tail = excerptBefore
	}
	scanned := 0
	err := d.read(ctx, job, ask, func(chunk *wire.OutputChunk) error {
		data := chunk.GetData()
		e.Age = time.Duration(chunk.GetAgeMilliseconds()) * time.Millisecond
		e.Cut = e.Cut || (scanned == 0 && chunk.GetOffset() > 0)
		scanned += len(data)
		before := len(data)
		if around > 0 {
			before = int(min(uint64(before), around-min(around, chunk.GetOffset())))
		}
		e.Before, e.After = append(e.Before, data[:before]...), append(e.After, data[before:]...)
		if excess := len(e.Before) - excerptBefore; excess > 0 {
			e.Before, e.Cut = e.Before[excess:], true
		}
		if len(e.After) > excerptAfter || scanned > maxScanned {
			return errEnough
		}
		return nil
	})
	switch {
	case scanned > maxScanned:
		return diagnose.Excerpt{}, core.Refuse(core.NotFound, "output_too_long", job.DisplayID())
	case errors.Is(err, errEnough):
		e.After, err = e.After[:excerptAfter], nil
	}
	return e, err
}
