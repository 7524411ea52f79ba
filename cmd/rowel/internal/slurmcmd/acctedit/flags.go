package acctedit

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// DenyOnLimit is the flag of a QOS that has a third state: unset, the cluster decides.
const DenyOnLimit = "DenyOnLimit"

// plainFlags returns the other flags of a QOS, by Slurm's name.
func plainFlags(q *core.QOS) map[string]*bool {
	return map[string]*bool{
		"OverPartQOS": &q.OverridesPartition, "RequiresReservation": &q.RequiresReservation, "NoDecay": &q.NoDecay,
		"PartitionTimeLimit": &q.IgnoresMaxTime, "PartitionMinNodes": &q.IgnoresMinNodes, "PartitionMaxNodes": &q.IgnoresMaxNodes,
	}
}

// Flags returns the names of the flags that a QOS has, sorted.
func Flags(q *core.QOS) (names []string) {
	for name, set := range plainFlags(q) {
		if *set {
			names = append(names, name)
		}
	}
	if q.DenyOnLimit != nil && *q.DenyOnLimit {
		names = append(names, DenyOnLimit)
	}
	slices.Sort(names)
	return names
}

// SetFlag sets or clears a flag whose name is in any case, and reports whether Rowel has it.
func SetFlag(q *core.QOS, name string, set bool) bool {
	if strings.EqualFold(name, DenyOnLimit) {
		q.DenyOnLimit = &set
		return true
	}
	for known, flag := range plainFlags(q) {
		if strings.EqualFold(name, known) {
			*flag = set
			return true
		}
	}
	return false
}

// setFlags replaces the flags, or changes them if the first has a sign.
func setFlags(q *core.QOS, items []string) error {
	if len(items) == 0 || !strings.ContainsAny(items[0], "+-") {
		for _, flag := range plainFlags(q) {
			*flag = false
		}
		q.DenyOnLimit = nil
	}
	for _, item := range items {
		if sign, name := cutSign(item); !SetFlag(q, name, sign != "-") && sign != "-" {
			return fmt.Errorf("the flag %.80s is not supported: %s. The flags are %s, %s", name, Remedy(name), DenyOnLimit,
				strings.Join(slices.Sorted(maps.Keys(plainFlags(q))), ", "))
		}
	}
	return nil
}
