package state

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-memdb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// Store holds the newest state and replaces it one entry at a time. Its methods may be
// called from any goroutine; Apply and Restore wait for each other, readers for nobody.
type Store struct {
	writer  sync.Mutex           // held by Apply and Restore
	current atomic.Pointer[View] // replaced whole, by the holder of writer
	hasher  hasher               // used by the holder of writer
	codec   *payloadCodec        // likewise
	level   uint32               // guarded by writer
	steps   atomic.Uint64        // see Progress
}

// New returns an empty store at index 0, of a cluster whose controllers all have this version.
func New() *Store {
	s := &Store{level: wire.FeatureLevel, codec: newPayloadCodec()}
	tables, rules := newTables(), newRules()
	s.current.Store(&View{
		level: s.level,
		db:    newDB(), tables: tables, changed: make(chan struct{}),
		head: head{nextJob: 1, rules: rules, usage: countUsage(tables.jobs, rules), fastHash: true},
	})
	return s
}

// newDB returns an empty database. It is a memdb snapshot, which differs from the
// original in one thing: it does not track watches for each record. Views have one
// channel instead, and writes cost a third less.
func newDB() *memdb.MemDB {
	db, err := memdb.NewMemDB(schema())
	if err != nil {
		panic(fmt.Sprintf("the schema of the state is wrong: %v", err))
	}
	return db.Snapshot()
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
	base := s.current.Load()
	if index <= base.index {
		return nil, nil
	}
	base = base.hashedFor(s.level, func() { s.steps.Add(1) })
	e := newEntry(base, index, at, &s.hasher, s.codec)
	e.setLevel(s.level)
	e.steps = &s.steps
	e.upgrade(base.level)
	results := make([]core.Result, 0, len(commands))
	for i, data := range commands {
		command, err := wire.DecodeCommand(data)
		e.step()
		if err == nil {
			results = append(results, e.apply(command))
			err = e.broken
		}
		if err != nil {
			return nil, fmt.Errorf("apply entry %d: command %d of %d: %w", index, i+1, len(commands), err)
		}
	}
	s.publish(e.commit())
	return results, nil
}

// publish makes next the newest state and wakes those who waited on the one before.
func (s *Store) publish(next *View) {
	next.level = s.level
	close(s.current.Swap(next).changed)
}

// apply dispatches one command to the file that is about it.
func (e *entry) apply(command core.Command) core.Result {
	switch c := command.(type) {
	case core.SubmitJobs:
		return result(e.submitJobs(c))
	case core.MoveJobs:
		return e.moveJobs(c)
	case core.ApplyPlan:
		return result(e.applyPlanWithState(c.Plan))
	case core.ReportJobs:
		return result(e.reportJobs(c))
	case core.ReportUsage:
		e.reportUsage(c)
		return nil
	case core.RecordSteps:
		return nothing(e.recordSteps(c))
	case core.RegisterNode:
		return nothing(e.registerNode(c))
	case core.DrainNode:
		return nothing(e.drainOnRequest(c))
	case core.MarkNodes:
		return nothing(e.markNodes(c))
	case core.JudgeNodes:
		return nothing(e.judgeNodes(c))
	case core.ClaimNodes:
		return nothing(e.claimNodes(c))
	case core.Forget:
		return e.forget(c)
	case core.RestoreState:
		return result(e.restoreState(c))
	case core.AnnounceMember:
		return nothing(e.announceMember(c.Member))
	case core.ReplaceSpec:
		return result(e.replaceSpec(c))
	case core.ImportUsage:
		return nothing(e.importUsage(c))
	case core.ResetUsage:
		return nothing(e.resetUsage(c))
	case core.EditSpec:
		return result(e.editSpec(c))
	case core.Keyed:
		return e.applyKeyed(c)
	case core.Audited:
		return e.applyAudited(c)
	}
	return e.applyControlCommand(command)
}

// applyControlCommand dispatches the commands about a selection of jobs, and passes others on.
func (e *entry) applyControlCommand(command core.Command) core.Result {
	switch c := command.(type) {
	case core.CancelJobs:
		return result(e.cancelJobs(c))
	case core.HoldJobs:
		return result(e.holdJobs(c))
	case core.ReleaseJobs:
		return result(e.releaseJobs(c))
	case core.RequeueJobs:
		return result(e.requeueJobs(c))
	case core.UpdateJobs:
		return result(e.updateJobsWithState(c))
	case core.SuspendJobs:
		return result(e.suspendJobs(c))
	case core.ResumeJobs:
		return result(e.resumeJobs(c))
	}
	return e.applyPluginCommand(command)
}

// applyPluginCommand dispatches the commands about plugins, and passes others on.
func (e *entry) applyPluginCommand(command core.Command) core.Result {
	switch c := command.(type) {
	case core.BeginUpload:
		return nothing(e.beginUpload(c))
	case core.UploadPiece:
		return nothing(e.uploadPiece(c))
	case core.InstallPlugin:
		return result(e.installPlugin(c))
	case core.RemovePlugin:
		return nothing(e.removePlugin(c))
	case core.ActivatePlugin:
		return result(e.activatePlugin(c))
	case core.DeactivatePlugin:
		return nothing(e.deactivatePlugin(c))
	case core.RollbackPlugin:
		return result(e.rollbackPlugin(c))
	case core.ResetPlugin:
		return nothing(e.resetPlugin(c))
	case core.SealSeeds:
		return nothing(e.sealSeeds(c))
	case core.PutFeed:
		return result(e.putFeed(c))
	case core.RemoveFeed:
		return nothing(e.removeFeed(c))
	case core.ClearPluginState:
		e.clearState(c.Plugin)
		return nil
	}
	return e.applyAccessCommand(command)
}

// applyAccessCommand dispatches the commands about who is let in, and passes others on.
func (e *entry) applyAccessCommand(command core.Command) core.Result {
	switch c := command.(type) {
	case core.CreateToken:
		return nothing(e.createToken(c.Token))
	case core.RevokeToken:
		return nothing(e.revokeToken(c))
	case core.RedeemToken:
		return result(e.redeemToken(c))
	case core.RecordEvents:
		e.recordEvents(c.Events)
		return nil
	}
	return e.applyFleetCommand(command)
}

func result[R any](answer R, err error) core.Result {
	if err != nil {
		return err
	}
	return answer
}

// nothing is the result of a command that answers nil: a nil error in an interface of
// its own would not be.
func nothing(err error) core.Result {
	if err != nil {
		return err
	}
	return nil
}

// must panics if memdb refused a call, which only a defect in the schema explains.
func must(err error) {
	if err != nil {
		panic(fmt.Sprintf("the state's database refused a call: %v", err))
	}
}
