package scontrol

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

// assignment is one KEY=VALUE of create, update or delete.
type assignment struct {
	key   string // in lower case
	value string // begins with the sign of += or -=
	sign  string
}

// parseAssignments reads KEY=VALUE, KEY+=VALUE and KEY-=VALUE. A pair may be two words, as in "job 7".
func parseAssignments(args []string) (list []assignment, _ error) {
	for ; len(args) > 0; args = args[1:] {
		key, value, assigned := strings.Cut(args[0], "=")
		if !assigned && len(args) > 1 && !strings.Contains(args[1], "=") {
			args, value, assigned = args[1:], args[1], true
		}
		name := strings.TrimRight(key, "+-")
		if !assigned || name == "" {
			return nil, usagef("invalid input %.80q: write KEY=VALUE", args[0])
		}
		list = append(list, assignment{strings.ToLower(name), key[len(name):] + value, key[len(name):]})
	}
	return list, nil
}

// take removes the assignments to one of keys, and returns the last value.
func take(list *[]assignment, keys ...string) (value string, found bool) {
	*list = slices.DeleteFunc(*list, func(a assignment) bool {
		if slices.Contains(keys, a.key) {
			value, found = a.value, true
			return true
		}
		return false
	})
	return value, found
}

// prefixes returns the abbreviations of a key from a length on.
func prefixes(key string, shortest int) (list []string) {
	for n := shortest; n <= len(key); n++ {
		list = append(list, key[:n])
	}
	return list
}

// setter applies a key of a partition, reservation or node.
type setter struct {
	key string
	set func(assignment) error
}

// assign applies each assignment with the setter of that name, or else the first one that it abbreviates.
func assign(setters []setter, list []assignment) error {
	for _, a := range list {
		at := slices.IndexFunc(setters, func(s setter) bool { return strings.EqualFold(a.key, s.key) })
		if at < 0 {
			at = slices.IndexFunc(setters, func(s setter) bool { return slurmcli.Abbreviates(a.key, s.key) })
		}
		if at < 0 {
			return usagef("Update of this parameter is not supported: %.80q: docs/administration.md lists the keys", a.key)
		}
		if err := setters[at].set(a); err != nil {
			return usagef("%s=%.80s: %w", setters[at].key, a.value, err)
		}
	}
	return nil
}

// parsed returns a setter's function for a value that is not a list.
func parsed[T any](field *T, parse func(string) (T, error)) func(assignment) error {
	return func(a assignment) (err error) {
		if a.sign != "" {
			return errors.New("this key takes no += or -=")
		}
		*field, err = parse(a.value)
		return err
	}
}

// fixed returns setters for keys that Rowel lacks, from KEY=VALUE pairs. Each accepts only the value that Rowel behaves by.
func fixed(pairs string) (setters []setter) {
	for pair := range strings.FieldsSeq(pairs) {
		key, only, _ := strings.Cut(pair, "=")
		setters = append(setters, setter{key, func(a assignment) error {
			if a.value != "" && !strings.EqualFold(a.value, only) {
				return fmt.Errorf("not supported: in Rowel it is always %s; see docs/administration.md", only)
			}
			return nil
		}})
	}
	return setters
}

func isOneOf(text, words string) bool {
	return slices.Contains(strings.Fields(words), strings.ToLower(text))
}

func isUnlimited(text string) bool { return isOneOf(text, "unlimited infinite none -1") }

// parseCount, like parseMemory and parseMinutes, returns 0 for no limit.
func parseCount(text string) (uint32, error) {
	n, err := strconv.ParseUint(text, 10, 32)
	if err != nil && !isUnlimited(text) {
		return 0, errors.New("use a whole number")
	}
	return uint32(n), nil
}

func parseMemory(text string) (uint64, error) {
	if isUnlimited(text) {
		return 0, nil
	}
	return notation.ParseMemory(text)
}

// parseMinutes rounds up to a minute, as Slurm does.
func parseMinutes(text string) (core.Duration, error) {
	if isUnlimited(text) {
		return 0, nil
	}
	d, err := notation.ParseTimeLimit(text)
	return core.Duration((d + time.Minute - 1).Truncate(time.Minute)), err
}

func choice(words string) func(string) (string, error) {
	return func(text string) (string, error) {
		if !isOneOf(text, words) {
			return "", errors.New("use one of: " + strings.ToUpper(words))
		}
		return strings.ToLower(text), nil
	}
}

// changed returns a list with items added, removed or in its place, according to the assignment's sign.
func (a assignment) changed(list, items []string) []string {
	given := map[string]bool{}
	for _, item := range items {
		given[item] = true
	}
	rest := slices.DeleteFunc(slices.Clone(list), func(item string) bool { return given[item] || a.sign == "" })
	if a.sign == "-" {
		return rest
	}
	return append(rest, items...)
}

// text returns the value without its sign. What show prints for no value is empty.
func (a assignment) text() string {
	if a.value == null || a.value == notAvailable {
		return ""
	}
	return a.value[len(a.sign):]
}

func (a assignment) items() []string { return command.SplitList(a.text()) }
