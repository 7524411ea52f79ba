package cluster

import (
	"slices"
	"strings"
)

// FoldFilter returns the accounts and the QOS that a filter's names select. As in FoldNames, a name that the specification
// lacks also stands for its lower case, which the history may have although it has been deleted.
func (r *Rules) FoldFilter(accounts, qos []string) (foldedAccounts, foldedQOS []string) {
	return withLowerCase(accounts, func(name string) bool { return r.accounts[name] != nil }),
		withLowerCase(qos, func(name string) bool { return r.qos[name] != nil })
}

func withLowerCase(names []string, exists func(string) bool) []string {
	all := slices.Clip(names)
	for _, name := range names {
		if lower := strings.ToLower(name); lower != name && !exists(name) {
			all = append(all, lower)
		}
	}
	return all
}
