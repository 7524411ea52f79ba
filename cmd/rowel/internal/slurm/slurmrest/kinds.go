package slurmrest

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

// kind is the type of a parameter. Like slurmrestd, kinds convert between strings, numbers and lists.
type kind struct {
	schema object
	parse  func(any) ([]string, error) // to the notation of the commands' options
}

const infinite = "INFINITE"

var (
	text    = scalar(typed("string"), func(s string) (string, error) { return s, nil })
	boolean = scalar(typed("boolean"), parseBoolean)
	number  = scalar(object{"type": "integer", "format": "int32"}, parseNumber)
	bound   = scalar(reference("uint32_no_val_struct"), parseBound)
	memory  = scalar(reference("uint64_no_val_struct"), parseMemory)
	point   = scalar(reference("uint64_no_val_struct"), parsePoint)
	signal  = scalar(typed("string"), parseSignal)

	span        = kind{typed("string"), parseSpan}
	array       = kind{arrayOf(typed("string")), parseArray}
	list        = kind{array.schema, parseList}
	hosts       = kind{array.schema, parseHosts}
	environment = kind{array.schema, parseEnvironment}
)

func scalar(schema object, normalize func(string) (string, error)) kind {
	return kind{schema, func(value any) ([]string, error) {
		s, err := scalarText(value)
		if err == nil {
			s, err = normalize(s)
		}
		return []string{s}, err
	}}
}

// flags is a list of some of the space-separated names, in any case.
func flags(names string) kind {
	known := strings.Fields(names)
	return kind{arrayOf(object{"type": "string", "enum": known}), func(value any) ([]string, error) {
		items, err := parseList(value)
		for i, item := range items {
			at := slices.IndexFunc(known, func(name string) bool { return strings.EqualFold(name, item) })
			if at < 0 {
				return nil, fmt.Errorf("unsupported value %.80q: use %s", item, strings.Join(known, ", "))
			}
			items[i] = known[at]
		}
		return slices.Compact(slices.Sorted(slices.Values(items))), err
	}}
}

func scalarText(value any) (string, error) {
	switch value.(type) {
	case string, json.Number, bool:
		if s := fmt.Sprint(value); utf8.ValidString(s) {
			return s, nil
		}
		return "", errors.New("it is not UTF-8")
	}
	return "", errors.New("expected a string, number or boolean")
}

func parseBoolean(s string) (string, error) {
	switch strings.ToLower(s) {
	case "true", "yes", "1", "": // a query may give only the name
		return "true", nil
	case "false", "no", "0":
		return "false", nil
	}
	return "", fmt.Errorf("expected true or false, got %.80q", s)
}

func parseNumber(s string) (string, error) {
	n, err := strconv.ParseUint(strings.TrimSuffix(s, ".0"), 10, 32)
	if err != nil {
		return "", fmt.Errorf("expected a whole number from 0 to %d, got %.80q", uint32(math.MaxUint32), s)
	}
	return strconv.FormatUint(n, 10), nil
}

func parseBound(s string) (string, error) {
	if strings.EqualFold(s, infinite) || strings.EqualFold(s, "unlimited") || s == "4294967295" {
		return infinite, nil
	}
	return parseNumber(s)
}

// parseMemory returns MiB.
func parseMemory(s string) (string, error) {
	mib, err := notation.ParseMemory(strings.TrimSuffix(s, ".0"))
	return strconv.FormatUint(mib, 10), err
}

// parsePoint takes Unix seconds or a time as the commands do. It returns "" for 0, which means none.
func parsePoint(s string) (string, error) {
	seconds, err := strconv.ParseUint(s, 10, 36)
	switch {
	case s == "", err == nil && seconds == 0:
		return "", nil
	case err == nil:
		return time.Unix(int64(seconds), 0).UTC().Format(time.RFC3339), nil
	}
	_, err = notation.ParsePoint(s, time.Now())
	return s, err
}

func parseSignal(s string) (string, error) {
	n, err := strconv.ParseUint(s, 10, 8)
	if err != nil {
		n = uint64(unix.SignalNum("SIG" + strings.TrimPrefix(strings.ToUpper(s), "SIG")))
	}
	if n == 0 || n > 64 {
		return "", fmt.Errorf("expected a signal such as USR1 or 10, got %.80q", s)
	}
	return strconv.FormatUint(n, 10), nil
}

func parseArray(value any) (items []string, err error) {
	elements, isArray := value.([]any)
	if !isArray {
		elements = []any{value}
	}
	items = make([]string, len(elements))
	for i, element := range elements {
		if items[i], err = scalarText(element); err != nil {
			return nil, err
		}
	}
	return items, nil
}

// parseSpan also takes MIN-MAX as a list of two numbers.
func parseSpan(value any) ([]string, error) {
	items, err := parseArray(value)
	return []string{strings.Join(items, "-")}, err
}

func parseList(value any) ([]string, error) {
	items, err := parseArray(value)
	return command.SplitList(strings.Join(items, ",")), err
}

func parseHosts(value any) ([]string, error) {
	items, err := parseList(value)
	if err != nil || len(items) == 0 {
		return nil, err
	}
	joined := strings.Join(items, ",")
	if strings.Contains(joined, "/") { // sbatch's options would read that file
		return nil, errors.New("expected node names, got a path")
	}
	_, err = core.ExpandHosts(joined)
	return []string{joined}, err
}

// parseEnvironment also takes an object, as Airflow sends, and a bare name for an empty variable, as FirecREST does.
func parseEnvironment(value any) ([]string, error) {
	if variables, isObject := value.(object); isObject {
		var entries []any
		for _, name := range slices.Sorted(maps.Keys(variables)) {
			s, err := scalarText(variables[name])
			if err != nil {
				return nil, fmt.Errorf("variable %.80q: %w", name, err)
			}
			entries = append(entries, name+"="+s)
		}
		value = entries
	}
	entries, err := parseArray(value)
	for i, entry := range entries {
		name, s, _ := strings.Cut(entry, "=")
		entries[i] = name + "=" + s
	}
	return entries, err
}
