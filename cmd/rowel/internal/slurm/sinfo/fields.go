package sinfo

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/columns"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

// Field is one column of sinfo.
type Field = columns.Field[*Line]

// grouping says whether nodes with different values of a field can share a line.
type grouping uint8

const (
	equal    grouping = iota // no
	sized                    // without --exact: the line has the minimum and "+"
	sampled                  // without --exact: the line has the range
	combined                 // yes: the line has the sum or the list
)

// definition is one row of the field table.
type definition struct {
	letter, name, title string
	grouping            grouping
	value               func(*Line) string
}

// values holds the inputs of the fields besides the line.
type values struct {
	now     time.Time
	cluster string // set with --clusters
}

// Fields returns the output fields of sinfo.
func Fields() []Field { return new(values).fields() }

func letters() []string {
	var list []string
	for _, f := range Fields() {
		if f.Letter != "" {
			list = append(list, "%"+f.Letter)
		}
	}
	return list
}

func (v *values) definitions() []definition {
	return slices.Concat(partitionFields(), v.nodeFields(), sizeFields(), totalFields())
}

func (v *values) fields() []Field {
	var fields []Field
	for _, d := range v.definitions() {
		f := Field{
			Letter: d.letter, Name: d.name, Title: d.title, Width: -20, Value: d.value,
			Compare: sortOrder(d), UserText: d.name == "Reason",
		}
		if d.name == "PriorityTier" {
			f.Aliases = []string{"Priority"}
		}
		fields = append(fields, f)
	}
	return fields
}

// sortOrder returns the order of a field that is not sorted by its text, or nil.
func sortOrder(d definition) func(a, b *Line) int {
	by := func(key func(*Line) int64) func(a, b *Line) int {
		return func(a, b *Line) int { return cmp.Compare(key(a), key(b)) }
	}
	switch d.letter {
	case "P":
		return func(a, b *Line) int { return strings.Compare(a.partition.Name, b.partition.Name) }
	case "t", "T":
		return by(func(l *Line) int64 { return int64(l.first().state) })
	case "N", "n":
		return by(func(l *Line) int64 { return int64(l.first().rank) })
	case "l":
		return by(func(l *Line) int64 { return cmp.Or(int64(l.partition.MaxTime), math.MaxInt64) })
	case "L":
		return by(func(l *Line) int64 { return int64(l.partition.TimeLimit) })
	case "H":
		return by(func(l *Line) int64 { return reasonTime(l.first()).Unix() })
	}
	if d.grouping == equal {
		return nil
	}
	return by(func(l *Line) int64 { // by the first number of "16+", "0.50-2.00" or "2/6/0/8"
		text := d.value(l)
		number, _ := strconv.ParseFloat(text[:len(text)-len(strings.TrimLeft(text, "0123456789."))], 64)
		return int64(number * 100)
	})
}

func constant(text string) func(*Line) string { return func(*Line) string { return text } }

func starredName(l *Line) string {
	if l.partition.Default {
		return l.partition.Name + "*"
	}
	return l.partition.Name
}

func partitionFields() []definition {
	type partition = *core.Partition
	of := func(value func(partition) string) func(*Line) string {
		return func(l *Line) string { return value(l.partition) }
	}
	limit := func(d core.Duration, none string) string {
		if d == 0 {
			return none
		}
		return notation.Elapsed(time.Duration(d))
	}
	return []definition{
		{"P", "Partition", "PARTITION", equal, starredName},
		{"R", "PartitionName", "PARTITION", equal, of(func(p partition) string { return p.Name })},
		{"a", "Available", "AVAIL", equal, of(func(p partition) string { return cmp.Or(p.State, core.PartitionUp) })},
		{"l", "Time", "TIMELIMIT", equal, of(func(p partition) string { return limit(p.MaxTime, "infinite") })},
		{"L", "DefaultTime", "DEFAULTTIME", equal, of(func(p partition) string { return limit(p.TimeLimit, "n/a") })},
		{"s", "Size", "JOB_SIZE", equal, of(jobSize)},
		{"p", "PriorityTier", "PRIO_TIER", equal, of(func(p partition) string { return view.Decimal(p.Tier) })},
		{"I", "PriorityJobFactor", "PRIO_JOB_FACTOR", equal, of(func(p partition) string {
			return view.Decimal(p.Priority)
		})},
		{"M", "PreemptMode", "PREEMPT_MODE", equal, of(func(p partition) string {
			return strings.ToUpper(cmp.Or(p.Preempt, core.PreemptOff))
		})},
		{"B", "MaxCPUsPerNode", "MAX_CPUS_PER_NODE", equal, of(slurmfmt.MaxCPUsPerNode)},
		{"g", "Groups", "GROUPS", equal, of(func(p partition) string { return cmp.Or(strings.Join(p.Allow.Groups, ","), "all") })},
		{"h", "OverSubscribe", "OVERSUBSCRIBE", equal, of(func(p partition) string { return slurmfmt.OverSubscribe(p.Jobs) })},
		{"r", "Root", "ROOT", equal, of(func(p partition) string { return strings.ToLower(slurmfmt.YesNo(slurmfmt.RootOnly(p))) })},
		{"S", "AllocNodes", "ALLOCNODES", equal, constant("all")},
	}
}

