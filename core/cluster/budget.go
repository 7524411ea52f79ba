package cluster

import (
	"cmp"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
)

// Holder is an account, a membership or a QOS that usage is charged to.
type Holder struct {
	Name     string // see core.HolderOf
	Parent   string // empty for a QOS and at the top
	Minutes  core.Budget
	HalfLife time.Duration // 0: its usage does not decay
}

// Holder returns a holder by its name. One that the specification lacks has no budget.
func (r *Rules) Holder(name string) Holder {
	h := Holder{Name: name, HalfLife: r.halfLife()}
	if qos, is := strings.CutPrefix(name, core.QOSHolder); is && r.qos[qos] != nil {
		if h.Minutes = r.qos[qos].Limits.Budget; r.qos[qos].NoDecay {
			h.HalfLife = 0
		}
	} else if account, is := strings.CutPrefix(name, core.AccountHolder); is && r.accounts[account] != nil {
		h.Parent, h.Minutes = core.AccountHolder+r.accounts[account].Parent, r.accounts[account].Limits.Budget
	} else if member, is := strings.CutPrefix(name, core.UserHolder); is {
		user, label, _ := strings.Cut(member, ":")
		account, partition, _ := strings.Cut(label, ":")
		h.Parent = core.AccountHolder + account
		if m := r.Membership(Key{Partition: partition, Account: account, User: user}); m != nil && m.Partition == partition {
			h.Minutes = m.Limits.Budget
		}
	}
	return h
}

// HolderPath returns a holder and those above it.
func (r *Rules) HolderPath(name string) (path []Holder) {
	for name != "" {
		path = append(path, r.Holder(name))
		name = path[len(path)-1].Parent
	}
	return path
}

// HoldersOf returns what a job is charged to: its QOS and its partition's, the overriding one first, and then its
// membership and accounts.
func (r *Rules) HoldersOf(job *core.JobSpec) (holders []Holder) {
	names := []string{"", job.QOS}
	if p := r.partitions[job.Partition]; p != nil {
		names[0] = p.QOS
	}
	if own := r.qos[job.QOS]; own != nil && own.OverridesPartition {
		slices.Reverse(names)
	}
	for _, name := range slices.Compact(names) {
		if r.qos[name] != nil {
			holders = append(holders, r.Holder(core.QOSHolder+name))
		}
	}
	member := cmp.Or(r.Membership(KeyOf(job)), &core.Membership{Account: r.Payer(job).Account})
	return append(holders, r.HolderPath(core.HolderOf(member.Account, job.User, member.Partition))...)
}

// Budgeted yields the holders that have a budget.
func (r *Rules) Budgeted() iter.Seq[Holder] {
	return func(yield func(Holder) bool) {
		for i := range r.spec.QOS {
			if q := &r.spec.QOS[i]; q.Limits.Budget != "" && !yield(r.Holder(core.QOSHolder+q.Name)) {
				return
			}
		}
		for i := range r.spec.Accounts {
			if a := &r.spec.Accounts[i]; a.Limits.Budget != "" && !yield(r.Holder(core.AccountHolder+a.Name)) {
				return
			}
		}
		for _, u := range r.spec.Users {
			for i := range u.Accounts {
				if m := &u.Accounts[i]; m.Limits.Budget != "" && !yield(r.Holder(core.HolderOf(m.Account, u.Name, m.Partition))) {
					return
				}
			}
		}
	}
}

// HasBudgets reports whether any holder has a budget.
func (r *Rules) HasBudgets() bool { return r.hasBudgets }

func (r *Rules) findBudgets() {
	r.hasBudgets = false
	for range r.Budgeted() {
		r.hasBudgets = true
		break
	}
}

// BudgetsOf returns an allowance without Slot and Left for each budget that a job draws on. As with group limits, the
// budget of an overriding QOS replaces others of the same resource.
func (r *Rules) BudgetsOf(job *core.JobSpec) (budgets []*core.Allowance) {
	if !r.hasBudgets {
		return nil
	}
	own, p := r.qos[job.QOS], r.partitions[job.Partition]
	overridesQOS := own != nil && own.OverridesPartition || p != nil && p.QOSOverrides
	for _, h := range r.HoldersOf(job) {
		for resource, minutes := range h.Minutes.Amounts() {
			a := &core.Allowance{Holder: h.Name, Resource: resource, Budget: 60 * minutes}
			for _, first := range budgets {
				qos, is := strings.CutPrefix(first.Holder, core.QOSHolder)
				if is && first.Resource == resource && (h.Parent == "" && overridesQOS || h.Parent != "" && r.qos[qos].OverridesAccounts) {
					a.Budget = waived
				}
			}
			budgets = append(budgets, a)
		}
	}
	return budgets
}

