package sacct

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/acctfields"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

type predicate = func(*core.Job) bool

// condition is a filter that the controller does not apply.
type condition struct {
	flag, short, usage string
	parse              func(values []string) (predicate, error)
}

func conditions() []condition {
	type job = *core.Job
	return []condition{
		{"group", "g", "`LIST` only jobs of these groups or GIDs (default: no filter)", anyOf(
			func(j job) string { return view.Decimal(j.Spec.GID) },
			func(j job) string { return slurmfmt.GroupName(j.Spec.GID) },
		)},
		{"wckeys", "W", "`LIST` only jobs with these workload characterization keys " +
			"(default: no filter)", anyOf(func(j job) string { return j.Spec.On().WCKey })},
		{"reason", "R", "`LIST` only jobs with these reasons " +
			"(default: no filter)", anyOf(func(j job) string { return j.Reason.String() })},
		{"flags", "F", "`LIST` only jobs with these scheduler flags; started jobs have SchedMain " +
			"(default: no filter)", anyFlag},
		{"associations", "x", "`LIST` only jobs with these association IDs; all but imported jobs have 0 " +
			"(default: no filter)", anyOf(func(j job) string {
			id, _ := j.Imported().Get("AssocID")
			return cmp.Or(id, "0")
		})},
		{"constraints", "C", "`LIST` only jobs that requested all these features (default: no filter)", allFeatures},
		{"nnodes", "i", "`MIN[-MAX]` only jobs with this many nodes (default: no filter)", countRange(view.NodeCount)},
		{"ncpus", "I", "`MIN[-MAX]` only jobs with this many CPUs (default: no filter)", countRange(view.CPUCount)},
	}
}

func conditionFlags() []cli.Flag {
	var flags []cli.Flag
	for _, condition := range conditions() {
		flag := &cli.StringSliceFlag{Name: condition.flag, Aliases: []string{condition.short}, Usage: condition.usage}
		if flag.Name == "group" {
			flag.Aliases = append(flag.Aliases, "gid")
		}
		flags = append(flags, flag)
	}
	return append(flags,
		&cli.StringFlag{
			Name: "timelimit-min", Aliases: []string{"k"},
			Usage: "`TIME` only jobs with this time limit (default: no filter)",
		},
		&cli.StringFlag{
			Name: "timelimit-max", Aliases: []string{"K"},
			Usage: "`TIME` only jobs with a time limit from --timelimit-min up to this (default: no range)",
		},
	)
}

func parseConditions(c *cli.Context) ([]predicate, error) {
	var predicates []predicate
	for _, condition := range conditions() {
		if values := c.StringSlice(condition.flag); len(values) > 0 {
			holds, err := condition.parse(values)
			if err != nil {
				return nil, command.UsageErrorf("%s: --%s: %w", command.Name(c), condition.flag, err)
			}
			predicates = append(predicates, holds)
		}
	}
	if c.IsSet("timelimit-min") {
		holds, err := limitRange(c.String("timelimit-min"), c.String("timelimit-max"))
		if err != nil {
			return nil, command.UsageErrorf("%s: --timelimit-min, --timelimit-max: %w", command.Name(c), err)
		}
		predicates = append(predicates, holds)
	}
	if c.Bool("completion") {
		predicates = append(predicates, func(j *core.Job) bool { return j.State.Terminal() })
	}
	return predicates, nil
}

// anyOf matches jobs of which any property equals any of the values, in any case.
func anyOf(properties ...func(*core.Job) string) func([]string) (predicate, error) {
	return func(values []string) (predicate, error) {
		return func(j *core.Job) bool {
			return slices.ContainsFunc(properties, func(of func(*core.Job) string) bool {
				return slices.ContainsFunc(values, func(value string) bool { return strings.EqualFold(value, of(j)) })
			})
		}, nil
	}
}

func anyFlag(wanted []string) (predicate, error) {
	return func(j *core.Job) bool {
		return slices.ContainsFunc(strings.Split(acctfields.Flags(j), ","), func(flag string) bool {
			return slices.ContainsFunc(wanted, func(w string) bool { return strings.EqualFold(w, flag) })
		})
	}, nil
}

func allFeatures(wanted []string) (predicate, error) {
	isOperator := func(r rune) bool { return strings.ContainsRune("&|,[]()*", r) }
	return func(j *core.Job) bool {
		features := strings.FieldsFunc(j.Spec.On().Constraint, isOperator)
		return !slices.ContainsFunc(wanted, func(feature string) bool { return !slices.Contains(features, feature) })
	}, nil
}

func countRange(count func(*core.Job) uint32) func([]string) (predicate, error) {
	return func(values []string) (predicate, error) {
		text := strings.Join(values, ",")
		first, last, isRange := strings.Cut(text, "-")
		if !isRange {
			last = first
		}
		least, minOK := parseCount(first)
		most, maxOK := parseCount(last)
		if !minOK || !maxOK || most < least {
			return nil, fmt.Errorf("invalid range %.40q: use a count or MIN-MAX, such as 4 or 2-1k", text)
		}
		return func(j *core.Job) bool { return least <= uint64(count(j)) && uint64(count(j)) <= most }, nil
	}
}

// parseCount parses a number with an optional suffix k for 1024.
func parseCount(text string) (uint64, bool) {
	digits, kibi := strings.CutSuffix(strings.ToLower(text), "k")
	n, err := strconv.ParseUint(digits, 10, 32)
	if kibi {
		n <<= 10
	}
	return n, err == nil
}

func limitRange(first, last string) (predicate, error) {
	least, err := notation.ParseTimeLimit(first)
	if err != nil {
		return nil, err
	}
	most, err := notation.ParseTimeLimit(cmp.Or(last, first))
	length := func(limit time.Duration) time.Duration { return cmp.Or(limit, math.MaxInt64) }
	return func(j *core.Job) bool {
		return length(least) <= length(j.Spec.TimeLimit) && length(j.Spec.TimeLimit) <= length(most)
	}, err
}
