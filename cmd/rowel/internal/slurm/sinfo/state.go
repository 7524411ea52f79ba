package sinfo

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/core"
)

// state is a node's state in Slurm's model: one base state and any flags. --sort=t orders by its value.
type state uint32

const (
	down state = 1 << iota
	idle
	allocated
	mixed
	future

	reserved
	drain
	completing
	notResponding
	maintenance
	poweredDown
	poweringDown
	poweringUp
	rebootRequested
	rebootIssued
	powerDown // an operator's order
	powerUp
	cloud
	dynamic
)

// completeNames has the names of StateComplete, in the order in which it prints them.
var completeNames = [...]struct {
	state
	name string
}{
	{down, "down"},
	{idle, "idle"},
	{allocated, "allocated"},
	{mixed, "mixed"},
	{future, "future"},
	{cloud, "cloud"},
	{completing, "completing"},
	{drain, "drain"},
	{dynamic, "dynamic_norm"},
	{maintenance, "maintenance"},
	{powerDown, "power_down"},
	{powerUp, "power_up"},
	{poweredDown, "powered_down"},
	{rebootRequested, "reboot_requested"},
	{rebootIssued, "reboot_issued"},
	{reserved, "reserved"},
	{notResponding, "not_responding"},
	{poweringDown, "powering_down"},
	{poweringUp, "powering_up"},
}

// stateOf returns the state of a node without the flags of reservations.
func stateOf(n *core.Node, origin slurmfmt.NodeOrigin) state {
	var s state
	for _, name := range slurmfmt.NodeStatesOf(n, origin, &core.Reservation{}) {
		for _, known := range &completeNames {
			if strings.EqualFold(name, known.name) {
				s |= known.state
			}
		}
	}
	return s
}

func (s state) has(flags state) bool { return s&flags != 0 }

// names returns the compact and the long name, each with its suffix. The zero state is that of a line without nodes.
func (s state) names() (compact, long string) {
	suffix := ""
	switch {
	case s.has(maintenance):
		suffix = "$"
	case s.has(rebootIssued):
		suffix = "^"
	case s.has(rebootRequested):
		suffix = "@"
	case s.has(poweringUp):
		suffix = "#"
	case s.has(poweringDown):
		suffix = "%"
	case s.has(poweredDown):
		suffix = "~"
	case s.has(powerDown):
		suffix = "!"
	case s.has(notResponding):
		suffix = "*"
	}
	switch {
	case s.has(rebootIssued) && !s.has(drain|down):
		return "boot^", "reboot^"
	case s.has(future):
		compact, long = "futr", "future"
	case s.has(drain) && s.has(allocated|mixed):
		compact, long = "drng", "draining"
	case s.has(drain):
		compact, long = "drain", "drained"
	case s.has(down):
		compact, long = "down", "down"
	case s.has(completing):
		compact, long = "comp", "completing"
	case s.has(allocated):
		compact, long = "alloc", "allocated"
	case s.has(mixed):
		compact, long = "mix", "mixed"
	case s.has(maintenance):
		return "maint", "maint"
	case s.has(reserved):
		compact, long = "resv", "reserved"
	case s.has(idle):
		compact, long = "idle", "idle"
	default:
		return "n/a", "n/a"
	}
	return compact + suffix, long + suffix
}

// complete returns the names of the base state and of each flag.
func (s state) complete() []string {
	names := []string{}
	for _, known := range completeNames {
		if s.has(known.state) {
			names = append(names, known.name)
		}
	}
	return names
}

// selector is one state of --states. It matches a node that has any of include and all of require.
type selector struct {
	names            string // the long one first
	include, require state
}

var selectors = [...]selector{
	{names: "allocated alloc", include: allocated | mixed},
	{names: "mixed mix", include: mixed},
	{names: "idle", include: idle},
	{names: "down", include: down},
	{names: "drain", include: drain},
	{names: "drained", include: idle | down, require: drain},
	{names: "draining drng", include: allocated | mixed, require: drain},
	{names: "completing comp", include: completing},
	{names: "maint maintenance", include: maintenance},
	{names: "reserved resv", include: reserved},
	{names: "no_respond not_responding", include: notResponding},
	{names: "powered_down", include: poweredDown},
	{names: "powering_down", include: poweringDown},
	{names: "powering_up", include: poweringUp},
	{names: "power_up pow_up", include: powerUp | poweringUp},
	{names: "power_down pow_dn", include: powerDown},
	{names: "cloud", include: cloud},
	{names: "dynamic_norm dynamic", include: dynamic},
	{names: "reboot_requested reboot", include: rebootRequested},
	{names: "reboot_issued reboot^", include: rebootIssued},
	{names: "future futr", include: future},
	{names: "all", include: down | idle | allocated | mixed | future},
}

// unusedStates are Slurm's node states that no node has in Rowel.
const unusedStates = `blocked dynamic_future external fail failg failing inval
	invalid invalid_reg npc perfctrs planned plnd unk unknown`

func stateNames() []string {
	names := view.List(selectors[:], func(s selector) string { return strings.Fields(s.names)[0] })
	return append(names, strings.Fields(unusedStates)...)
}

// stateTest reports whether a state matches one item of --states.
type stateTest func(s state) bool

// parseStateTest parses states that are joined by "&" or "+", each negated by a leading "~".
func parseStateTest(text string) (stateTest, error) {
	var tests []stateTest
	for word := range strings.SplitSeq(strings.ReplaceAll(strings.ToLower(text), "+", "&"), "&") {
		word, negated := strings.CutPrefix(strings.TrimSpace(word), "~")
		at := slices.IndexFunc(selectors[:], func(s selector) bool {
			return slices.Contains(strings.Fields(s.names), word)
		})
		var by selector // matches no node
		if at >= 0 {
			by = selectors[at]
		} else if !slices.Contains(strings.Fields(unusedStates), word) {
			return nil, fmt.Errorf("%.80q; sinfo --helpstate lists the states", text)
		}
		tests = append(tests, func(s state) bool {
			return negated != (s.has(by.include) && s&by.require == by.require)
		})
	}
	return func(s state) bool {
		return !slices.ContainsFunc(tests, func(holds stateTest) bool { return !holds(s) })
	}, nil
}
