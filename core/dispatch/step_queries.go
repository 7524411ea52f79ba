package dispatch

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	stepQueryTimeout = 3 * time.Second // of one query; an agent gives up on a shim earlier
	stepListTimeout  = 8 * time.Second // of all queries of one LiveSteps call
	maxNodesQueried  = 256             // at a time, by one LiveSteps call
	maxStepQueries   = 8192            // unanswered, to one agent; the API limits each user to far fewer
)

// stepQueries matches one agent's answers with the queries that wait for them.
type stepQueries struct {
	supported bool // set before others see the session

	mu      sync.Mutex
	last    uint64               // guarded by mu
	waiting map[uint64]stepQuery // guarded by mu
}

type stepQuery struct {
	job     *core.Job
	changes bool            // the answer must say that it was applied
	answer  chan stepAnswer // has room for the answer
}

type stepAnswer struct {
	steps      []core.Step
	assignment *wire.NodeAssignment
	usage      *wire.UsageSeries
	waits      []*wire.ProcessWait
	failure    *core.Failure
	err        error
}

func (q *stepQueries) open(query stepQuery) (request uint64, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) >= maxStepQueries {
		return 0, false
	}
	q.last++
	lazymap.Set(&q.waiting, q.last, query)
	return q.last, true
}

func (q *stepQueries) close(request uint64) (stepQuery, bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	query, ok := q.waiting[request]
	delete(q.waiting, request)
	return query, ok
}

func (s *session) takeStepAnswer(m *wire.StepAnswer) {
	query, ok := s.queries.close(m.GetRequest())
	if !ok {
		return
	}
	answer := stepAnswer{steps: s.toSteps(query.job, m.GetSteps()), assignment: m.GetAssignment(), usage: m.GetUsageSeries()}
	answer.waits, answer.failure = m.GetWaits(), s.toFailure(wire.ToFailure(m.GetFailure()))
	if text := m.GetError(); text != "" {
		answer.err = agentError(core.Conflict, cut(text, core.MaxCommentBytes))
	} else if query.changes && !m.GetApplied() {
		answer.err = core.Refuse(core.Conflict, "step_request_impossible", query.job.DisplayID())
	}
	query.answer <- answer
}

// querySteps asks the step manager of a job. An Unavailable error means that its agent did not answer, a NotFound
// error that the node does not manage steps.
func (t *leaderTerm) querySteps(ctx context.Context, job *core.Job, m *wire.StepQuery) ([]core.Step, error) {
	if job.HetLeader() != 0 && m.GetNotice() == "" {
		m.Component = uint64(job.ID)
		job = managing(t.view(), job)
	}
	answer, err := t.queryNode(ctx, job.BatchHost(), job, m)
	return answer.steps, cmp.Or(err, answer.err)
}

func (t *leaderTerm) queryNode(ctx context.Context, node string, job *core.Job, m *wire.StepQuery) (none stepAnswer, _ error) {
	s := t.session(node)
	if s == nil || !s.welcomed.Load() || s.isClosed() {
		return none, core.Refuse(core.Unavailable, "job_node_unreachable", node, job.DisplayID())
	}
	if !s.queries.supported {
		return none, core.Refuse(core.NotFound, "steps_need_upgrade", job.DisplayID(), node)
	}
	if err := t.awaitRouted(ctx, node); err != nil {
		return none, core.Refuse(core.Unavailable, "job_node_not_asked", node, job.DisplayID(), err)
	}
	query := stepQuery{job: job, changes: m.GetNotice() != "" || m.GetTimeLimit() != nil, answer: make(chan stepAnswer, 1)}
	request, ok := s.queries.open(query)
	if !ok {
		return none, core.Refuse(core.Unavailable, "node_step_queries_too_many", node)
	}
	defer s.queries.close(request)
	m.Request, m.Job, m.Attempt = request, uint64(job.ID), job.Attempt
	s.push(&wire.ControllerMessage{Kind: &wire.ControllerMessage_StepQuery{StepQuery: m}})
	ctx, cancel := context.WithTimeout(ctx, stepQueryTimeout)
	defer cancel()
	select {
	case answer := <-query.answer:
		return answer, nil
	case <-s.done:
	case <-ctx.Done():
	}
	return none, core.Refuse(core.Unavailable, "job_node_silent", node, job.DisplayID())
}

// LiveSteps asks the first nodes of jobs for their running steps. With finished they add the finished steps that
// may not be in the log yet, and with batch the usage of the batch script. It returns within a few seconds, with
// the sorted names of the nodes that did not answer.
func (d *Dispatch) LiveSteps(
	ctx context.Context, jobs []*core.Job, finished, batch bool,
) (steps []core.Step, unreachable []string, err error) {
	t := d.current()
	if t == nil {
		return nil, nil, errNotLeading()
	}
	view, byNode := t.view(), map[string][]*core.Job{}
	wanted, asked := map[core.JobID]bool{}, map[core.JobID]bool{}
	for _, job := range jobs {
		wanted[job.ID] = true
		if job = managing(view, job); !asked[job.ID] && job.State.Allocated() {
			asked[job.ID] = true
			byNode[job.BatchHost()] = append(byNode[job.BatchHost()], job)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, stepListTimeout)
	defer cancel()
	var mu sync.Mutex // guards the results
	var group errgroup.Group
	group.SetLimit(maxNodesQueried)
	for node, jobs := range byNode {
		group.Go(func() error {
			for _, job := range jobs {
				some, err := t.querySteps(ctx, job, &wire.StepQuery{Finished: finished, Batch: batch})
				mu.Lock()
				steps = append(steps, some...)
				if err != nil && core.KindOf(err) != core.NotFound {
					unreachable = append(unreachable, node)
				}
				mu.Unlock()
				if err != nil && core.KindOf(err) != core.Conflict { // a conflict is about this job's shim only
					break
				}
			}
			return nil
		})
	}
	_ = group.Wait() // no function fails
	steps = slices.DeleteFunc(steps, func(step core.Step) bool { return !wanted[step.Job] })
	slices.Sort(unreachable)
	return steps, slices.Compact(unreachable), nil
}

// SignalStep sends a signal to a running step, or cancels it if the signal is 0. It waits for the agent's answer.
func (d *Dispatch) SignalStep(ctx context.Context, job *core.Job, step core.StepID, signal int32, user string) error {
	t := d.current()
	if t == nil {
		return errNotLeading()
	}
	order := &wire.StepSignal{Step: uint32(step), Signal: signal, User: user}
	_, err := t.querySteps(ctx, job, &wire.StepQuery{Signal: order})
	return err
}

// SetStepTimeLimit replaces the time limit of a running step. It waits for the agent's answer.
func (d *Dispatch) SetStepTimeLimit(ctx context.Context, job *core.Job, limit *wire.StepTimeLimit) error {
	t := d.current()
	if t == nil {
		return errNotLeading()
	}
	_, err := t.querySteps(ctx, job, &wire.StepQuery{TimeLimit: limit})
	return err
}
