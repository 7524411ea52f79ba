package dispatch

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// Sizes are those of core.Step.Size.
const (
	maxStepCommand   = 1 << 20 // one more report may exceed it
	maxWaitingSteps  = 64 << 20
	maxStepsInReport = 20_000 // more than one read of an agent's spool holds
	maxStepNodeList  = 64 << 10

	// stepGatherTime is how long the steps of running jobs wait for others to share a log entry with.
	stepGatherTime = time.Second
)

// History is the leader's job history.
type History interface {
	// Index returns the log index up to which the history is complete.
	Index() uint64
}

// stepReports queues finished steps until they are proposed. Records that do not fit, or that the state refuses,
// are not acknowledged, so their agents send them again.
type stepReports struct {
	history History     // nil: none
	due     *time.Timer // fires stepGatherTime after the queue became non-empty

	mu      sync.Mutex
	waiting []stepReport // guarded by mu
	size    int          // guarded by mu
}

type stepReport struct {
	from  *session
	acked *wire.StepRange
	steps []core.Step
	size  int
}

func newStepReports() *stepReports {
	q := &stepReports{due: time.NewTimer(stepGatherTime)}
	q.due.Stop()
	return q
}

func (q *stepReports) add(report stepReport) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.size+report.size > maxWaitingSteps {
		return
	}
	if len(q.waiting) == 0 {
		q.due.Reset(stepGatherTime)
	}
	q.waiting, q.size = append(q.waiting, report), q.size+report.size
}

func (q *stepReports) takeAll() []stepReport {
	q.mu.Lock()
	defer q.mu.Unlock()
	all := q.waiting
	q.waiting, q.size = nil, 0
	q.due.Stop()
	return all
}

// recordSteps proposes all queued steps. It runs before each batch of job ends, so that steps precede the end of
// their job in the log. It does not retry: steps must never hold up job ends.
func (r *reportBatcher) recordSteps(ctx context.Context) {
	for rest := r.steps.takeAll(); len(rest) > 0; {
		var command core.RecordSteps
		if r.steps.history != nil {
			command.HistoryIndex = r.steps.history.Index()
		}
		acks := map[*session][]*wire.StepRange{}
		for size := 0; len(rest) > 0 && size < maxStepCommand; rest = rest[1:] {
			command.Steps, size = append(command.Steps, rest[0].steps...), size+rest[0].size
			acks[rest[0].from] = append(acks[rest[0].from], rest[0].acked)
		}
		if err := r.propose(ctx, command); err != nil {
			if ctx.Err() == nil {
				r.logger.Warn("steps not recorded, their agents will retry", "error", err)
			}
			return
		}
		for s, ranges := range acks {
			s.push(stepsAck(ranges...))
		}
	}
}

func stepsAck(ranges ...*wire.StepRange) *wire.ControllerMessage {
	return &wire.ControllerMessage{Kind: &wire.ControllerMessage_Ack{Ack: &wire.ReportsAck{Steps: ranges}}}
}

// takeSteps queues the finished steps that an agent reports.
// Steps of a job that the state has forgotten, or whose first node is another, are acknowledged and discarded.
func (s *session) takeSteps(reports []*wire.StepReport) {
	view := s.term.view()
	for _, m := range reports {
		report := stepReport{from: s, acked: m.GetRange()}
		job := findAttempt(view, attempt{core.JobID(m.GetRange().GetJob()), m.GetRange().GetAttempt()})
		if job != nil && job.BatchHost() == s.node && len(m.GetSteps()) <= maxStepsInReport {
			report.steps = slices.DeleteFunc(s.toSteps(job, m.GetSteps()), func(step core.Step) bool {
				return !step.State.Terminal() || step.ID == core.BatchStep
			})
		}
		for i := range report.steps {
			report.size += report.steps[i].Size()
		}
		if len(report.steps) == 0 {
			s.push(stepsAck(m.GetRange()))
			continue
		}
		s.term.reports.steps.add(report)
	}
}

// findAttempt returns the record of an attempt that has started, or nil.
func findAttempt(view *state.View, a attempt) *core.Job {
	if job := view.Job(a.job); job != nil && job.Attempt == a.number && !job.StartedAt.IsZero() {
		return job
	}
	for job := range view.AttemptsEndedSince(0) {
		if job.ID == a.job && job.Attempt == a.number && !job.StartedAt.IsZero() {
			return job
		}
	}
	return nil
}

// toSteps converts an agent's records of a job's steps: it drops invalid ones, bounds their text, and moves their
// times to the leader's clock, between the job's start and now. Only serve's goroutine may call it.
func (s *session) toSteps(job *core.Job, records []*wire.StepRecord) []core.Step {
	now := time.Now().UTC()
	steps := make([]core.Step, 0, len(records))
	for _, record := range records {
		step, err := wire.ToStep(record)
		if err != nil {
			continue
		}
		if job.HetLeader() != job.ID || step.Job < job.ID || step.Job >= job.ID+core.JobID(job.Spec.On().HetSize) {
			step.Job = job.ID // only the leader of a heterogeneous job reports for others
		}
		step.Attempt, step.JobSubmittedAt, step.Imported = job.Attempt, job.SubmittedAt, ""
		step.Name, step.Message = cut(step.Name, core.MaxNameBytes), cut(step.Message, core.MaxCommentBytes)
		step.Nodes, step.FirstFailure = cut(step.Nodes, maxStepNodeList), s.toTaskFailure(step.FirstFailure)
		for _, node := range step.Usage.MaxNodes() {
			*node = cut(*node, core.MaxNameBytes)
		}

		elapsed := max(step.EndedAt.Sub(step.StartedAt), 0)
		step.StartedAt = between(s.clock.convert(step.StartedAt), job.StartedAt, now.Add(-elapsed))
		step.EndedAt = time.Time{}
		if step.State.Terminal() {
			step.EndedAt = between(step.StartedAt.Add(elapsed), step.StartedAt, now)
		}
		steps = append(steps, step)
	}
	return steps
}

// between limits t to a range. The lower bound wins if the range is empty.
func between(t, earliest, latest time.Time) time.Time {
	if t.After(latest) {
		t = latest
	}
	if t.Before(earliest) {
		return earliest
	}
	return t
}

func cut(text string, limit int) string { return strings.ToValidUTF8(text[:min(len(text), limit)], "") }
