// Package machine connects the parts of the state machine for one log entry, and commits it.
package machine

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/automations"
	"github.com/rowelhq/rowel/core/state/internal/credentials"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/dependencies"
	"github.com/rowelhq/rowel/core/state/internal/jobtables"
	"github.com/rowelhq/rowel/core/state/internal/lifecycle"
	"github.com/rowelhq/rowel/core/state/internal/nodes"
	"github.com/rowelhq/rowel/core/state/internal/outbox"
	"github.com/rowelhq/rowel/core/state/internal/plans"
	"github.com/rowelhq/rowel/core/state/internal/plugins"
	"github.com/rowelhq/rowel/core/state/internal/queue"
	"github.com/rowelhq/rowel/core/state/internal/receipts"
	"github.com/rowelhq/rowel/core/state/internal/reservations"
	"github.com/rowelhq/rowel/core/state/internal/specs"
	"github.com/rowelhq/rowel/core/state/internal/usage"
)

// Entry is a transaction with all parts. It must not be copied.
type Entry struct {
	*db.Tx
	Credentials  credentials.Store
	Receipts     receipts.Log
	Outbox       outbox.Outbox
	Plugins      plugins.Registry
	Usage        usage.Ledger
	Reservations reservations.Checker
	Dependencies dependencies.Resolver
	Jobs         lifecycle.Jobs
	Queue        queue.Queue
	Plans        plans.Applier
	Nodes        nodes.Manager
	Automations  automations.Executor
	Specs        specs.Editor
	JobTables    jobtables.Keeper

	continuesBacklog bool
}

// New connects the parts to a transaction and to each other.
func New(tx *db.Tx) *Entry {
	e := &Entry{Tx: tx}
	e.Credentials = credentials.Store{Tx: tx}
	e.Receipts = receipts.Log{Tx: tx}
	e.Outbox = outbox.Outbox{Tx: tx}
	e.Plugins = plugins.Registry{Tx: tx, Automations: &e.Automations, Nodes: &e.Nodes}
	e.Usage = usage.Ledger{Tx: tx, Outbox: &e.Outbox}
	e.Reservations = reservations.Checker{Tx: tx, Usage: &e.Usage}
	e.Dependencies = dependencies.Resolver{Tx: tx, Jobs: &e.Jobs}
	e.Jobs = lifecycle.Jobs{
		Tx: tx, Dependencies: &e.Dependencies, Outbox: &e.Outbox, Reservations: &e.Reservations, Usage: &e.Usage,
	}
	e.Queue = queue.Queue{
		Tx: tx, Dependencies: &e.Dependencies, Jobs: &e.Jobs, Plugins: &e.Plugins, Receipts: &e.Receipts,
		Reservations: &e.Reservations, Usage: &e.Usage,
	}
	e.Plans = plans.Applier{Tx: tx, Backlog: e, Jobs: &e.Jobs, Plugins: &e.Plugins, Usage: &e.Usage}
	e.Nodes = nodes.Manager{Tx: tx, Credentials: &e.Credentials, Jobs: &e.Jobs, Outbox: &e.Outbox, Plugins: &e.Plugins}
	e.Automations = automations.Executor{
		Tx: tx, Jobs: &e.Jobs, Nodes: &e.Nodes, Outbox: &e.Outbox, Plugins: &e.Plugins, Queue: &e.Queue,
		Receipts: &e.Receipts, Specs: &e.Specs, Usage: &e.Usage,
	}
	e.Specs = specs.Editor{Tx: tx, Nodes: &e.Nodes, Plugins: &e.Plugins, Reservations: &e.Reservations, Usage: &e.Usage}
	e.JobTables = jobtables.Keeper{Tx: tx, Jobs: &e.Jobs, Plugins: &e.Plugins, Queue: &e.Queue}
	tx.EventObserver, tx.NodeObserver = &e.Outbox, &e.Nodes
	return e
}

// Commit writes what is staged and returns the state after the entry.
func (e *Entry) Commit() db.State {
	for _, name := range e.Automations.Activated {
		e.JobTables.Resume(name)
	}
	e.Jobs.SettleComponents()
	e.Flush()
	e.Jobs.EndWaitForNodes()
	e.Plans.ResumeSuspended()
	e.RenewBudget()
	e.Settle()
	for e.Jobs.HasUnsettled() { // a dependency may have ended a component
		e.Jobs.SettleComponents()
		e.Settle()
	}
	e.StoreTasks()
	e.TrimRetired()
	e.Outbox.StoreEvents()
	return e.Seal()
}

// Upgrade migrates the records of a lower feature level, in the entry that raises it.
func (e *Entry) Upgrade(from uint32) {
	if from < feature.Impersonation && e.Has(feature.ActsFor) {
		for _, known := range db.Tokens.List(e.Txn, nil) {
			if token := *known; token.Role == core.TokenUser {
				token.ActsFor = core.ActsForSelf
				db.Tokens.Put(e.Txn, &token)
			}
		}
	}
	if from < feature.CloudRules && e.Has(feature.CloudRules) {
		e.Nodes.Declare()
	}
	e.UpgradeSaved(from)
}

// UpgradeSaved is the part of Upgrade that a restored snapshot of a lower level gets too.
func (e *Entry) UpgradeSaved(from uint32) {
	if from < feature.UpgradedFrom && e.Has(feature.UpgradedFrom) {
		e.Specs.PreserveDefaultsOf(from)
	}
	if from < feature.JobTables && e.Has(feature.JobTables) {
		e.JobTables.MigrateScrontab()
	}
	if from < feature.OneBehaviour && e.Has(feature.OneBehaviour) {
		e.Specs.RetireKeys()
	}
}
