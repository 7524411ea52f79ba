// Package fsm adapts a Machine to raft.FSM. It decodes log entries, keeps their times monotonic, follows the cluster's
// feature level, records state digests, and makes every error or panic of the machine fatal.
package fsm

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus/internal/failstop"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/consensus/internal/snapfile"
	"github.com/rowelhq/rowel/core/internal/watchdog"
	"github.com/rowelhq/rowel/core/wire"
)

// Machine is the replicated state machine. Its methods are never called concurrently. If it also has a method
// Progress() uint64, an Apply is not a stall while that number changes; Progress runs concurrently and must not block.
type Machine interface {
	// Reach announces the cluster's feature level, from 1, before the first Apply and whenever it rises. New behaviour
	// must depend on the level, so that replicas of different versions agree.
	Reach(level uint32)
	// Apply applies the commands of one entry in order, at the leader's time, and returns one result for each. A result
	// that is an error refuses its command. Returning an error is fatal, because skipping an entry would diverge.
	Apply(index uint64, at time.Time, commands [][]byte) ([]core.Result, error)
	// Snapshot returns the current state. It must be cheap: Apply waits for it.
	Snapshot() (Snapshot, error)
	// Restore replaces the state. It must first read r to its end, because only then is corruption detected.
	Restore(r io.Reader) error
	// Digest returns a value that is equal for equal states. It is called after an Apply without commands.
	Digest() core.Digest
}

// Snapshot is an immutable state. WriteTo runs concurrently with Apply.
type Snapshot interface {
	WriteTo(w io.Writer) (int64, error)
}

// FSM implements raft.BatchingFSM.
type FSM struct {
	Machine     Machine
	Ops         *failstop.Operations
	Progress    *raftstate.Progress
	Committed   *raftstate.Committed
	Checkpoints *Checkpoints
	Level       *Level
	Clock       *Clock
	ClusterID   func() string
	Header      snapfile.SnapshotHeader // the fields that all snapshots of this member share

	at time.Time // of the last entry; only raft's FSM goroutine, and raft.NewRaft
}

// ApplyBatch applies committed entries. Without it raft would withhold configurations, and a snapshot after one fails.
func (f *FSM) ApplyBatch(entries []*raft.Log) []any {
	responses := make([]any, len(entries))
	for i, entry := range entries {
		responses[i] = f.Apply(entry)
	}
	return responses
}

// Apply applies one entry and returns []core.Result, or a fatal error.
func (f *FSM) Apply(entry *raft.Log) any {
	if f.Ops.Failure.Failed() {
		return failstop.ErrFailed
	}
	if entry.Type != raft.LogCommand {
		if entry.Type == raft.LogConfiguration {
			f.Committed.Record(entry.Index, raft.DecodeConfiguration(entry.Data))
			f.Progress.Changed.Store(entry.Index)
		}
		f.Progress.Deliver(entry.Index)
		return nil
	}
	var e wire.Entry
	err := proto.Unmarshal(entry.Data, &e)
	since, end := f.beginApply(e.GetRestores())
	defer end()
	watchdog.FreezeIfAsked(failstop.LoopApply)
	defer f.Ops.PinThread()()
	var results []core.Result
	if err != nil {
		err = fmt.Errorf("decode: %w", err)
	} else {
		err = failstop.CatchPanic(func() (err error) {
			results, err = f.apply(entry.Index, &e)
			return err
		})
	}
	if err != nil {
		err = fmt.Errorf("apply entry %d of term %d: %w", entry.Index, entry.Term, err)
		f.Ops.Failure.Fail(failstop.DeathStateMachine, err, since)
		return err
	}
	f.Progress.Deliver(entry.Index)
	f.Ops.Progressed()
	return results
}

func (f *FSM) beginApply(restores bool) (since time.Time, end func()) {
	if restores {
		return f.Ops.BeginRestore()
	}
	return f.Ops.Begin(failstop.DeathStalledStateMachine, failstop.OperationApply)
}

