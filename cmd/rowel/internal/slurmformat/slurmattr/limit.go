package slurmattr

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

// Limit describes one of sacctmgr's keys for a limit.
type Limit struct {
	name    string // of sacctmgr's field
	dumpKey string // its name in a dump, which is also an alias; empty: name
	aliases []string
	Width   int // of the column

	scope    scope
	Measure  Measure
	Resource string // a TRES, jobs, submitted, accruing or wall; empty if the value is a list of TRES

	qosOnly     bool // an association cannot have it
	association form
	qos         form
}

// Holder is the kind of record that has limits.
type Holder int

// The kinds of holder.
const (
	Association Holder = iota
	QOS
)

// form is where a holder's dump and JSON have a limit. It is zero for a key that stands for another, or for one item of a
// list.
type form struct {
	position int    // in the line of a dump, from 1
	member   string // the path in JSON; for a QOS, below "limits"
}

func (l Limit) formOf(h Holder) form {
	if h == QOS {
		return l.qos
	}
	return l.association
}

type scope int

const (
	group scope = iota
	perUser
	perJob
	perAccount
	minPerJob
)

func (s scope) in(l *core.Limits) *core.Bounds {
	return [...]*core.Bounds{group: &l.Group, perUser: &l.PerUser, perJob: &l.PerJob, perAccount: &l.PerAccount, minPerJob: &l.MinPerJob}[s]
}

// Measure says how a resource is counted.
type Measure int

// The measures.
const (
	held    Measure = iota // at one time
	perNode                // at one time on each node
	Minutes                // times the time limit
	Budget                 // times the minutes used
)

// Name returns the name of the field.
func (l Limit) Name() string { return l.name }

// Names returns the name of the field, followed by its aliases.
func (l Limit) Names() []string {
	if l.dumpKey == "" {
		return slices.Concat([]string{l.name}, l.aliases)
	}
	return slices.Concat([]string{l.name, l.dumpKey}, l.aliases)
}

// DumpKey returns the key that a dump has.
func (l Limit) DumpKey() string { return cmp.Or(l.dumpKey, l.name) }

// Member returns the path of the limit in a holder's JSON, such as max/jobs/active.
func (l Limit) Member(h Holder) string {
	if h == QOS {
		return "limits/" + l.qos.member
	}
	return l.association.member
}

// Takes reports whether the holder can have a limit.
func (h Holder) Takes(l Limit) bool { return h == QOS || !l.qosOnly }

// Find returns the holder's limit with a field's name.
func (h Holder) Find(name string) (Limit, bool) {
	for _, l := range Limits {
		if l.Name() == name {
			return l, h.Takes(l)
		}
	}
	return Limit{}, false
}

// Listed returns the limits that the holder's JSON and its line in a dump have, in that line's order.
func (h Holder) Listed() []Limit {
	list := slices.DeleteFunc(slices.Clone(Limits[:]), func(l Limit) bool { return l.formOf(h).position == 0 })
	slices.SortFunc(list, func(a, b Limit) int { return a.formOf(h).position - b.formOf(h).position })
	return list
}

// Item is the new maximum of one resource.
type Item struct {
	Resource string
	Most     *uint64 // MiB of memory, minutes of wall; nil removes the limit
	Text     string  // NAME=AMOUNT, for messages
}

// ErrResource is the error for a limit on a resource that Rowel does not count.
var ErrResource = errors.New("use cpu, mem, node, billing, gres/NAME[:TYPE] or license/NAME")

// Parse yields the items of a value: one amount, or those of a list such as cpu=64,mem=1T,gres/gpu=-1.
func (l Limit) Parse(value string) iter.Seq2[Item, error] {
	return func(yield func(Item, error) bool) {
		items := strings.Fields(strings.ReplaceAll(value, ",", " "))
		if l.Resource != "" || len(items) == 0 {
			items = []string{strings.TrimSpace(value)}
		}
		for _, text := range items {
			if !yield(l.parseItem(text)) {
				return
			}
		}
	}
}

func (l Limit) parseItem(text string) (Item, error) {
	name, amount, found := l.Resource, text, true
	if l.Resource == "" {
		name, amount, found = cutTRES(text)
	}
	item := Item{Resource: name, Text: name + "=" + amount}
	switch {
	case !found:
		return item, errList
	case l.Resource == "" && !core.IsTRES(name) && !(Clears(amount) && isSlurmTRES(name)):
		kind := "a limit on"
		if l.Measure == Budget {
			kind = "a budget of"
		}
		return item, fmt.Errorf("%s %.80s is not supported: %w", kind, name, ErrResource)
	case Clears(amount):
		return item, nil
	case strings.Trim(amount, "0123456789") == "." && amount != ".": // 1.5 CPUs admit one
		amount, _, _ = strings.Cut("0"+amount, ".")
	}
	most, err := ParseAmount(name, amount)
	if name == core.ResourceWall && (l.Measure != Budget || err != nil) { // a budget can exceed any time limit
		var d time.Duration
		d, err = notation.ParseTimeLimit(amount)
		most = uint64((d + time.Minute - 1) / time.Minute)
	}
	item.Most = &most
	return item, err
}

func isSlurmTRES(name string) bool {
	kind, _, _ := strings.Cut(name, "/")
	return slices.Contains([]string{"gres", "license", "energy", "bb", "fs", "ic", "vmem", "pages"}, kind)
}

// Set stores an item in a holder's limits.
func (l Limit) Set(h Holder, to *core.Limits, item Item) {
	own := l.scope.in(to)
	switch {
	case l.Measure == Budget:
		to.Budget = core.Budget(core.Amounts(to.Budget).With(item.Resource, item.Most))
	case h == QOS || l.scope == group:
		l.setIn(own, item.Resource, item.Most)
	default:
		// An association's limit is inherited from max. A per_user or per_job limit from a file is shown under the same
		// key, and keeps its meaning.
		before := *own
		l.setIn(own, item.Resource, nil)
		l.setIn(&to.Max, item.Resource, nil)
		if *own == before {
			own = &to.Max
		}
		l.setIn(own, item.Resource, item.Most)
	}
}

// jobCount returns the bound on a number of jobs, if the limit is one.
func (l Limit) jobCount(b *core.Bounds) **uint32 {
	return map[string]**uint32{"jobs": &b.Jobs, "submitted": &b.Submitted, "accruing": &b.Accruing}[l.Resource]
}

func (l Limit) isTimeLimit() bool { return l.Resource == core.ResourceWall && l.Measure == held }

func (l Limit) setIn(b *core.Bounds, resource string, most *uint64) {
	switch count := l.jobCount(b); {
	case count != nil && most == nil:
		*count = nil
	case count != nil:
		*count = new(uint32(min(*most, math.MaxUint32)))
	case l.isTimeLimit() && most == nil:
		b.Wall = 0
	case l.isTimeLimit(): // a limit of 0 admits no job, but means no limit in a specification
		b.Wall = core.Duration(max(time.Duration(*most)*time.Minute, time.Second))
	case l.Measure == Minutes:
		b.Minutes = b.Minutes.With(resource, most)
	case l.Measure == perNode:
		b.PerNode = b.PerNode.With(resource, most)
	default:
		b.SetResource(resource, most)
	}
}
