package consensus

import "github.com/rowelhq/rowel/core/consensus/internal/failstop"

// Death is the fatal error of a member: its Kind, its Cause, and Since when the fault existed. The process must restart.
type Death = failstop.Death

// The kinds of Death. Package internal/failstop explains how each is detected.
const (
	DeathStateMachine        = failstop.DeathStateMachine        // it panicked, refused an entry, or could not be restored
	DeathLogStore            = failstop.DeathLogStore            // reading or writing the log failed
	DeathStableStore         = failstop.DeathStableStore         // reading or writing term and vote failed
	DeathSnapshotStore       = failstop.DeathSnapshotStore       // reading or writing a snapshot failed
	DeathStoreGone           = failstop.DeathStoreGone           // the store's file was removed or replaced
	DeathStalledStore        = failstop.DeathStalledStore        // a read or write does not return
	DeathStalledStateMachine = failstop.DeathStalledStateMachine // applying an entry does not return
	DeathStalledMainLoop     = failstop.DeathStalledMainLoop     // Raft's main loop does not answer
	DeathStalledCommit       = failstop.DeathStalledCommit       // this leader commits nothing, and no other voter is the cause
	DeathRaftStopped         = failstop.DeathRaftStopped         // Raft shut down by itself
	DeathTransport           = failstop.DeathTransport           // the listener failed
	DeathStart               = failstop.DeathStart               // Raft could not start after the cluster had formed
	DeathDiverged            = failstop.DeathDiverged            // the state is not that of most voters; the store is quarantined
)

// Died delivers the member's fatal error once, to the supervisor, and is then closed. Close is not a fatal error.
func (m *Member) Died() <-chan Death { return m.server.Failure.Died }

// Death returns the member's fatal error, if there is one.
func (m *Member) Death() (Death, bool) {
	return m.server.Failure.Death()
}

// The most important operations that Config.Timed reports.
const (
	OperationAppend   = failstop.OperationAppend // with its flush to the disk
	OperationApply    = failstop.OperationApply
	OperationSnapshot = failstop.OperationSnapshot
)
