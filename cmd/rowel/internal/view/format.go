package view

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// Printable replaces control characters.
func Printable(text string) string {
	return strings.Map(func(r rune) rune {
		if r < ' ' || r >= 0x7f && r < 0xa0 || r == utf8.RuneError {
			return '?'
		}
		return r
	}, text)
}

func Decimal(n uint32) string { return strconv.FormatUint(uint64(n), 10) }

func Fraction(n float64) string { return strconv.FormatFloat(n, 'f', 6, 64) }

// IndentedAccount shows where an account stands in the tree.
func IndentedAccount(s cluster.FairShare) string {
	if s.Account == "" && s.User == "" {
		return "root"
	}
	return strings.Repeat(" ", int(s.Depth)) + s.Account
}

// OrDash returns a value or, for none, a dash.
func OrDash(value *string) string {
	if value == nil {
		return "-"
	}
	return *value
}

func Seconds(seconds float64) string {
	return time.Duration(seconds * float64(time.Second)).Round(10 * time.Microsecond).String()
}

// StateCounts writes how many are in each state: known states in their own order.
func StateCounts[N uint32 | uint64](counts map[string]N, order []string) string {
	states := make([]string, 0, len(counts))
	for state := range counts {
		states = append(states, state)
	}
	place := func(state string) int {
		if at := slices.Index(order, state); at >= 0 {
			return at
		}
		return len(order)
	}
	slices.SortFunc(states, func(a, b string) int {
		if place(a) != place(b) {
			return place(a) - place(b)
		}
		return strings.Compare(a, b)
	})
	var parts []string
	for _, state := range states {
		if counts[state] > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", counts[state], state))
		}
	}
	if len(parts) == 0 {
		return "none"
	}
	return strings.Join(parts, ", ")
}

func JobStateNames() []string {
	var names []string
	for s := core.JobPending; s.Known(); s++ {
		names = append(names, s.String())
	}
	return names
}

func Duration(d time.Duration) string { return notation.Duration(d.Round(time.Second)) }
