package state

import (
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

func TestDeletedAccountKeepsItsParentUntilItReturns(t *testing.T) {
	science, bio, lab := core.Account{Name: "science"}, core.Account{Name: "bio", Parent: "science"}, core.Account{Name: "lab", Parent: "bio"}
	for _, level := range []uint32{feature.FormerAccounts - 1, feature.FormerAccounts} {
		r := atLevel(level, newReplica(t))
		after := func(accounts ...core.Account) []core.FormerAccount {
			_, seen := r.View().Spec()
			one[core.SpecReplaced](r, core.ReplaceSpec{By: "root", Spec: core.ClusterSpec{Accounts: accounts}, Seen: seen})
			r.restart()
			return r.View().FormerAccounts()
		}
		want(t, "at first", len(after(science, bio, lab)), 0)
		if level < feature.FormerAccounts {
			want(t, "below the level", len(after(science)), 0)
			continue
		}
		want(t, "deleted", after(science, bio), []core.FormerAccount{{Name: "lab", Parent: "bio"}})
		want(t, "all deleted", after(), []core.FormerAccount{{Name: "lab", Parent: "bio"}, {Name: "bio", Parent: "science"}})
		want(t, "returned", after(core.Account{Name: "lab"}), []core.FormerAccount{{Name: "bio", Parent: "science"}})
	}
}
