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
	s.current.Store(newView(emptyData()))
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
	base := &s.current.Load().data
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
func (s *Store) publish(next data) {
	next.level = s.level
	close(s.current.Swap(newView(next)).changed)
}

// apply dispatches one command to the part that it is about.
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
	case core.RecordSteps:
		return e.recordSteps(c)
	case core.RegisterNode:
		return e.registerNode(c)
	case core.DrainNode:
		return e.drainOnRequest(c)
	case core.MarkNodes:
		return e.markNodes(c)
	case core.JudgeNodes:
		return e.judgeNodes(c)
	case core.ClaimNodes:
		return e.claimNodes(c)
	case core.Forget:
		return e.forget(c)
	case core.RestoreState:
		return result(e.restoreState(c))
	case core.AnnounceMember:
		return e.announceMember(c.Member)
	case core.ReplaceSpec:
		return result(e.replaceSpec(c))
	case core.ImportUsage:
		return e.importUsage(c)
	case core.ResetUsage:
		return e.resetUsage(c)
	case core.EditSpec:
		return result(e.editSpec(c))
	case core.Keyed:
		return e.applyKeyed(c)
	case core.Audited:
		return e.applyAudited(c)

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

	case core.BeginUpload:
		return e.beginUpload(c)
	case core.UploadPiece:
		return e.uploadPiece(c)
	case core.InstallPlugin:
		return result(e.installPlugin(c))
	case core.RemovePlugin:
		return e.removePlugin(c)
	case core.ActivatePlugin:
		return result(e.activatePlugin(c))
	case core.DeactivatePlugin:
		return e.deactivatePlugin(c)
	case core.RollbackPlugin:
		return result(e.rollbackPlugin(c))
	case core.ResetPlugin:
		return e.resetPlugin(c)
	case core.SealSeeds:
		return e.sealSeeds(c)
	case core.PutFeed:
		return result(e.putFeed(c))
	case core.RemoveFeed:
		return e.removeFeed(c)
	case core.ClearPluginState:
		e.clearState(c.Plugin)

	case core.CreateToken:
		return e.createToken(c.Token)
	case core.RevokeToken:
		return e.revokeToken(c)
	case core.RedeemToken:
		return result(e.redeemToken(c))
	case core.RecordEvents:
		e.recordEvents(c.Events)

	case core.RecordCertificate:
		return e.recordCertificate(c)
	case core.EnrolAgent:
		return e.enrolAgent(c)
	case core.RevokeCertificates:
		return e.revokeCertificates(c.Revocations)
	case core.RemoveNodes:
		return e.removeNodes(c)

	case core.ApplyActions:
		return e.applyActions(c)
	case core.FinishCalls:
		e.finishCalls(c)
	case core.ControlRuns:
		return e.controlRuns(c)
	case core.PowerNodes:
		return e.powerNodes(c)
	case core.RebootNodes:
		return e.rebootNodes(c)
	case core.WantNodes:
		e.wantNodes(c)
	default:
		e.breaks("%T was decoded and cannot be applied", command)
	}
	return nil
}

func result[R any](answer R, err error) core.Result {
	if err != nil {
		return err
	}
	return answer
}

// must panics if memdb refused a call, which only a defect in the schema explains.
func must(err error) {
	if err != nil {
		panic(fmt.Sprintf("the state's database refused a call: %v", err))
	}
}
