package state

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/lifecycle"
	"github.com/rowelhq/rowel/core/state/internal/nodes"
	"github.com/rowelhq/rowel/core/state/internal/receipts"
	"github.com/rowelhq/rowel/core/state/internal/restore"
)

// OmittedError replaces the errors about single jobs for which a receipt has no room.
const OmittedError = receipts.OmittedError

type (
	// Counts says how many jobs are in each state, counting each element of an array.
	Counts = db.Counts
	// Drains counts the nodes that plugins keep out of service.
	Drains = nodes.Drains
	// Edition stands for a part of the state that seldom changes: two views with the same one have that part in common.
	Edition = db.Edition
	// Usage is what jobs take of one limited count at the moment.
	Usage = db.Usage
)

// AwaitsScript reports whether a job that loses a node other than its first keeps its allocation until the first node
// has reported.
func AwaitsScript(job *core.Job, level uint32) bool { return lifecycle.AwaitsScript(job, level) }

// StoppedByNodeFailure reports whether a job is COMPLETING because a node other than its first has failed.
func StoppedByNodeFailure(job *core.Job) bool { return lifecycle.StoppedByNodeFailure(job) }

// PackHistory returns the start of an upload for core.RestoreState.HistoryBytes.
func PackHistory(jobs []*core.Job) ([]byte, error) { return restore.PackHistory(jobs) }
