package slurmrest

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
)

// The kinds that only changes have.
var (
	flagSet = kind{list.schema, parseFlagSet}
	decimal = scalar(typed("number"), parseDecimal)
	amounts = kind{arrayOf(record("tres", []parameter{
		{"type", text}, {"name", text}, {"id", kind{schema: typed("integer")}}, {"count", kind{schema: typed("integer")}},
	})), parseAmounts}
	coordinators = kind{arrayOf(typed("object")), parseCoordinators}
	nameSet      = kind{list.schema, func(value any) ([]string, error) {
		items, err := parseList(value)
		return slices.Sorted(slices.Values(items)), err
	}}
)

// parseFlagSet returns a set of flags in upper case. The command that gets them refuses unknown ones.
func parseFlagSet(value any) ([]string, error) {
	items, err := parseList(value)
	items = view.List(items, strings.ToUpper)
	return slices.Compact(slices.Sorted(slices.Values(items))), err
}

func parseDecimal(s string) (string, error) {
	if s == infinite {
		return s, nil
	}
	n, err := strconv.ParseFloat(s, 64)
	if err != nil || !(n >= 0) || math.IsInf(n, 0) {
		return "", fmt.Errorf("expected a number such as 1.5, got %.80q", s)
	}
	return strconv.FormatFloat(n, 'f', -1, 64), nil
}

// parseAmounts returns trackable resources as sorted NAME=COUNT, from objects or from such a text.
func parseAmounts(value any) (items []string, _ error) {
	if s, isText := value.(string); isText {
		return slices.Sorted(slices.Values(command.SplitList(s))), nil
	}
	invalid := errors.New(`expected a list such as [{"type": "gres", "name": "gpu", "count": 2}]`)
	elements, isList := value.([]any)
	if !isList {
		return nil, invalid
	}
	for _, element := range elements {
		o, _ := element.(object)
		name, count := strings.TrimSuffix(textOf(o, "type")+"/"+textOf(o, "name"), "/"), textOf(o, "count")
		if count == strconv.FormatUint(math.MaxUint64, 10) {
			count = "-1"
		}
		if _, err := strconv.ParseInt(count, 10, 64); err != nil || textOf(o, "type") == "" || strings.ContainsAny(name, ",=") {
			return nil, invalid
		}
		items = append(items, name+"="+count)
	}
	return slices.Sorted(slices.Values(items)), nil
}

// parseCoordinators leaves out those whom an account inherits.
func parseCoordinators(value any) (names []string, _ error) {
	invalid := errors.New(`expected a list such as [{"name": "ann"}]`)
	elements, isList := value.([]any)
	if !isList {
		return nil, invalid
	}
	for _, element := range elements {
		switch o, _ := element.(object); {
		case ownName(o) == "":
			return nil, invalid
		case o["direct"] != false:
			names = append(names, ownName(o))
		}
	}
	return slices.Sorted(slices.Values(names)), nil
}
