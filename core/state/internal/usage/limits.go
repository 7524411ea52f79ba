// Package usage charges jobs to fair-share usage, limits and allowances.
package usage

import (
	"github.com/hashicorp/go-memdb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/outbox"
)

// Ledger is this part of the state machine for one log entry.
type Ledger struct {
	*db.Tx
	Outbox *outbox.Outbox
}

// TakesOf returns what a staged record that holds nodes takes of limits.
func (l *Ledger) TakesOf(job *core.Job) []cluster.Take {
	return db.HeldTakes(nil, l.Classes.Of(l.Rules, job.Spec), job)
}

// QueuedOf returns what a record takes of limits until it is over.
func (l *Ledger) QueuedOf(job *core.Job) []cluster.Take {
	return l.Classes.Of(l.Rules, job.Spec).Queued(nil, db.Elements(job))
}

// Release gives back usage of limits. More than is in use fails the entry.
func (l *Ledger) Release(takes []cluster.Take) {
	if broken := l.Counter.Release(takes); broken != nil {
		l.Fail("a job releases more of %v than was in use", broken)
	}
}

// SetSpec gives a staged record another spec, and its place in the limits of that.
func (l *Ledger) SetSpec(job *core.Job, next *core.JobSpec) {
	before := l.QueuedOf(job)
	l.redraw(job, next)
	job.Spec = next
	l.Release(before)
	l.Counter.Take(l.QueuedOf(job))
}

// AllowancesFor returns the allowances of a job's budgets, and those of its account.
func AllowancesFor(txn *memdb.Txn, rules *cluster.Rules, job *core.JobSpec) []*core.Allowance {
	budgets := rules.BudgetsOf(job)
	for _, a := range budgets {
		if stored := db.Allowances.Get(txn, db.AllowanceKey(a)); stored != nil {
			a.Slot, a.Left = stored.Slot, stored.Left
		}
	}
	return append(budgets, AllowancesOf(txn, rules, job.Account)...)
}

// AllowancesOf returns the allowances of an account and of those above it.
func AllowancesOf(txn *memdb.Txn, rules *cluster.Rules, account string) (found []*core.Allowance) {
	if account == "" || db.Allowances.First(txn) == nil {
		return nil
	}
	for name := range rules.AccountPath(account) {
		found = append(found, db.Allowances.List(txn, db.OwnerKey(name))...)
	}
	return found
}

// DropAllowances deletes the allowances of an automation.
func (l *Ledger) DropAllowances(slot string) {
	for _, a := range db.Allowances.List(l.Txn, nil) {
		if a.Slot == slot {
			db.Allowances.Remove(l.Txn, a)
		}
	}
}

// DrawOnAllowances reserves what a starting job can use. With a count of -1 it undoes that.
func (l *Ledger) DrawOnAllowances(spec *core.JobSpec, held *cluster.Demand, count int64) {
	held.OnlyWholeGPUs = !l.Has(feature.ShardAllowances)
	for _, a := range AllowancesFor(l.Txn, l.Rules, spec) {
		if next := *a; next.Slot != "" {
			next.Left, next.Budget = next.Left-count*l.Rules.Draws(spec, held, a), 0
			db.Allowances.Put(l.Txn, &next)
		}
	}
}

// redraw makes what a started job has reserved of allowances follow a change of its time limit. A job without a limit
// reserves nothing definite, so that change is left to the allowance's automation.
func (l *Ledger) redraw(job *core.Job, next *core.JobSpec) {
	started := job.State == core.JobRunning || job.State == core.JobSuspended
	bounded := job.Spec.TimeLimit != core.Unlimited && next.TimeLimit != core.Unlimited
	if !started || !bounded || next.TimeLimit == job.Spec.TimeLimit || !l.Has(feature.ChangedDraws) {
		return
	}
	before, after := cluster.Held(job.Spec, job.Placements), cluster.Held(next, job.Placements)
	l.DrawOnAllowances(job.Spec, &before, -1)
	l.DrawOnAllowances(next, &after, 1)
}
