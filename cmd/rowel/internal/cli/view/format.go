package view

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// Printable replaces control characters and invalid UTF-8 with question marks.
func Printable(text string) string {
	return strings.Map(func(r rune) rune {
		if r < ' ' || r >= 0x7f && r < 0xa0 || r == utf8.RuneError {
			return '?'
		}
		return r
	}, text)
}

// Decimal formats n in base 10.
func Decimal(n uint32) string { return strconv.FormatUint(uint64(n), 10) }

// Fraction formats n with six decimal places.
func Fraction(n float64) string { return strconv.FormatFloat(n, 'f', 6, 64) }

// IndentedAccount returns the account name indented by its depth in the tree.
func IndentedAccount(s cluster.FairShare) string {
	if s.Account == "" && s.User == "" {
		return "root"
	}
	return strings.Repeat(" ", int(s.Depth)) + s.Account
}

// OrDash returns the value, or "-" for nil.
func OrDash(value *string) string {
	if value == nil {
		return "-"
	}
	return *value
}

// Seconds formats seconds as a Go duration, rounded to 10 microseconds.
func Seconds(seconds float64) string {
	return time.Duration(seconds * float64(time.Second)).Round(10 * time.Microsecond).String()
}

// StateCounts formats nonzero counts as "2 PENDING, 1 RUNNING" in the given order, with unknown states last.
func StateCounts[N uint32 | uint64](counts map[string]N, order []string) string {
	place := func(state string) int {
		if at := slices.Index(order, state); at >= 0 {
			return at
		}
		return len(order)
	}
	states := slices.SortedFunc(maps.Keys(counts), func(a, b string) int {
		return cmp.Or(place(a)-place(b), strings.Compare(a, b))
	})
	var parts []string
	for _, state := range states {
		if counts[state] > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", counts[state], state))
		}
	}
	return cmp.Or(strings.Join(parts, ", "), "none")
}

// JobStateNames returns the names of all job states in display order.
func JobStateNames() []string {
	return List(JobStates(), core.JobState.String)
}

// Duration formats d in Slurm's notation, rounded to seconds.
func Duration(d time.Duration) string { return notation.Duration(d.Round(time.Second)) }

// JobStates returns all states of a job, in order.
func JobStates() (states []core.JobState) {
	for s := core.JobPending; s.Known(); s++ {
		states = append(states, s)
	}
	return states
}
