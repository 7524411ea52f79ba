package api

import (
	"context"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestSignOnNeedsAnAccountOrARole(t *testing.T) {
	r, _ := withNodes(t, newSite(t).credentials("ctl-1"), "")
	r.server.config.IDToken = func(_ context.Context, token string) (string, error) { return token, nil }
	r.server.accounts.add("rowel", 990)
	r.server.accounts.fail("alice", ownerUID, account{}, errNoSuchUser)
	r.server.accounts.fail("carol", 7040, account{}, errLookupSlow)
	_, seen := r.store.View().Spec()
	r.must(core.ReplaceSpec{By: "root", Seen: seen, Spec: core.ClusterSpec{Rights: core.Rights{
		Admins: []string{"rowel"}, Operators: []string{"remote-operator"}, Viewers: []string{"remote-viewer"},
	}}})
	for name, want := range map[string]core.Code{
		"bob": "", "remote-operator": "", "remote-viewer": "",
		"alice":   "", // known by her job
		"carol":   "account_unavailable",
		"student": "user_unknown_on_controller",
		"root":    "id_token_root", "toor": "id_token_root", "rowel": "id_token_root",
	} {
		if _, err := r.server.tokenHolder(t.Context(), name); core.CodeOf(err) != want {
			t.Errorf("%s: got %v, want %q", name, err, want)
		}
	}
}