func (f *FSM) apply(index uint64, e *wire.Entry) ([]core.Result, error) {
	if err := f.Level.Reach(e.GetFeatureLevel(), f.Machine); err != nil {
		return nil, err
	}
	// Every replica clamps the time, so that it agrees with one that restored a snapshot in between.
	if at := time.Unix(0, e.GetTimeUnixNano()); at.After(f.at) {
		f.at = at
	}
	f.Clock.atLeast(f.at)
	results, err := f.Machine.Apply(index, f.at, e.GetCommands())
	if err != nil {
		return nil, err
	}
	if len(results) != len(e.GetCommands()) {
		return nil, fmt.Errorf("%d results for %d commands", len(results), len(e.GetCommands()))
	}
	if len(results) > 0 || e.GetFeatureLevel() > 0 {
		f.Progress.Changed.Store(index)
	}
	if len(results) == 0 {
		f.Checkpoints.Record(NewCheckpoint(index, f.Machine.Digest()))
	} else {
		f.Checkpoints.Applied()
	}
	return results, nil
}

// Snapshot takes the state for Persist to write.
func (f *FSM) Snapshot() (raft.FSMSnapshot, error) {
	if f.Ops.Failure.Failed() {
		return nil, failstop.ErrFailed
	}
	since, end := f.Ops.Begin(failstop.DeathStalledStateMachine, "take snapshot")
	defer end()
	var state Snapshot
	err := failstop.CatchPanic(func() (err error) {
		state, err = f.Machine.Snapshot()
		return err
	})
	if err != nil {
		err = fmt.Errorf("take snapshot: %w", err)
		f.Ops.Failure.Fail(failstop.DeathStateMachine, err, since)
		return nil, err
	}
	header := f.Header
	header.ClusterID, header.At, header.Level = f.ClusterID(), f.at, f.Level.Cluster()
	return &fsmSnapshot{fsm: f, state: state, header: header}, nil
}

// Restore restores a snapshot of this cluster. An error is fatal, because the machine's state is then unknown.
func (f *FSM) Restore(r io.ReadCloser) error {
	since, end := f.Ops.BeginRestore()
	defer end()
	header, err := Restore(f.Machine, r, f.ClusterID(), f.Level)
	if errors.Is(err, failstop.ErrStopping) {
		return err
	}
	if err != nil {
		err = fmt.Errorf("restore snapshot: %w", err)
		f.Ops.Failure.Fail(failstop.DeathStateMachine, err, since)
		return err
	}
	f.at = header.At
	f.Checkpoints.restored()
	f.Clock.atLeast(f.at)
	f.Progress.Deliver(header.Index)
	return nil
}

// Restore restores a machine from a snapshot of the cluster, or of any if that is "". It refuses a newer feature level.
func Restore(machine Machine, r io.Reader, cluster string, reached *Level) (header snapfile.SnapshotHeader, err error) {
	err = failstop.CatchPanic(func() error {
		snapshot, err := snapfile.NewReader(r)
		if err != nil {
			return err
		}
		header = snapshot.Header
		if cluster != "" && header.ClusterID != cluster {
			return fmt.Errorf("the snapshot belongs to cluster %s, this is %s", header.ClusterID, cluster)
		}
		if err := reached.Reach(header.Level, machine); err != nil {
			return err
		}
		if err := machine.Restore(snapshot); err != nil {
			return err
		}
		_, err = io.Copy(io.Discard, snapshot) // a machine need not read to the end
		return err
	})
	return header, err
}

type fsmSnapshot struct {
	fsm    *FSM
	state  Snapshot
	header snapfile.SnapshotHeader
}

// Persist writes the snapshot, concurrently with Apply.
func (s *fsmSnapshot) Persist(sink raft.SnapshotSink) error {
	since := time.Now()
	if watched, ok := sink.(*failstop.Sink); ok {
		s.header.Index, s.header.Term = watched.Index, watched.Term
	}
	err := failstop.CatchPanic(func() error { return snapfile.Write(sink, s.header, pacedState{s.state, s.fsm.Progress.Delivered}) })
	if errors.Is(err, failstop.ErrStopping) {
		return errors.Join(err, sink.Cancel())
	}
	if err != nil {
		_ = sink.Cancel()
		err = fmt.Errorf("write snapshot: %w", err)
		s.fsm.Ops.Failure.Fail(failstop.DeathStateMachine, err, since) // unless the sink's error was first
		return err
	}
	return sink.Close()
}

// Release has nothing to free.
func (s *fsmSnapshot) Release() {}
