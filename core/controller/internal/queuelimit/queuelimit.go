// Package queuelimit refuses submissions that would exceed the limits of the queue. It does so before they are
// proposed, because the limits are local configuration, which Apply must not depend on.
package queuelimit

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"sync"

	"github.com/rowelhq/rowel/core/internal/lazymap"

	"golang.org/x/sync/semaphore"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/state"
)

// Replica is the write path.
type Replica interface {
	ProposeEach(ctx context.Context, commands []core.Command) []core.Result
	Barrier(ctx context.Context) error
}

// Limiter is a Replica that enforces the limits. It is safe for concurrent use.
type Limiter struct {
	Replica
	limits config.Jobs
	view   func() *state.View
	memory func() string

	inFlight *semaphore.Weighted // one unit for each call with submissions in progress
	mu       sync.Mutex
	reserved amount // guarded by mu; by those calls

	memoryFull *amount // guarded by mu; the queue when memory ran short; nil: it is not
}

const maxInFlight = math.MaxInt32

// amount is a share of the queue, as state.View.Queued counts it.
type amount struct{ jobs, bytes uint64 }

func (a amount) plus(b amount) amount { return amount{a.jobs + b.jobs, a.bytes + b.bytes} }

// New returns a limiter. memory returns why the controller has no memory for more jobs, or "".
func New(replica Replica, limits config.Jobs, view func() *state.View, memory func() string) *Limiter {
	return &Limiter{Replica: replica, limits: limits, view: view, memory: memory, inFlight: semaphore.NewWeighted(maxInFlight)}
}

// Propose is ProposeEach for one command.
func (l *Limiter) Propose(ctx context.Context, command core.Command) (core.Result, error) {
	result := l.ProposeEach(ctx, []core.Command{command})[0]
	if err, failed := result.(error); failed {
		return nil, err
	}
	return result, nil
}

// ProposeEach proposes the commands that fit. The result of any other is an Exhausted error.
func (l *Limiter) ProposeEach(ctx context.Context, commands []core.Command) []core.Result {
	var refusals map[int]error
	var err error
	if requests := requestsOf(commands); len(requests) > 0 {
		var taken amount
		taken, refusals, err = l.reserve(ctx, requests)
		if err == nil {
			defer l.release(taken)
		}
	}
	for i, command := range commands {
		if refusal := l.checkRecords(command); refusal != nil {
			lazymap.Set(&refusals, i, refusal)
		}
	}
	if err == nil && len(refusals) == 0 {
		return l.Replica.ProposeEach(ctx, commands)
	}
	results := make([]core.Result, len(commands))
	var admitted []core.Command
	var indexes []int
	for i, command := range commands {
		switch {
		case err != nil:
			results[i] = core.Errorf(core.Unavailable, "command was not replicated: %w", err)
		case refusals[i] != nil:
			results[i] = refusals[i]
		default:
			admitted = append(admitted, command)
			indexes = append(indexes, i)
		}
	}
	for n, result := range l.Replica.ProposeEach(ctx, admitted) {
		results[indexes[n]] = result
	}
	return results
}

// checkRecords refuses a command that gives many array elements records of their own while memory is short. Each takes
// as much as a submitted job. The cancellation of elements of one array never adds that many.
func (l *Limiter) checkRecords(command core.Command) error {
	n := l.view().RecordsAdded(command)
	if n < state.FewRecords {
		return nil
	}
	if shortage := l.memory(); shortage != "" {
		return core.Refuse(core.Exhausted, core.CodeQueueFull, fmt.Sprintf(
			"the request gives %d array elements records of their own; %s", n, shortage))
	}
	return nil
}

// Check returns why a job does not fit in the queue of a view, or nil. It reserves nothing, and leaves the headroom to users.
func (l *Limiter) Check(view *state.View, job *core.Submission) error {
	var queued amount
	queued.jobs, queued.bytes = view.Queued()
	more := requestsOf([]core.Command{core.SubmitJobs{Jobs: []core.Submission{*job}}})[0].amount
	if problem := cmp.Or(l.problem(queued, more), l.memory()); problem != "" {
		return core.Refuse(core.Exhausted, core.CodeQueueFull, problem)
	}
	return nil
}

