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
	{DenyOnLimit, "DENY_LIMIT", func(q *core.QOS) *bool { return cmp.Or(q.DenyOnLimit, new(false)) }},
	{"EnforceUsageThreshold", "ENFORCE_USAGE_THRESHOLD", nil},
	{"NoDecay", "NO_DECAY", func(q *core.QOS) *bool { return &q.NoDecay }},
	{"NoReserve", "NO_RESERVE", nil},
	{"OverPartQOS", "OVERRIDE_PARTITION_QOS", func(q *core.QOS) *bool { return &q.OverridesPartition }},
	{"PartitionMaxNodes", "PARTITION_MAXIMUM_NODE", func(q *core.QOS) *bool { return &q.IgnoresMaxNodes }},
	{"PartitionMinNodes", "PARTITION_MINIMUM_NODE", func(q *core.QOS) *bool { return &q.IgnoresMinNodes }},
	{"PartitionTimeLimit", "PARTITION_TIME_LIMIT", func(q *core.QOS) *bool { return &q.IgnoresMaxTime }},
	{"RequiresReservation", "REQUIRED_RESERVATION", func(q *core.QOS) *bool { return &q.RequiresReservation }},
	{"UsageFactorSafe", "USAGE_FACTOR_SAFE", nil},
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
