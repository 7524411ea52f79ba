// Package submitparts replicates large submissions in several log entries, so that none takes long to apply. The
// state starts no job of a submission before its last part, and one that stays incomplete is withdrawn.
package submitparts

import (
	"context"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/watchdog"
	"github.com/rowelhq/rowel/core/state"
)

// Replica is the write path.
type Replica interface {
	ProposeEach(ctx context.Context, commands []core.Command) []core.Result
	Barrier(ctx context.Context) error
}

// Splitter is a Replica that bounds the submissions of an entry. It is safe for concurrent use.
type Splitter struct {
	Replica
	view func() *state.View
	keys chans.Locks[string] // the idempotency keys of the submissions that are being sent or withdrawn
}

// New returns a splitter.
func New(replica Replica, view func() *state.View) *Splitter {
	return &Splitter{Replica: replica, view: view}
}

// ProposeEach replicates commands in their order, in as many entries as their weight needs.
func (s *Splitter) ProposeEach(ctx context.Context, commands []core.Command) []core.Result {
	results := make([]core.Result, 0, len(commands))
	for len(commands) > 0 {
		n := fitting(commands)
		if n == 0 {
			n, results = 1, append(results, s.proposeHeavy(ctx, commands[0]))
		} else {
			results = append(results, s.Replica.ProposeEach(ctx, commands[:n])...)
		}
		commands = commands[n:]
	}
	return results
}

// fitting returns how many of the first commands fit into one entry.
func fitting(commands []core.Command) int {
	weight := 0
	for i, command := range commands {
		weight += state.CommandWeight(command)
		if weight > state.MaxWeight {
			return i
		}
	}
	return len(commands)
}

func (s *Splitter) propose(ctx context.Context, command core.Command) core.Result {
	defer watchdog.Advance(ctx)
	return s.Replica.ProposeEach(ctx, []core.Command{command})[0]
}

// proposeHeavy replicates a command that needs an entry of its own, or several.
func (s *Splitter) proposeHeavy(ctx context.Context, command core.Command) core.Result {
	audited, isAudited := command.(core.Audited)
	if !isAudited {
		audited.Command = command
	}
	whole, isSubmission := audited.Command.(core.SubmitJobs)
	if !isSubmission {
		return s.propose(ctx, command)
	}
	var parts []core.Command
	for _, part := range s.view().SplitSubmission(whole) {
		parts = append(parts, part)
	}
	if len(parts) == 1 {
		return s.propose(ctx, command)
	}
	if last := &parts[len(parts)-1]; isAudited {
		audited.Command = *last
		*last = audited
	}
	submitted, err := s.submit(ctx, whole, parts)
	if err != nil {
		return err
	}
	return submitted
}

// submit replicates the parts of a submission, unless the whole would be refused.
func (s *Splitter) submit(ctx context.Context, whole core.SubmitJobs, parts []core.Command) (all core.Submitted, _ error) {
	unlock, isLocked := s.keys.Lock(ctx, whole.RequestKey)
	if !isLocked {
		return all, core.Refuse(core.Unknown, "earlier_attempt_running", ctx.Err())
	}
	defer unlock()
	if err := s.withdraw(ctx, whole.RequestKey); err != nil { // what an earlier attempt has left
		return all, err
	}
	view := s.view()
	if jobs := view.SubmittedWith(whole.RequestKey); jobs != nil {
		return core.Submitted{Jobs: jobs, Duplicate: true}, nil
	}
	if err := view.CheckSubmissions(whole.Jobs, whole.State); err != nil {
		return all, err
	}
	for _, part := range parts {
		result := s.propose(ctx, part)
		if err, failed := result.(error); failed {
			_ = s.withdraw(ctx, whole.RequestKey) // if this fails too, the leader calls WithdrawAbandoned
			return core.Submitted{}, err
		}
		submitted := result.(core.Submitted)
		if submitted.Duplicate {
			return submitted, nil
		}
		all.Jobs = append(all.Jobs, submitted.Jobs...)
	}
	return all, nil
}

// withdraw returns when the state has nothing of an incomplete submission, whose key the caller has locked.
func (s *Splitter) withdraw(ctx context.Context, key string) error {
	if err := s.Barrier(ctx); err != nil {
		return err
	}
	if slices.Contains(s.view().IncompleteSubmissions(), key) {
		if err, failed := s.propose(ctx, core.WithdrawSubmission{RequestKey: key}).(error); failed {
			return err
		}
	}
	for view := s.view(); view.IsWithdrawing(); view = s.view() { // until then its jobs count against limits
		if !chans.Await(ctx, view.Changed()) {
			return core.Refuse(core.Unavailable, "submission_interrupted")
		}
	}
	return nil
}

// WithdrawAbandoned withdraws the incomplete submissions that are not being sent: those of an earlier leader, of a
// restored state, or of a caller that has left.
func (s *Splitter) WithdrawAbandoned(ctx context.Context) error {
	for _, key := range s.view().IncompleteSubmissions() {
		unlock, isLocked := s.keys.TryLock(key)
		if !isLocked {
			continue
		}
		err, _ := s.propose(ctx, core.WithdrawSubmission{RequestKey: key}).(error)
		unlock()
		if err != nil {
			return err
		}
	}
	return nil
}
