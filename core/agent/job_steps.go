package agent

import (
	"context"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/wire"
)

// maxEarlySteps bounds the messages that wait for a job's shim. Their senders repeat the others.
const maxEarlySteps = 64

// jobSteps is the agent's connection to the step manager of a job. The job's mutex guards it.
type jobSteps struct {
	managed bool // valid once the job has a shim
	uid     uint32

	early    []*wire.StepMessage // that came before the shim
	wantHost bool                // likewise
	lost     []*wire.LostNode    // likewise

	lastQuery uint64
	queries   map[uint64]chan *wire.StepAnswer
}

// openSteps passes on what came before the job had its shim; the caller holds mu.
func (j *job) openSteps(order *wire.RunJob) {
	j.steps.managed, j.steps.uid = order.GetLaunch().GetManagedSteps(), order.GetLaunch().GetJob().GetSpec().GetUid()
	if len(j.steps.lost) > 0 {
		_ = j.shim.SetLostNodes(j.attempt, j.steps.lost)
	}
	for _, m := range j.steps.early {
		_ = j.shim.PostStep(m)
	}
	j.steps.early = nil
	if j.steps.wantHost {
		_ = j.shim.StartHost(j.attempt)
	}
}

// postStep passes a message to the job's step manager, and returns false if the job has none.
func (j *job) postStep(m *wire.StepMessage) bool {
	j.mu.Lock()
	c, managed := j.shim, j.steps.managed
	if c == nil && len(j.steps.early) < maxEarlySteps {
		j.steps.early = append(j.steps.early, m)
	}
	j.mu.Unlock()
	if c != nil && managed {
		_ = c.PostStep(m) // the sender repeats it
	}
	return c == nil || managed
}

// setLostNodes tells the job's step manager which nodes the job has to do without.
func (j *job) setLostNodes(lost []*wire.LostNode) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.steps.lost = lost; j.shim != nil && j.steps.managed {
		_ = j.shim.SetLostNodes(j.attempt, lost) // the goroutine that waits for the shim notices its exit
	}
}

// startHost has the shim start a step host beside the job's script, unless it has one.
func (j *job) startHost() {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.steps.wantHost = true; j.shim != nil {
		_ = j.shim.StartHost(j.attempt)
	}
}

// querySteps asks the job's step manager or, for paths, its shim. A job without a manager has no steps.
func (j *job) querySteps(ctx context.Context, query *wire.StepQuery) (*wire.StepAnswer, error) {
	answered, own := make(chan *wire.StepAnswer, 1), proto.CloneOf(query)
	j.mu.Lock()
	c, managed := j.shim, j.steps.managed
	j.steps.lastQuery++
	own.Request = j.steps.lastQuery
	lazymap.Set(&j.steps.queries, own.Request, answered)
	j.mu.Unlock()
	defer func() {
		j.mu.Lock()
		defer j.mu.Unlock()
		delete(j.steps.queries, own.GetRequest())
	}()
	if c != nil && (managed || query.GetPaths()) {
		if err := c.QuerySteps(own); err != nil {
			return nil, err
		}
		select {
		case answer := <-answered:
			answer.Request = query.GetRequest()
			return answer, nil
		case <-ctx.Done():
			return nil, core.Errorf(core.Unavailable, "the step manager of job %d does not answer: %w", j.attempt.Job, ctx.Err())
		case <-j.done:
		}
	}
	answer := &wire.StepAnswer{Request: query.GetRequest()}
	if query.GetSignal() != nil {
		answer.Error = "job " + j.attempt.Job.String() + " has no running steps"
	}
	return answer, nil
}

// stepUpdates returns the handler of what a job's step manager sends.
func (a *Agent) stepUpdates(j *job) func(*wire.ShimNews) {
	j.mu.Lock()
	uid := j.steps.uid
	j.mu.Unlock()
	return func(news *wire.ShimNews) {
		if m := news.GetStep(); m != nil && m.GetJob() == uint64(j.attempt.Job) {
			a.fromManager(m, uid)
		}
		if failure := news.GetFailing(); failure != nil {
			a.failing.note(j.attempt, failure)
			raise(a.outbox.wake)
		}
		if news.GetExited() != nil {
			a.epilogs.begin(j.attempt, news)
			raise(a.outbox.wake)
		}
		if failure := news.GetSpoolFailure(); failure != nil {
			a.takeSpoolFailure(j.attempt, failure)
		}
		if answer := news.GetStepAnswer(); answer != nil {
			j.mu.Lock()
			defer j.mu.Unlock()
			chans.Offer(j.steps.queries[answer.GetRequest()], answer) // dropped if the query has timed out
		}
	}
}

// fromManager sends on a message of a step manager, on behalf of the job's user.
func (a *Agent) fromManager(m *wire.StepMessage, uid uint32) {
	a.relay.send(&wire.StepTransit{Message: m, Uid: uid})
}
