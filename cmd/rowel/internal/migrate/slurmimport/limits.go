package slurmimport

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmattr"
	"github.com/rowelhq/rowel/core"
)

// limit is the amount of one resource, with the setting that gave it.
type limit struct {
	slurmattr.Item
	key slurmattr.Limit
	at  *setting
}

// limitKeys has the names of each limit in lower case.
var limitKeys = sync.OnceValue(func() (all [][]string) {
	for _, l := range slurmattr.Limits {
		all = append(all, strings.Fields(strings.ToLower(strings.Join(l.Names(), " "))))
	}
	return all
})

// readLimits takes the limits and budgets of an association or a QOS. A list of TRES follows, and so overrides, the
// keys for single resources.
func (im *importer) readLimits(h slurmattr.Holder, line settings) (list []limit) {
	for i, key := range slices.Backward(slurmattr.Limits[:]) {
		if !h.Takes(key) {
			continue
		}
		s := im.take(line, limitKeys()[i]...)
		if s == nil || slurmattr.Clears(s.Value) {
			continue
		}
		for item, err := range key.Parse(s.Value) {
			syntax, malformed := errors.AsType[slurmattr.Syntax](err)
			switch {
			case key.Measure == slurmattr.Budget && (malformed || errors.Is(err, slurmattr.ErrResource)):
				im.note(Restriction, s, "%s is not enforced: a budget is a whole number of minutes of cpu, mem, node, billing, "+
					"a generic resource or a license", item.Text)
			case errors.Is(err, slurmattr.ErrResource):
				im.note(Restriction, s, "%s is not enforced: Rowel limits CPUs, memory, nodes, billing, licenses and generic resources", item.Text)
			case malformed:
				im.invalid(s, string(syntax))
			case err != nil: // a time, which is shortened or reported
				item.Most = new(uint64(time.Duration(im.minutes(s)) / time.Minute))
				fallthrough
			case item.Most != nil:
				list = append(list, limit{item, key, s})
			}
		}
	}
	return list
}

func (im *importer) convertLimits(h slurmattr.Holder, list []limit) (limits core.Limits) {
	for _, l := range list {
		l.key.Set(h, &limits, l.Item)
		if l.key.Measure == slurmattr.Budget {
			im.firstBudget = cmp.Or(im.firstBudget, l.at)
		} else if l.Resource == "mem" {
			im.memoryLimit = cmp.Or(im.memoryLimit, l.at)
		}
	}
	return limits
}
