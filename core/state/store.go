package state

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/wire"
)

// Store holds the newest state and replaces it one entry at a time. Its methods may be
// called from any goroutine; Apply and Restore wait for each other, readers for nobody.
type Store struct {
	writer  sync.Mutex           // held by Apply and Restore
	current atomic.Pointer[View] // replaced whole, by the holder of writer
	hasher  db.Hasher            // used by the holder of writer
	codec   *db.PayloadCodec     // likewise
	level   uint32               // guarded by writer
	budget  int                  // of each entry; only tests change it
	steps   atomic.Uint64        // see Progress
}

// New returns an empty store at index 0, of a cluster whose controllers all have this version.
func New() *Store {
	s := &Store{level: wire.FeatureLevel, budget: db.DefaultBudget, codec: db.NewPayloadCodec()}
	s.current.Store(newView(db.EmptyState()))
	return s
}

// Reach says what feature level the cluster is at: what came with a higher one is not done to the
// state, so that controllers of the version before hold the same, and can read a snapshot of it.
func (s *Store) Reach(level uint32) {
	s.writer.Lock()
	defer s.writer.Unlock()
	s.level = level
}

// View returns the newest state. It costs nothing and stays as it is for ever.
func (s *Store) View() *View { return s.current.Load() }

// Progress returns a number that grows while Apply reads and writes records. It does not wait for Apply.
func (s *Store) Progress() uint64 { return s.steps.Load() }

// Apply applies one log entry: its commands in order, as one change that readers see
// whole. It returns one result for each command: the struct that core names beside the
// command, or an error with a core.Kind if the state refused it, in which case the
// command changed nothing.
//
// at is the leader's time and must lie within what int64 nanoseconds since 1970 hold;
// one that is earlier than the last entry's counts as the last entry's. An index that
// is not greater than View().Index() is a replay of what a snapshot has already: it is
// ignored, and the results are nil.
//
// A non-nil error means that this replica cannot know what the others now hold: a
// command it does not understand, or an invariant found broken. Nothing of the entry is
// applied, and the replica must stop.
func (s *Store) Apply(index uint64, at time.Time, commands [][]byte) ([]core.Result, error) {
	s.writer.Lock()
	defer s.writer.Unlock()
	base := &s.current.Load().state
	if index <= base.Index {
		return nil, nil
	}
	base = base.HashedFor(s.level, func() { s.steps.Add(1) })
	e := newEntry(db.Begin(base, index, at, &s.hasher, s.codec))
	e.SetLevel(s.level)
	e.Steps, e.Budget = &s.steps, s.budget
	if base.Index == 0 {
		e.Specs.Found()
	} else {
		e.Upgrade(base.Level)
	}
	results := make([]core.Result, 0, len(commands))
	for i, data := range commands {
		command, err := wire.DecodeCommand(data)
		e.Step()
		if err == nil {
			results = append(results, e.apply(command))
			err = e.Broken
		}
		if err != nil {
			return nil, fmt.Errorf("apply entry %d: command %d of %d: %w", index, i+1, len(commands), err)
		}
	}
	s.publish(e.Commit())
	return results, nil
}

// publish makes next the newest state and wakes those who waited on the one before.
func (s *Store) publish(next db.State) {
	next.Level = s.level
	close(s.current.Swap(newView(next)).changed)
}

// SkipJobs leaves out the next n job IDs. It is for a state whose newest entries are lost:
// IDs that those gave out must not be given to other jobs, which agents would take for the
// ones they know. It is no command: replicas that run would differ.
func (s *Store) SkipJobs(n uint64) {
	s.editHead(func(h *db.Head) { h.NextJob += core.JobID(n) })
}

// MarkRecovered treats a state whose newest entries are lost like a restored one: attempts that it holds as running
// may have finished and are not launched again, and new attempts get unused numbers. It is no command either.
func (s *Store) MarkRecovered() {
	const lostStarts = core.AttemptsBetweenRestores / 2 // of one job, in the lost entries
	highest := s.View().state.Tables.HighestAttempt()
	s.editHead(func(h *db.Head) {
		h.Restored, h.Restores = h.Index, max(h.Restores, (highest+lostStarts)/core.AttemptsBetweenRestores)+1
	})
}

func (s *Store) editHead(edit func(*db.Head)) {
	s.writer.Lock()
	defer s.writer.Unlock()
	next := s.current.Load().state
	edit(&next.Head)
	s.publish(next)
}
