package slurmattr

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

// Kind is the form of a member in a REST request.
type Kind uint8

// The kinds. An Irregular member is not the plain value of one key.
const (
	Irregular Kind = iota
	Text
	List
	Names
	FlagSet
	Number
	Bound
	Decimal
	Amounts
)

// ParentShares is how a dump writes Fairshare=parent.
const ParentShares = math.MaxInt32

// Record is a QOS, or the values of an association.
type Record struct {
	*core.QOS
	Shares     uint32
	AllowedQOS []string
	DefaultQOS string
}

// Key describes a setting of an association or a QOS, other than a limit.
type Key struct {
	Holder
	Name    string // in sacctmgr
	Title   string // of its column; empty: Name
	Aliases []string
	Width   int
	Member  string // its path in JSON
	Kind    Kind
	Of      func(Record) (shown string, json any)
	Set     func(*core.QOS, string) error // nil if the value depends on other records, or has its own parser
}

// Keys has these settings, in the order in which sacctmgr matches abbreviations.
var Keys = [...]Key{
	{
		Holder: Association, Name: "Share", Aliases: []string{"Fairshare", "Shares"}, Width: 9, Member: "shares_raw",
		Kind: Bound,
		Of: func(r Record) (string, any) {
			return strings.Replace(fmt.Sprint(r.Shares), fmt.Sprint(ParentShares), "parent", 1), r.Shares
		},
	},
	{
		Holder: Association, Name: "QOS", Aliases: []string{"QOSLevel"}, Width: 20, Member: "qos", Kind: Names,
		Of: func(r Record) (string, any) { return sortedNames(r.AllowedQOS) },
	},
	{
		Holder: Association, Name: "DefaultQOS", Title: "Def QOS", Width: 9, Member: "default/qos", Kind: Text,
		Of: func(r Record) (string, any) { return r.DefaultQOS, r.DefaultQOS },
	},
	{
		Holder: QOS, Name: "Priority", Width: 10, Member: "priority", Kind: Bound,
		Of: func(r Record) (string, any) {
			return fmt.Sprint(r.Priority), slurmfmt.Number(r.Priority)
		},
		Set: func(q *core.QOS, value string) error { return parseCount(&q.Priority, value) },
	},
	{
		Holder: QOS, Name: "Preempt", Width: 10, Member: "preempt/list", Kind: Names,
		Of: func(r Record) (string, any) { return sortedNames(r.Preempts) },
	},
	{
		Holder: QOS, Name: "PreemptMode", Width: 11, Member: "preempt/mode", Kind: FlagSet,
		Of: func(r Record) (string, any) {
			return cmp.Or(r.Preempt, "cluster"), []string{strings.ToUpper(cmp.Or(r.Preempt, "disabled"))}
		},
		Set: setPreemptMode,
	},
	{
		Holder: QOS, Name: "UsageFactor", Width: 11, Member: "usage_factor", Kind: Decimal,
		Of: func(r Record) (string, any) {
			factor := float64(r.UsagePercent()) / 100
			return fmt.Sprintf("%f", factor), slurmfmt.Number(factor)
		},
		Set: setUsageFactor,
	},
	{
		Holder: QOS, Name: "GraceTime", Width: 10, Member: "limits/grace_time", Kind: Bound,
		Of: func(r Record) (string, any) {
			return notation.Duration(time.Duration(r.GraceTime)), slurmfmt.Seconds(r.GraceTime)
		},
		Set: func(q *core.QOS, value string) error {
			return parseDuration(&q.GraceTime, value, time.Second, "seconds")
		},
	},
	{
		Holder: QOS, Name: "PreemptExemptTime", Width: 19, Member: "preempt/exempt_time", Kind: Bound,
		Of: func(r Record) (string, any) {
			if r.MinRunTime == 0 {
				return "", slurmfmt.Infinite()
			}
			return notation.Duration(time.Duration(r.MinRunTime)), slurmfmt.Number(slurmfmt.Seconds(r.MinRunTime))
		},
		Set: func(q *core.QOS, value string) error {
			return parseDuration(&q.MinRunTime, value, time.Minute, "minutes")
		},
	},
	{
		Holder: QOS, Name: "Flags", Width: 40, Member: "flags", Kind: Irregular,
		Of: func(r Record) (string, any) {
			names, members := FlagsOf(r.QOS)
			return strings.Join(names, ","), members
		},
	},
}

// AddKeys adds the members of a holder's keys to its object.
func (h Holder) AddKeys(object slurmfmt.Object, r Record) slurmfmt.Object {
	for _, key := range Keys {
		if key.Holder == h {
			_, value := key.Of(r)
			setMember(object, key.Member, value)
		}
	}
	return object
}

// Rounded is the error for a value that was stored, but only as it says.
type Rounded string

func (r Rounded) Error() string { return string(r) }

func sortedNames(names []string) (string, any) {
	list := strings.Join(slices.Sorted(slices.Values(names)), ",")
	return list, slurmfmt.List(list)
}

// ParseShares reads a Fairshare. It returns 0 for a value that clears.
func ParseShares(value string) (shares uint32, parent bool, err error) {
	err = parseCount(&shares, value)
	if shares == ParentShares || strings.EqualFold(value, "parent") {
		return 0, true, nil
	}
	return shares, false, err
}

func parseCount(to *uint32, value string) error {
	n, err := strconv.ParseUint(value, 10, 32)
	if err != nil && !Clears(value) {
		return Syntax("a whole number, or -1 to clear it")
	}
	*to = uint32(n)
	return nil
}

// parseDuration reads a number of a unit, or a time limit's other forms.
func parseDuration(to *core.Duration, value string, unit time.Duration, unitName string) error {
	var n uint32
	d, err := notation.ParseTimeLimit(value)
	if parseCount(&n, value) == nil || strings.EqualFold(value, "none") {
		d = min(time.Duration(n), core.MaxTimeLimit/unit) * unit
	} else if err != nil {
		return Syntax(unitName + ", a time such as 00:05:00, or -1 to clear it")
	}
	*to = core.Duration(d)
	if d/unit < time.Duration(n) {
		return Rounded(notation.Duration(d))
	}
	return nil
}

func setUsageFactor(q *core.QOS, value string) error {
	factor, err := strconv.ParseFloat(value, 64)
	if Clears(value) {
		factor = 1
	} else if err != nil || !(factor >= 0 && factor <= 1e6) {
		return Syntax("a number such as 1.5")
	}
	if !q.SetUsageFactor(factor) {
		return Rounded(fmt.Sprint(q.UsagePercent(), " percent"))
	}
	return nil
}

func setPreemptMode(q *core.QOS, mode string) error {
	switch mode = strings.ToLower(mode); mode {
	case "cluster", "off", "-1": // Slurm stores both words as the same value
		q.Preempt = ""
	case core.PreemptCancel, core.PreemptRequeue, core.PreemptSuspend:
		q.Preempt = mode
	case "gang,suspend", "suspend,gang": // Slurm needs gang to resume a job
		q.Preempt = core.PreemptSuspend
	default:
		return Syntax("cluster, cancel, requeue or suspend")
	}
	return nil
}
