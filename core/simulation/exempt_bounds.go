package simulation

import (
	"context"
	"maps"
	"reflect"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// An exempt job keeps most limits, so that a change of them reaches it too. It loses only a bound that the same
// partition, QOS or account has in the baseline, and of a kind that keeps some exempt job from running.

// bound is one kind of limit, such as the time limit per job of any QOS.
type bound struct {
	of    holder
	index int // in partitionBounds or limitBounds
}

type holder uint8

const (
	ofPartition holder = iota
	ofQOS
	ofAccount // or a membership
)

// partitionBounds remove one limit each from a partition's twin.
var partitionBounds = []func(*core.Partition){
	func(p *core.Partition) { p.MaxTime = 0 },
	func(p *core.Partition) { p.MinNodes = 0 },
	func(p *core.Partition) { p.MaxNodes = 0 },
	func(p *core.Partition) { p.MaxCPUsPerNode = 0 },
	func(p *core.Partition) { p.Jobs.MaxMemory = core.MemoryRule{} },
	func(p *core.Partition) { p.RequiresReservation = false },
	func(p *core.Partition) { p.Allow.Accounts = nil },
	func(p *core.Partition) { p.Allow.Users = nil },
	func(p *core.Partition) { p.Allow.QOS = nil },
	func(p *core.Partition) { p.Allow.Groups = nil },
	func(p *core.Partition) { p.Deny.Accounts = nil },
	func(p *core.Partition) { p.Deny.Users = nil },
	func(p *core.Partition) { p.Deny.QOS = nil },
	func(p *core.Partition) { p.Deny.Groups = nil },
}

// limitBounds remove one limit each from those of a QOS, an account or a membership.
var limitBounds = listLimitBounds()

func listLimitBounds() []func(*core.Limits) {
	scopes := []func(*core.Limits) *core.Bounds{
		func(l *core.Limits) *core.Bounds { return &l.Group },
		func(l *core.Limits) *core.Bounds { return &l.PerUser },
		func(l *core.Limits) *core.Bounds { return &l.PerJob },
		func(l *core.Limits) *core.Bounds { return &l.Max },
		func(l *core.Limits) *core.Bounds { return &l.PerAccount },
		func(l *core.Limits) *core.Bounds { return &l.MinPerJob },
	}
	all := []func(*core.Limits){func(l *core.Limits) { l.Budget = "" }}
	for _, scope := range scopes {
		for field := range reflect.TypeFor[core.Bounds]().NumField() { // so that a new kind of limit is covered
			all = append(all, func(l *core.Limits) { reflect.ValueOf(scope(l)).Elem().Field(field).SetZero() })
		}
	}
	return all
}

// has reports whether a value has the limit that remove would take from it.
func has[T any](value T, remove func(*T)) bool {
	without := value
	remove(&without)
	return !reflect.DeepEqual(value, without)
}

// lift removes from a twin the lifted bounds that its original has in the baseline.
func lift[T any](twin *T, baseline T, bounds []func(*T), of holder, lifted map[bound]bool) {
	for index, remove := range bounds {
		if lifted[bound{of: of, index: index}] && has(baseline, remove) {
			remove(twin)
		}
	}
}

func addBounds[T any](found map[bound]bool, value T, bounds []func(*T), of holder) {
	for index, remove := range bounds {
		if has(value, remove) {
			found[bound{of: of, index: index}] = true
		}
	}
}

// boundsOf returns the kinds of limits that a specification has.
func boundsOf(spec *core.ClusterSpec) map[bound]bool {
	found := map[bound]bool{}
	for i := range spec.Partitions {
		addBounds(found, withMaxMemory(spec, &spec.Partitions[i]), partitionBounds, ofPartition)
	}
	limits := map[core.Limits]bool{} // of the accounts and memberships, which are many and mostly equal
	for _, account := range spec.Accounts {
		limits[account.Limits] = true
	}
	for _, user := range spec.Users {
		for _, membership := range user.Accounts {
			limits[membership.Limits] = true
		}
	}
	for l := range limits {
		addBounds(found, l, limitBounds, ofAccount)
	}
	for _, qos := range spec.QOS {
		addBounds(found, qos.Limits, limitBounds, ofQOS)
	}
	return found
}

// withMaxMemory returns a partition with the limit on memory that it may inherit from the cluster. It may be nil.
func withMaxMemory(spec *core.ClusterSpec, p *core.Partition) (whole core.Partition) {
	if p != nil {
		whole = *p
	}
	whole.Jobs.MaxMemory = spec.JobRulesOf(&whole).MaxMemory
	return whole
}

// withoutLimits returns a copy of a specification whose QOS, accounts and memberships lack the lifted bounds.
func withoutLimits(spec core.ClusterSpec, baseline *cluster.Rules, lifted map[bound]bool, twins originals) *core.ClusterSpec {
	cloneLists(&spec)
	for i := range spec.QOS {
		qos := &spec.QOS[i]
		if today := qosOf(baseline.Spec(), qos.Name); today != nil {
			qos.RequiresReservation = qos.RequiresReservation && !today.RequiresReservation
			lift(&qos.Limits, today.Limits, limitBounds, ofQOS, lifted)
		}
	}
	for i := range spec.Accounts {
		account := &spec.Accounts[i]
		if today := baseline.Account(account.Name); today != nil {
			lift(&account.Limits, today.Limits, limitBounds, ofAccount, lifted)
		}
	}
	for i := range spec.Users {
		user := &spec.Users[i]
		user.Accounts = slices.Clone(user.Accounts)
		for j := range user.Accounts {
			membership := &user.Accounts[j]
			key := cluster.Key{User: user.Name, Account: membership.Account, Partition: twins.of(membership.Partition)}
			if today := baseline.Membership(key); today != nil {
				lift(&membership.Limits, today.Limits, limitBounds, ofAccount, lifted)
			}
		}
	}
	return &spec
}

// narrow gives the exempt jobs back each kind of limit under which all of them still run.
func (x *exemptions) narrow(ctx context.Context, w *Workload, baseline Config) error {
	needed := map[bound]bool{}
	for b := range x.lifted {
		others := maps.Clone(x.lifted)
		delete(others, b)
		hindered, err := x.hindersAny(ctx, w, baseline, others)
		if err != nil {
			return err
		}
		if hindered {
			needed[b] = true
		}
	}
	hindered, err := x.hindersAny(ctx, w, baseline, needed) // one limit may have hidden another
	if err == nil && !hindered {
		x.lifted = needed
	}
	return err
}

// hindersAny reports whether an exempt job would not run if only the given bounds were lifted.
func (x *exemptions) hindersAny(ctx context.Context, w *Workload, baseline Config, lifted map[bound]bool) (bool, error) {
	positions := slices.Sorted(maps.Keys(x.granted))
	positions = slices.DeleteFunc(positions, func(position int) bool { return x.granted[position]&(fromLimits|fromNodes) != fromLimits })
	if len(positions) == 0 {
		return false, nil
	}
	trial := *x
	trial.lifted = lifted
	p, err := newProbe(w, baseline, &trial)
	if err != nil {
		return false, err
	}
	for _, position := range positions {
		r := &w.Requests[position]
		v, err := p.verdictOnRecord(ctx, position, x.granted[position])
		if err != nil || v.hindrance(r) != nil {
			return true, err
		}
	}
	return false, nil
}