// request is a submission among the commands of one call.
type request struct {
	index int
	key   string
	user  string
	amount
}

func requestsOf(commands []core.Command) (requests []request) {
	for i, command := range commands {
		if audited, ok := command.(core.Audited); ok {
			command = audited.Command
		}
		submit, ok := command.(core.SubmitJobs)
		if !ok {
			continue
		}
		r := request{index: i, key: submit.RequestKey}
		for j := range submit.Jobs {
			r.user = submit.Jobs[j].Spec.User
			elements := uint32(1)
			if array := submit.Jobs[j].Spec.Array; array != nil {
				elements = array.Indices.Len()
			}
			r.amount = r.plus(amount{uint64(elements), uint64(submit.Jobs[j].Payload.Size())})
		}
		requests = append(requests, r)
	}
	return requests
}

// reserve takes a unit of inFlight, and reserves queue capacity for the requests that fit. A submission counts twice
// between its commit and its release, and one in progress may be the original of a retry. So a refusal is final only
// once no other is in progress.
func (l *Limiter) reserve(ctx context.Context, requests []request) (amount, map[int]error, error) {
	if err := l.inFlight.Acquire(ctx, 1); err != nil {
		return amount{}, nil, err
	}
	if taken, refusals, certain := l.tryReserve(requests); certain {
		return taken, refusals, nil
	}
	l.inFlight.Release(1)
	if err := l.inFlight.Acquire(ctx, maxInFlight); err != nil {
		return amount{}, nil, err
	}
	defer l.inFlight.Release(maxInFlight - 1)
	taken, refusals, _ := l.tryReserve(requests)
	return taken, refusals, nil
}

// tryReserve reserves queue capacity for the requests that fit, unless the result is uncertain.
func (l *Limiter) tryReserve(requests []request) (taken amount, refusals map[int]error, certain bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	view, queued := l.view(), amount{}
	queued.jobs, queued.bytes = view.Queued()
	shortage, beyond := l.memory(), map[string]amount(nil) // beyond is what each user takes of the headroom
	if shortage == "" {
		l.memoryFull = nil
	} else if l.memoryFull == nil {
		l.memoryFull = new(queued)
	}
	for _, r := range requests {
		if view.Requested(r.key) {
			continue
		}
		problem := cmp.Or(l.problem(queued.plus(l.reserved).plus(taken), r.amount), shortage)
		switch {
		case problem == "":
			taken = taken.plus(r.amount)
		case l.reserved != amount{}:
			return amount{}, nil, false
		case l.fitsHeadroom(view, r, queued.plus(taken), beyond[r.user]):
			if beyond == nil {
				beyond = map[string]amount{}
			}
			taken, beyond[r.user] = taken.plus(r.amount), beyond[r.user].plus(r.amount)
		default:
			lazymap.Set(&refusals, r.index, core.Refuse(core.Exhausted, core.CodeQueueFull, problem))
		}
	}
	l.reserved = l.reserved.plus(taken)
	return taken, refusals, true
}

func (l *Limiter) release(taken amount) {
	l.mu.Lock()
	l.reserved = amount{l.reserved.jobs - taken.jobs, l.reserved.bytes - taken.bytes}
	l.mu.Unlock()
	l.inFlight.Release(1)
}

// problem says which limit more jobs would exceed, or returns "".
func (l *Limiter) problem(queued, more amount) string {
	const remedy = "wait for jobs to finish, cancel some, or raise the limit in the controllers' configuration"
	if most := uint64(l.limits.MaxQueued); most > 0 && queued.jobs+more.jobs > most {
		return fmt.Sprintf("jobs.max_queued is %d, %d jobs are unfinished and the submission adds %d; %s", most, queued.jobs, more.jobs, remedy)
	}
	if most := l.limits.MaxQueuedBytes; most > 0 && queued.bytes+more.bytes > uint64(most) {
		return fmt.Sprintf("jobs.max_queued_bytes is %v, the scripts and environments of unfinished jobs have %d bytes and the submission adds %d; %s",
			most, queued.bytes, more.bytes, remedy)
	}
	return ""
}
