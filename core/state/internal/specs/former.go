package specs

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// maxFormerAccounts is the number of deleted accounts whose parents are kept.
const maxFormerAccounts = 10_000

// noteFormerAccounts keeps the parents of the accounts that the next rules lack.
func (e *Editor) noteFormerAccounts(next *cluster.Rules) {
	if !e.Has(feature.FormerAccounts) {
		return
	}
	exists := func(account core.FormerAccount) bool { return next.Account(account.Name) != nil }
	former := slices.DeleteFunc(slices.Clone(e.FormerAccounts()), exists)
	for _, account := range e.Rules.Spec().Accounts {
		if account.Parent != "" && next.Account(account.Name) == nil {
			former = append(former, core.FormerAccount{Name: account.Name, Parent: account.Parent})
		}
	}
	e.Former = new(former[max(0, len(former)-maxFormerAccounts):])
}
