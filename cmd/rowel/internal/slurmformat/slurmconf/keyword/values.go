package keyword

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// valueCheck returns an error that starts with the faulty word of a value. The value is not empty.
type valueCheck func(value string) error

func contains(names []string, word string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(name, word) })
}

func unknown(word string, known []string) error {
	return fmt.Errorf("%.80q: %s", word, Remedy(word, known))
}

// oneOf accepts only the words of a list.
func oneOf(list string) valueCheck {
	names := strings.Fields(list)
	return func(value string) error {
		if contains(names, value) {
			return nil
		}
		return unknown(value, names)
	}
}

// each checks the items of a comma-separated list, without the argument of an item such as bf_window=60.
func each(check valueCheck) valueCheck {
	return func(value string) error {
		for item := range strings.FieldsFuncSeq(value, func(r rune) bool { return r == ',' || r == ' ' || r == '\t' }) {
			name, _, _ := strings.Cut(strings.TrimLeft(item, "="), "=") // Slurm accepts a doubled = after the key
			if err := check(name); err != nil {
				return err
			}
		}
		return nil
	}
}

// flags accepts a list of these words.
func flags(list string) valueCheck { return each(oneOf(list)) }

// noTypoOf accepts any word, except one that is a slip of the finger away from a word of the list.
func noTypoOf(list string) valueCheck {
	names := strings.Fields(list)
	return func(value string) error {
		const longWord = 8 // from this length, two edits are a typo too
		limit := 1
		if len(value) >= longWord {
			limit = 2
		}
		if contains(names, value) || nearest(value, names, limit) == "" {
			return nil
		}
		return unknown(value, names)
	}
}

// options checks a list in which Slurm ignores unknown items. Effective has the items that change what Rowel does, so
// that only their typos do harm.
func options(effective string) valueCheck { return each(noTypoOf(effective)) }

// plugins checks a list of KIND/NAME or NAME. It accepts the names of a site's own plugins.
func plugins(kind, shipped string) valueCheck {
	checkKind, checkName := oneOf(kind), noTypoOf(shipped+" none")
	return each(func(value string) error {
		first, name, hasKind := strings.Cut(value, "/")
		if !hasKind {
			return checkName(value)
		}
		if err := checkKind(first); err != nil {
			return err
		}
		return checkName(name)
	})
}

const booleans = "YES NO TRUE FALSE UP DOWN 1 0"

// number accepts a count with or without a unit. The import is stricter where it uses the number.
func number(value string) error {
	digits := strings.TrimRight(value, "kKmMgGtT%")
	_, decimalErr := strconv.ParseFloat(digits, 64)
	_, hexErr := strconv.ParseUint(digits, 0, 64)
	if decimalErr == nil || hexErr == nil || contains([]string{"UNLIMITED", "INFINITE", "NONE"}, value) {
		return nil
	}
	return fmt.Errorf("%.80q: expected a number, UNLIMITED or INFINITE", value)
}

func logLevel(value string) error {
	if number(value) == nil {
		return nil
	}
	return oneOf("quiet fatal error info verbose debug debug2 debug3 debug4 debug5")(value)
}

// oversubscribe checks MODE[:COUNT].
func oversubscribe(value string) error {
	mode, count, counted := strings.Cut(value, ":")
	if !counted {
		return oneOf("NO EXCLUSIVE YES FORCE")(mode)
	}
	if _, err := strconv.ParseUint(count, 10, 16); err != nil {
		return fmt.Errorf("%.80q: expected YES:COUNT or FORCE:COUNT", value)
	}
	return oneOf("YES FORCE")(mode)
}

// billingWeights checks the resources of a list such as CPU=1,GRES/gpu=2.
func billingWeights(value string) error {
	checkType := oneOf("CPU Mem Energy Node Billing FS VMem Pages GRES License BB IC")
	return each(func(resource string) error {
		kind, _, _ := strings.Cut(resource, "/")
		return checkType(kind)
	})(value)
}
