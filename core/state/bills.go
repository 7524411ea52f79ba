package state

import (
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/wire"
)

// bill is what a payer's jobs have cost. It is written when one of them starts or ends, and says
// by itself what it comes to at any later time, so that nothing has to be done meanwhile.
type bill struct {
	payer        cluster.Payer
	cluster.Bill // whose rate follows from the jobs that run, so it is in no snapshot and in no digest
}

func newBillTable() index[cluster.Payer, bill] {
	return newIndex[cluster.Payer, bill](func(a, b cluster.Payer) bool { return a.Compare(b) < 0 })
}

// Bills yields what the jobs of each payer have cost, for cluster.Rules to bring up to date.
func (v *View) Bills() iter.Seq2[cluster.Payer, cluster.Bill] {
	return func(yield func(cluster.Payer, cluster.Bill) bool) {
		for b := range records(v.tables.bills) {
			if !yield(b.payer, b.Bill) {
				return
			}
		}
	}
}

// Priorities returns what weighs the jobs of the view at a time.
func (v *View) Priorities(now time.Time) *cluster.Priorities {
	return v.rules.Priorities(now, v.Nodes(), v.Bills())
}

// What a charge is for.
const (
	starts = true
	ends   = false
)

// charge has what a staged record holds cost its payer something from now on, or no longer.
func (e *entry) charge(job *core.Job, begins bool) {
	if !e.billing {
		return
	}
	held := billed(job)
	rate := e.rules.Rate(job.Spec, &held)
	b := e.editBill(e.rules.Payer(job.Spec))
	if begins {
		b.Rate += rate
	} else {
		b.Rate -= rate
	}
}

// billed is what a job pays for. A suspension that began below feature.Budgets costs all but the CPUs.
func billed(job *core.Job) cluster.Demand {
	if job.Paused().Unbilled {
		return cluster.Demand{}
	}
	held := cluster.Held(job.Spec, job.Placements)
	if !job.Paused().Since.IsZero() {
		held.CPUs = 0
	}
	return held
}

// editBill returns the entry's own copy of a bill as of now, a new one if there is none.
func (e *entry) editBill(payer cluster.Payer) *bill {
	if b, ok := e.bills.records[payer]; ok {
		return b
	}
	b := bill{payer: payer, Bill: cluster.Bill{At: e.at}}
	if known := e.tables.bills.get(payer); known != nil {
		b.Bill = e.billNow(known.Bill)
	}
	return e.bills.put(payer, &b)
}

func (e *entry) billNow(b cluster.Bill) cluster.Bill {
	if e.has(feature.Budgets) {
		return e.rules.BillAtSecond(b, e.at)
	}
	return e.rules.BillAt(b, e.at)
}

// between returns the length of a suspension, in the seconds that bills count.
func (e *entry) between(from, until time.Time) time.Duration {
	if e.has(feature.Budgets) {
		return time.Duration(until.Unix()-from.Unix()) * time.Second
	}
	return until.Sub(from)
}

// closeBills settles all bills by the rules that are about to change. openBills has what runs
// cost what it does by the new ones.
func (e *entry) closeBills() {
	for _, b := range slices.Collect(records(e.tables.bills)) {
		e.editBill(b.payer).Rate = 0
	}
	e.flush()
}

func (e *entry) openBills() {
	for job := range e.tables.jobs.in(phaseAllocated) {
		e.charge(job, starts)
	}
	e.flush()
}

func (e *entry) resetUsage(c core.ResetUsage) error {
	if err := c.Seconds.Validate(); err != nil {
		return err
	}
	e.flush()
	if e.has(feature.Budgets) && e.automated() {
		e.events = append(e.events, core.AutomationEvent{Kind: core.EventUsageReset, Holder: shorten(c.Holder(), core.MaxStateKeyBytes), Seconds: c.Seconds})
	}
	payer := cluster.Payer{Account: c.Account, User: c.User}
	if billed := c.Seconds.Of("billing"); billed >= 0 && c.User != "" && e.billing {
		e.editBill(payer).Set(1000 * uint64(billed))
	}
	if c.QOS != "" || c.Seconds != "" {
		return nil
	}
	for _, b := range slices.Collect(records(e.tables.bills)) {
		below := c.Account == "" || slices.Contains(slices.Collect(e.rules.AccountPath(b.payer.Account)), c.Account)
		if c.User == "" && below || b.payer == payer {
			e.editBill(b.payer).Set(0)
		}
	}
	return nil
}

// leastCost is one billed second, below which nobody cares who paid it.
const leastCost = 1000

// forgetBills drops those of who has run nothing for so long that it no longer counts.
func (e *entry) forgetBills() {
	for _, b := range slices.Collect(records(e.tables.bills)) {
		if now := e.billNow(b.Bill); b.Rate == 0 && max(now.Cost, 2*now.Imported) < leastCost {
			e.tables.bills.remove(b.payer)
			e.wrote(b, nil)
		}
	}
}

func fromBill(b *bill) *wire.StoredBill {
	return &wire.StoredBill{
		Account: b.payer.Account, User: b.payer.User, Cost: b.Cost, TimeUnixNano: unixNano(b.At), Imported: b.Imported, Waived: b.Waived,
	}
}

func (b *restoration) addBill(m *wire.StoredBill) error {
	stored := &bill{
		payer: cluster.Payer{Account: m.GetAccount(), User: m.GetUser()},
		Bill:  cluster.Bill{Cost: m.GetCost(), At: fromUnixNano(m.GetTimeUnixNano()), Imported: m.GetImported(), Waived: m.GetWaived()},
	}
	b.tables.bills.set(stored.payer, stored)
	return b.take(billRecord, stored.payer.Account+"\x00"+stored.payer.User, stored)
}

// countRates finds what the jobs that run add to restored bills, which nobody else has yet.
func (b *restoration) countRates() error {
	if !b.billing {
		return nil
	}
	for job := range b.tables.jobs.in(phaseAllocated) {
		held := billed(job)
		rate := b.rules.Rate(job.Spec, &held)
		if rate == 0 { // suspended or free of charge, so forgetBills may have dropped its bill
			continue
		}
		stored := b.tables.bills.get(b.rules.Payer(job.Spec))
		if stored == nil {
			return fmt.Errorf("job %d is running but has no usage record", job.ID)
		}
		stored.Rate += rate
	}
	return nil
}
