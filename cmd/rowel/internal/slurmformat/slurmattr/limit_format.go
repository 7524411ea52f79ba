package slurmattr

import (
	"strconv"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

// list returns the TRES that the limit's scope and measure have.
func (l Limit) list(of core.Limits) core.Amounts {
	switch b := l.scope.in(&of); l.Measure {
	case Budget:
		return core.Amounts(of.Budget).With(core.ResourceWall, nil)
	case Minutes:
		return b.Minutes
	case perNode:
		return b.PerNode
	default:
		return b.Resources()
	}
}

// amount returns the value of a limit on one resource, or nil.
func (l Limit) amount(of core.Limits) *uint64 {
	switch count := l.jobCount(l.scope.in(&of)); {
	case count != nil && *count != nil:
		return new(uint64(**count))
	case l.isTimeLimit() && of.PerJob.Wall > 0:
		return new(uint64(time.Duration(of.PerJob.Wall) / time.Minute))
	case l.Measure == Budget:
		return core.Amounts(of.Budget).Get(l.Resource)
	}
	return l.list(of).Get(l.Resource)
}

// Dumped returns the value as a dump has it, or nothing if there is no limit.
func (l Limit) Dumped(of core.Limits) string {
	if l.Resource == "" {
		return slurmfmt.JoinTRES(l.list(of).Items(), slurmfmt.Units{})
	}
	if n := l.amount(of); n != nil {
		return strconv.FormatUint(*n, 10)
	}
	return ""
}

// Shown returns the value as a table has it.
func (l Limit) Shown(of core.Limits) string {
	const longest = 250 * 365 * 24 * 60 // minutes that a time.Duration holds
	switch {
	case l.Resource != core.ResourceWall || l.amount(of) == nil || *l.amount(of) >= longest:
		return l.Dumped(of)
	case l.isTimeLimit():
		return notation.Duration(time.Duration(of.PerJob.Wall))
	}
	return notation.Duration(time.Duration(*l.amount(of)) * time.Minute)
}

func (l Limit) json(of core.Limits) any {
	switch n := l.amount(of); {
	case l.Resource == "":
		return slurmfmt.TRESRecords(l.list(of).Items())
	case l.isTimeLimit():
		return slurmfmt.Limit(time.Duration(of.PerJob.Wall))
	case n != nil:
		return slurmfmt.Number(*n)
	}
	return slurmfmt.Infinite()
}

// AddLimits adds the limits to a holder's JSON, and returns that.
func (h Holder) AddLimits(record slurmfmt.Object, of core.Limits) slurmfmt.Object {
	for _, l := range h.Listed() {
		setMember(record, l.Member(h), l.json(of))
	}
	return record
}
