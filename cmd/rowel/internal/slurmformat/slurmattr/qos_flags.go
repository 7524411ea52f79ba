package slurmattr

import (
	"cmp"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// DenyOnLimit is the flag of a QOS that has a third state: unset, the cluster decides.
const DenyOnLimit = "DenyOnLimit"

// Flag is a flag of a QOS, with its names in sacctmgr and in JSON.
type Flag struct {
	Name, JSON string
	of         func(*core.QOS) *bool // nil if Rowel lacks the flag
}

// Flags has Slurm's flags, sorted by name.
var Flags = [...]Flag{
	{Name: DenyOnLimit, JSON: "DENY_LIMIT", of: func(q *core.QOS) *bool { return cmp.Or(q.DenyOnLimit, new(false)) }},
	{Name: "EnforceUsageThreshold", JSON: "ENFORCE_USAGE_THRESHOLD"},
	{Name: "NoDecay", JSON: "NO_DECAY", of: func(q *core.QOS) *bool { return &q.NoDecay }},
	{Name: "NoReserve", JSON: "NO_RESERVE"},
	{Name: "OverPartQOS", JSON: "OVERRIDE_PARTITION_QOS", of: func(q *core.QOS) *bool { return &q.OverridesPartition }},
	{Name: "PartitionMaxNodes", JSON: "PARTITION_MAXIMUM_NODE", of: func(q *core.QOS) *bool { return &q.IgnoresMaxNodes }},
	{Name: "PartitionMinNodes", JSON: "PARTITION_MINIMUM_NODE", of: func(q *core.QOS) *bool { return &q.IgnoresMinNodes }},
	{Name: "PartitionTimeLimit", JSON: "PARTITION_TIME_LIMIT", of: func(q *core.QOS) *bool { return &q.IgnoresMaxTime }},
	{Name: "RequiresReservation", JSON: "REQUIRED_RESERVATION", of: func(q *core.QOS) *bool { return &q.RequiresReservation }},
	{Name: "UsageFactorSafe", JSON: "USAGE_FACTOR_SAFE"},
}

// FlagsOf returns both names of the flags that a QOS has, or for nil of all that Rowel supports.
func FlagsOf(q *core.QOS) (names, inJSON []string) {
	inJSON = []string{}
	for _, f := range Flags {
		if f.of != nil && (q == nil || *f.of(q)) {
			names, inJSON = append(names, f.Name), append(inJSON, f.JSON)
		}
	}
	return names, inJSON
}

// FlagName returns sacctmgr's name for a flag in JSON. An unknown name is returned as it is.
func FlagName(inJSON string) string {
	for _, f := range Flags {
		if f.JSON == inJSON {
			return f.Name
		}
	}
	return inJSON
}

// SetFlag sets or clears a flag whose name is in any case, and reports whether Rowel has it.
func SetFlag(q *core.QOS, name string, set bool) bool {
	if strings.EqualFold(name, DenyOnLimit) {
		q.DenyOnLimit = new(bool) // copies of the QOS share the old one
	}
	for _, f := range Flags {
		if f.of != nil && strings.EqualFold(name, f.Name) {
			*f.of(q) = set
			return true
		}
	}
	return false
}
