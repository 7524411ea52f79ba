// Package bisect finds the jobs for which a plugin fails, when one call takes many.
package bisect

import "time"

// Culprits returns the error of each item that makes try fail by itself. It returns nil unless these items are the whole
// cause: try must pass for the others together, of which there must be some. It also gives up after the budget.
func Culprits[T comparable](items []T, budget time.Duration, try func([]T) error) map[T]error {
	deadline := time.Now().Add(budget)
	if len(items) < 2 || try(nil) != nil {
		return nil
	}
	culprits := map[T]error{}
	for groups := halves(items); len(groups) > 0; groups = groups[1:] {
		if time.Now().After(deadline) {
			return nil
		}
		switch group, err := groups[0], try(groups[0]); {
		case err == nil:
		case len(group) == 1:
			culprits[group[0]] = err
		default:
			groups = append(groups, halves(group)...)
		}
	}
	var others []T
	for _, item := range items {
		if culprits[item] == nil {
			others = append(others, item)
		}
	}
	if len(culprits) == 0 || len(others) == 0 || try(others) != nil {
		return nil
	}
	return culprits
}

func halves[T any](items []T) [][]T { return [][]T{items[:len(items)/2], items[len(items)/2:]} }
