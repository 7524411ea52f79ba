// Package bisect finds the jobs for which a plugin fails, when one call takes many.
package bisect

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// MaxOwners is the most users whose jobs are taken for the cause of a plugin's faults. If it fails for those of more,
// the plugin is broken.
const MaxOwners = 3

// minFailures is how many calls of a search may fail regardless of its budget. They find one job among a million.
const minFailures = 20

// Search finds the items that make a call fail.
type Search[T comparable] struct {
	Try    func(shown map[T]bool) error
	Owner  func(T) string
	Likely func(T) bool // these are tried apart from the others, which saves failing calls; may be nil

	// Budget bounds the time for telling one owner's items apart. After it, those that fail together are all culprits.
	Budget time.Duration
}

// Culprits returns the error of each item that makes Try fail. It returns nil unless these are the whole cause: Try
// must pass without items, and for all the others together. They must belong to at most MaxOwners.
func (s Search[T]) Culprits(items []T) map[T]error {
	if len(items) == 0 || s.Try(nil) != nil {
		return nil
	}
	r := run[T]{
		Search: s, items: items, deadline: time.Now().Add(s.Budget),
		culprits: map[T]error{}, blamed: map[string]error{},
	}
	for groups := s.firstGroups(items); len(groups) > 0; {
		var failed [][]T
		for _, group := range groups {
			if r.needsSplit(group) {
				failed = append(failed, group)
			}
		}
		owners := maps.Clone(r.blamed)
		groups = nil
		for _, group := range failed {
			owners[s.Owner(group[0])] = nil // one for each group, whichever it is
			groups = append(groups, s.split(group)...)
		}
		if len(owners) > MaxOwners {
			return nil
		}
	}
	others := slices.DeleteFunc(slices.Clone(items), func(item T) bool { return r.culprits[item] != nil })
	if len(r.culprits) == 0 || (len(others) > 0 && s.Try(setOf(others)) != nil) {
		return nil
	}
	return r.culprits
}

// firstGroups returns the likely items last, so that they are tried with a companion. Each group is sorted by owner.
func (s Search[T]) firstGroups(items []T) [][]T {
	items = slices.Clone(items)
	slices.SortStableFunc(items, func(a, b T) int { return cmp.Compare(s.Owner(a), s.Owner(b)) })
	var likely, others []T
	for _, item := range items {
		if s.Likely != nil && s.Likely(item) {
			likely = append(likely, item)
		} else {
			others = append(others, item)
		}
	}
	if len(likely) == 0 || len(others) == 0 {
		return s.split(items)
	}
	return [][]T{others, likely}
}

// split halves a group's owners, or the items of its only owner.
func (s Search[T]) split(group []T) [][]T {
	if len(group) == 1 {
		return [][]T{group}
	}
	var boundaries []int
	for i := 1; i < len(group); i++ {
		if s.Owner(group[i]) != s.Owner(group[i-1]) {
			boundaries = append(boundaries, i)
		}
	}
	at := len(group) / 2
	if len(boundaries) > 0 {
		at = boundaries[len(boundaries)/2]
	}
	return [][]T{group[:at], group[at:]}
}

// run is the state of one search.
type run[T comparable] struct {
	Search[T]
	items    []T
	deadline time.Time
	failures int
	culprits map[T]error
	blamed   map[string]error // by the culprits' owners: the last error

	// companion is empty, or an item that has passed beside others. It joins every call, because some faults take two
	// items, such as those in a comparison.
	companion []T
}

// needsSplit tries a group. It reports whether the group fails, and has not become culprits as a whole.
func (r *run[T]) needsSplit(group []T) bool {
	owner := r.Owner(group[0])
	isOverBudget := r.failures >= minFailures && time.Now().After(r.deadline)
	isLast := isOverBudget && owner == r.Owner(group[len(group)-1])
	err := r.blamed[owner]
	if err == nil || !isLast {
		err = r.Try(setOf(slices.Concat(group, r.companion)))
	}
	if err == nil {
		if r.companion == nil && len(group) > 1 {
			passed := setOf(group)
			r.companion = []T{r.items[slices.IndexFunc(r.items, func(item T) bool { return passed[item] })]}
		}
		return false
	}
	r.failures++
	if len(group) > 1 && !isLast {
		return true
	}
	r.blamed[owner] = err
	for _, item := range group {
		r.culprits[item] = err
	}
	return false
}

func setOf[T comparable](items []T) map[T]bool {
	set := make(map[T]bool, len(items))
	for _, item := range items {
		set[item] = true
	}
	return set
}

// Streak collects the owners of the culprits since a plugin last worked for any job. It exposes a broken plugin whose
// jobs come one at a time. Its zero value is empty.
type Streak struct{ owners []string }

// Add reports whether the streak still has at most MaxOwners.
func (s *Streak) Add(owner string) bool {
	if len(s.owners) <= MaxOwners && !slices.Contains(s.owners, owner) {
		s.owners = append(s.owners, owner)
	}
	return len(s.owners) <= MaxOwners
}

// End follows a call that has worked for a job.
func (s *Streak) End() { s.owners = nil }