func jobSize(p *core.Partition) string {
	switch least := max(p.MinNodes, 1); p.MaxNodes {
	case 0:
		return fmt.Sprintf("%d-infinite", least)
	case least:
		return view.Decimal(least)
	default:
		return fmt.Sprintf("%d-%d", least, p.MaxNodes)
	}
}

// nodeFields returns the fields in which the nodes of a line are always equal.
func (v *values) nodeFields() []definition {
	of := func(none string, value func(*node) string) func(*Line) string {
		return func(l *Line) string { return cmp.Or(value(l.first()), none) }
	}
	features := of("(null)", func(n *node) string { return n.features })
	return []definition{
		{"t", "StateCompact", "STATE", equal, of("", func(n *node) string { name, _ := n.state.names(); return name })},
		{"T", "StateLong", "STATE", equal, of("", func(n *node) string { _, name := n.state.names(); return name })},
		{"", "StateComplete", "STATECOMPLETE", equal, of("n/a", func(n *node) string {
			return strings.Join(n.state.complete(), "+")
		})},
		{"n", "NodeHost", "HOSTNAMES", equal, of("", hostname)},
		{"o", "NodeAddr", "NODE_ADDR", equal, of("", address)},
		{"f", "Features", "AVAIL_FEATURES", equal, features},
		{"b", "Features_act", "ACTIVE_FEATURES", equal, features},
		{"G", "Gres", "GRES", equal, of("(null)", func(n *node) string { return string(n.Capacity.Gres) })},
		{"", "GresUsed", "GRES_USED", equal, of("(null)", gresUsed)},
		{"", "AllocMem", "ALLOCMEM", equal, of("", func(n *node) string { return fmt.Sprint(n.Allocated.MemoryMiB) })},
		{"E", "Reason", "REASON", equal, of("none", reason)},
		{"u", "User", "USER", equal, of("Unknown", func(n *node) string { return n.DrainedBy })},
		{"U", "UserLong", "USER", equal, of("Unknown", func(n *node) string {
			if n.DrainedBy == "" {
				return ""
			}
			return n.DrainedBy + "(" + slurmfmt.UserID(n.DrainedBy) + ")"
		})},
		{"H", "TimeStamp", "TIMESTAMP", equal, of("", func(n *node) string { return slurmfmt.Time(reasonTime(n), v.now) })},
		{"i", "Reservation", "RESERVATION", equal, of("", func(n *node) string { return n.reservation })},
		{"v", "Version", "VERSION", equal, of("N/A", func(n *node) string { return n.Version })},
		{"V", "Cluster", "CLUSTER", equal, func(*Line) string { return cmp.Or(v.cluster, "N/A") }},
		{"", "Comment", "COMMENT", equal, of("(null)", func(n *node) string { return n.Notes.Comment })},
		{"", "Extra", "EXTRA", equal, of("(null)", func(n *node) string { return n.Notes.Extra })},
		{"", "Port", "PORT", equal, constant("0")},
	}
}

func hostname(n *node) string { return slurmfmt.NodeHostname(n.Node) }

func address(n *node) string { return slurmfmt.NodeAddress(n.Node) }

func reason(n *node) string { return slurmfmt.NodeReason(n.Node) }

// reasonTime returns when an unavailable node became so, and zero for other nodes.
func reasonTime(n *node) time.Time {
	if !slurmfmt.OutOfService(n.Node) {
		return time.Time{}
	}
	return n.ChangedAt
}

func gresUsed(n *node) string { return slurmfmt.GresUsed(n.Node) }
