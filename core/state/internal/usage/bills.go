package usage

import (
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// What a charge is for.
const (
	ChargeStarts = true
	ChargeEnds   = false
)

// Charge has what a staged record holds cost its payer something from now on, or no longer.
func (l *Ledger) Charge(job *core.Job, begins bool) {
	if !l.Billing {
		return
	}
	held := Billed(job)
	rate := l.Rules.Rate(job.Spec, &held)
	b := l.EditBill(l.Rules.Payer(job.Spec))
	if begins {
		b.Rate += rate
	} else {
		b.Rate -= rate
	}
}

// Billed is what a job pays for. A suspension that began below feature.Budgets costs all but the CPUs.
func Billed(job *core.Job) cluster.Demand {
	if job.Paused().Unbilled {
		return cluster.Demand{}
	}
	held := cluster.Held(job.Spec, job.Placements)
	if !job.Paused().Since.IsZero() {
		held.CPUs = 0
	}
	return held
}

// EditBill returns the entry's own copy of a bill as of now, a new one if there is none.
func (l *Ledger) EditBill(payer cluster.Payer) *db.Bill {
	if b, ok := l.StagedBills.Records[payer]; ok {
		return b
	}
	b := db.Bill{Payer: payer, Bill: cluster.Bill{At: l.At}}
	if known := l.Tables.Bills.Get(payer); known != nil {
		b.Bill = l.BillNow(known.Bill)
	}
	return l.StagedBills.Put(payer, &b)
}

// BillNow returns a bill as of the entry's time.
func (l *Ledger) BillNow(b cluster.Bill) cluster.Bill {
	if l.Has(feature.Budgets) {
		return l.Rules.BillAtSecond(b, l.At)
	}
	return l.Rules.BillAt(b, l.At)
}

// Between returns the length of a suspension, in the seconds that bills count.
func (l *Ledger) Between(from, until time.Time) time.Duration {
	if l.Has(feature.Budgets) {
		return time.Duration(until.Unix()-from.Unix()) * time.Second
	}
	return until.Sub(from)
}

// CloseBills settles all bills by the rules that are about to change.
func (l *Ledger) CloseBills() {
	for _, b := range slices.Collect(db.Records(l.Tables.Bills)) {
		l.EditBill(b.Payer).Rate = 0
	}
	l.Flush()
}

// OpenBills charges the running jobs by the present rules, after CloseBills.
func (l *Ledger) OpenBills() {
	for job := range l.Tables.Jobs.In(db.PhaseAllocated) {
		l.Charge(job, ChargeStarts)
	}
	l.Flush()
}

// Reset sets or clears fair-share usage, and tells the automations.
func (l *Ledger) Reset(c core.ResetUsage) error {
	if err := c.Seconds.Validate(); err != nil {
		return err
	}
	l.Flush()
	if l.Has(feature.Budgets) && l.Outbox.Automated() {
		l.Events = append(l.Events, core.AutomationEvent{Kind: core.EventUsageReset, Holder: db.Shorten(c.Holder(), core.MaxStateKeyBytes), Seconds: c.Seconds})
	}
	payer := cluster.Payer{Account: c.Account, User: c.User}
	if billed := c.Seconds.Of("billing"); billed >= 0 && c.User != "" && l.Billing {
		l.EditBill(payer).Set(1000 * uint64(billed))
	}
	if c.QOS != "" || c.Seconds != "" {
		return nil
	}
	for _, b := range slices.Collect(db.Records(l.Tables.Bills)) {
		below := c.Account == "" || slices.Contains(slices.Collect(l.Rules.AccountPath(b.Payer.Account)), c.Account)
		if c.User == "" && below || b.Payer == payer {
			l.EditBill(b.Payer).Set(0)
		}
	}
	return nil
}

// leastCost is one billed second, below which nobody cares who paid it.
const leastCost = 1000

// ForgetBills drops those of who has run nothing for so long that it no longer counts.
func (l *Ledger) ForgetBills() {
	for _, b := range slices.Collect(db.Records(l.Tables.Bills)) {
		if now := l.BillNow(b.Bill); b.Rate == 0 && max(now.Cost, 2*now.Imported) < leastCost {
			l.Tables.Bills.Remove(b.Payer)
			l.Rehash(b, nil)
		}
	}
}

// Import changes the bills, and leaves the budgets' usage to the automation that counts it.
func (l *Ledger) Import(c core.ImportUsage) error {
	for _, b := range c.Budgets {
		if err := b.Seconds.Validate(); err != nil {
			return err
		}
	}
	l.Flush()
	for _, b := range c.Bills {
		if l.Billing {
			l.EditBill(cluster.Payer{Account: b.Account, User: b.User}).Import(1000 * min(b.Seconds, core.MaxAmount))
		}
	}
	for _, b := range c.Budgets {
		if l.Outbox.Automated() && b.Holder != "" && b.Seconds != "" {
			seconds := core.ImportedPrefix + strings.ReplaceAll(string(b.Seconds), ",", ","+core.ImportedPrefix)
			l.Events = append(l.Events, core.AutomationEvent{
				Kind: core.EventUsageReset, Holder: db.Shorten(b.Holder, core.MaxStateKeyBytes), Seconds: core.Budget(seconds),
			})
		}
	}
	return nil
}