// addBudgets limits each job to the whole of its budgets if a QOS has DenyOnLimit itself, so that a larger job is refused.
// A budget of wall time also bounds the default time limit where such jobs would wait.
func (c *Class) addBudgets(r *Rules, key Key) {
	if !r.hasBudgets || c.Partition == nil {
		return
	}
	denies := slices.ContainsFunc([]*core.QOS{r.qos[key.QOS], r.qos[c.Partition.QOS]}, func(q *core.QOS) bool {
		return q != nil && q.DenyOnLimit != nil && *q.DenyOnLimit
	})
	for _, a := range r.BudgetsOf(&core.JobSpec{Partition: key.Partition, Account: key.Account, QOS: key.QOS, User: key.User}) {
		l := Limit{Most: uint64(a.Budget), Reason: budgetReason(a), perJob: true}
		l.Count, _ = CountOf(a.Holder)
		if a.Resource == core.ResourceWall && (denies || c.waits) && l.Most <= uint64(core.MaxTimeLimit/time.Second) {
			l.Measure = Wall
			c.perJob = append(c.perJob, l)
		} else if a.Resource != core.ResourceWall && denies && a.Budget != waived {
			l.Measure, l.Gres = Minutes, a.Resource
			l.resource, l.item = measureOf(a.Resource)
			c.perJob = append(c.perJob, l)
		}
	}
}

// CountOf names a holder as its limits do, and returns the account of a membership.
func CountOf(holder string) (_ Count, account string) {
	if member, is := strings.CutPrefix(holder, core.UserHolder); is {
		user, label, _ := strings.Cut(member, ":")
		account, _, _ = strings.Cut(label, ":")
		return Count{Scope: OfMember, Name: label, User: user}, account
	}
	scope, name, _ := strings.Cut(holder, ":")
	return Count{Scope: Scope(scope), Name: name}, ""
}

// budgetReasons are Slurm's pending reasons for the budgets of an association and of a QOS, by the kind of resource.
var budgetReasons = map[string][2]core.Reason{
	"cpu": {"AssocGrpCPUMinutesLimit", "QOSGrpCPUMinutesLimit"}, "mem": {"AssocGrpMemMinutes", "QOSGrpMemoryMinutes"},
	"node": {"AssocGrpNodeMinutes", "QOSGrpNodeMinutes"}, "billing": {"AssocGrpBillingMinutes", "QOSGrpBillingMinutes"},
	"gres": {"AssocGrpGRESMinutes", "QOSGrpGRESMinutes"}, "license": {"AssocGrpLicenseMinutes", "QOSGrpLicenseMinutes"},
	"gpu": {"AssocGrpGRESMinutes"}, core.ResourceWall: {"AssocGrpWallLimit", "QOSGrpWallLimit"},
}

func budgetReason(a *core.Allowance) core.Reason {
	kind, _, _ := strings.Cut(a.Resource, "/")
	if strings.HasPrefix(a.Holder, core.QOSHolder) {
		return budgetReasons[kind][1]
	}
	return budgetReasons[kind][0]
}

// UsageFactor returns the percentage by which a job's QOS scales its usage.
func (r *Rules) UsageFactor(job *core.JobSpec) uint64 {
	return r.tariffOf(job.Partition, job.QOS).percent
}

// halfLife returns the half-life of usage, or 0 if that does not decay.
func (r *Rules) halfLife() time.Duration {
	if d := time.Duration(r.spec.Priority.HalfLife); d < core.MaxTimeLimit {
		return cmp.Or(d, defaultPeriod)
	}
	return 0
}

// BillAtSecond is BillAt from feature.Budgets on. It counts whole seconds, as core.Job.Elapsed does, and the longest
// half-life means no decay.
func (r *Rules) BillAtSecond(b Bill, at time.Time) Bill {
	b.At, at = b.At.Truncate(time.Second), at.Truncate(time.Second)
	if r.halfLife() > 0 || !at.After(b.At) {
		return r.BillAt(b, at)
	}
	b.Cost, b.At = plus(b.Cost, perSecond(b.Rate, at.Sub(b.At))), at
	return b
}
