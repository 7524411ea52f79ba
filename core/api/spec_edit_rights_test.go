package api

import (
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestCoordinatorEditsOnlyWithinTheirAccounts(t *testing.T) {
	type spec = *core.ClusterSpec
	lead := callerNamed("coordinator", core.RoleUser)
	for name, c := range map[string]struct {
		first, change func(spec)
		want          core.Code
	}{
		"another coordinator":        {nil, func(s spec) { s.Accounts[0].Coordinators = []string{"ann", "coordinator"} }, ""},
		"shares of a sub-account":    {nil, func(s spec) { s.Accounts[2].Shares = 2 }, ""},
		"its removal":                {func(s spec) { s.Users = s.Users[1:] }, func(s spec) { s.Accounts = s.Accounts[:2] }, ""},
		"a user named as an account": {nil, func(s spec) { s.Users = slices.Insert(s.Users, 2, member("other", "lab")) }, ""},
		"an account named as a user": {
			nil, func(s spec) { s.Accounts = append(s.Accounts, core.Account{Name: "user", Parent: "lab"}) }, "",
		},
		"a foreign member goes":  {nil, func(s spec) { s.Users = slices.Delete(s.Users, 1, 2) }, "edit_denied"},
		"a foreign member comes": {nil, func(s spec) { s.Users = append(s.Users, member("zed", "other")) }, "edit_denied"},
		"a member's default": {
			func(s spec) { slices.Reverse(s.Users[2].Accounts) }, func(s spec) { slices.Reverse(s.Users[2].Accounts) }, "",
		},
		"the first user": {
			func(s spec) { s.Users = nil }, func(s spec) { s.Users = []core.User{member("ann", "lab")} }, "edit_denied",
		},
	} {
		f := newFixture(t)
		f.respecify(func(s spec) { *s = delegatedSpec() })
		if c.first != nil {
			f.respecify(c.first)
		}
		coded(t, name, errOf(f.edit(lead, c.change)), c.want)
	}
	f := newFixture(t)
	f.respecify(func(s spec) { *s = delegatedSpec() })
	invalid := func(s spec) { s.Accounts[2].Parent = "none" }
	ofKind(t, "an invalid edit", errOf(f.edit(lead, invalid)), core.Invalid)
	coded(t, "the same by a user", errOf(f.edit(asAlice, invalid)), "edit_denied")
	coded(t, "an invalid edit of another user", errOf(f.edit(asAlice, func(s spec) { s.Users[0] = member("ann", "none") })), "edit_denied")
}
