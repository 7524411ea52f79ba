package api

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/wire"
)

func TestOnlyServiceTokensActForUsers(t *testing.T) {
	r, _ := withNodes(t, nil, "")
	r.server.fakeNames().add("rowel", 990)
	const denied, unknown = "impersonation_denied", "user_unknown_on_controller"
	for _, tc := range []struct{ owner, most, user, want string }{
		{"root", "", "alice", fmt.Sprint("user ", ownerUID)},
		{"root", "", "eve", fmt.Sprint("admin ", adminUID)},
		{"root", "user", "eve", fmt.Sprint("user ", adminUID)},
		{"rowel", "", "bob", fmt.Sprint("user ", otherUID)},
		{"root", "viewer", "alice", denied},
		{"rowel", "", "root", denied},
		{"rowel", "", "toor", denied},
		{"eve", "", "alice", denied},
		{"alice", "", "bob", denied},
		{"root", "", "no-such-user", unknown},
		{"root", "", "root%00", unknown},
	} {
		secret := rpc.NewToken(rpc.NoPin + rpc.NoPin)
		r.must(core.CreateToken{Token: core.Token{
			ID: secret.ID, Hash: secret.Hash(), Role: core.TokenUser, Name: tc.owner, Most: tc.most, CreatedBy: "root",
			ExpiresAt: time.Now().Add(time.Hour),
		}})
		value := "for " + tc.user + " " + secret.String()
		if _, err := r.server.tokenIdentity(t.Context(), value); err == nil {
			t.Errorf("a controller that does not know %q accepts it", value)
		}
		id, err := r.server.delegated(t.Context(), http.Header{rpc.DelegatedHeader: {value}, rpc.ClientAddressHeader: {"192.0.2.7"}}, "socket")
		if err != nil {
			if string(core.MessageOf(err).Code()) != tc.want || core.KindOf(err) != core.Denied || id.User != tc.owner {
				t.Errorf("%+v: as %s: %v", tc, id.User, err)
			}
			continue
		}
		from := "web via socket, client 192.0.2.7, token " + secret.ID + " of " + tc.owner
		if fmt.Sprint(id.Role, " ", id.UID) != tc.want || id.User != tc.user || id.From != from || id.SubmitsForAnyone || !id.ByToken {
			t.Errorf("%+v: %+v", tc, id)
		}
		r.must(core.RevokeToken{ID: secret.ID, By: "root"})
		if _, err := r.server.recheckForwarded(id); err == nil {
			t.Errorf("%+v: the leader accepts the revoked token", tc)
		}
	}
}

func TestTokensActOnlyForWhomTheyAsked(t *testing.T) {
	r, _ := withNodes(t, nil, "")
	r.server.fakeNames().add("rowel", 990)
	admin := identity{User: "eve", Role: core.RoleAdmin}
	create := func(by identity, q *wire.CreateTokenRequest) (*wire.CreateTokenResponse, error) {
		return accessService{r.server}.createToken(t.Context(), by, q)
	}
	const denied, viewer = "impersonation_denied", "viewer 4294967295"
	for _, tc := range []struct{ owner, asked, user, want string }{
		{"root", "", "", "admin 0"},
		{"root", "", "alice", denied},
		{"rowel", "", "alice", denied},
		{"root", "users", "alice", "user 7001"},
		{"root", "users", "eve", "user 7012"},
		{"root", "users", "", viewer},
		{"root", "users", "root", viewer},
		{"root", "users", "toor", denied},
		{"root", "users", "rowel", denied},
		{"rowel", "users", "alice", "user 7001"},
		{"rowel", "users", "rowel", viewer},
		{"rowel", "users", "root", denied},
		{"root", "root", "", "admin 0"},
		{"root", "root", "rowel", "user 990"},
		{"rowel", "root", "", "acts_for_denied"},
		{"alice", "users", "", "acts_for_denied"},
		{"root", "all", "", "acts_for_invalid"},
	} {
		made, err := create(admin, &wire.CreateTokenRequest{Name: tc.owner, ActsFor: tc.asked})
		var id identity
		if err == nil {
			value := strings.TrimPrefix("for "+tc.user+" "+made.GetSecret(), "for  ")
			id, err = r.server.delegated(t.Context(), http.Header{rpc.DelegatedHeader: {value}}, "socket")
		}
		if got := cmp.Or(string(core.CodeOf(err)), fmt.Sprint(id.Role, " ", id.UID)); got != tc.want {
			t.Errorf("%+v: got %s, %v", tc, got, err)
		}
	}
	for want, tc := range map[core.Code]struct {
		by   identity
		most string
	}{
		"acts_for_needs_admin": {identity{User: "root", Role: core.RoleOperator}, ""},
		"token_from_token":     {identity{User: "root", Role: core.RoleAdmin, ByToken: true}, ""},
		"acts_for_denied":      {admin, "viewer"},
	} {
		if _, err := create(tc.by, &wire.CreateTokenRequest{Name: "root", Most: tc.most, ActsFor: core.ActsForUsers}); core.CodeOf(err) != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	if warnings := r.server.rootTokenWarnings(admin); len(warnings) > 0 {
		t.Errorf("tokens that asked cause the warnings %q", warnings)
	}
}

func TestOlderTokensOfRootAreShownAndWarnedOf(t *testing.T) {
	r, _ := withNodes(t, nil, "")
	r.server.fakeNames().add("rowel", 990)
	var ofRoot string
	for _, tc := range []struct{ owner, most, want string }{
		{"root", "viewer", core.ActsForSelf}, {"alice", "", core.ActsForSelf}, {"rowel", "", core.ActsForUsers}, {"root", "user", core.ActsForRoot},
	} {
		secret := rpc.NewToken(rpc.NoPin + rpc.NoPin)
		token := core.Token{ID: secret.ID, Hash: secret.Hash(), Role: core.TokenUser, Name: tc.owner, Most: tc.most, ExpiresAt: time.Now().Add(time.Hour)}
		r.must(core.CreateToken{Token: token})
		if got := (accessService{r.server}).tokenMessage(&token).GetActsFor(); got != tc.want {
			t.Errorf("%+v: listed as %q", tc, got)
		}
		ofRoot = token.ID
	}
	if got := r.server.rootTokenWarnings(identity{Role: core.RoleAdmin}); len(got) != 1 || !strings.Contains(got[0], ofRoot) {
		t.Errorf("an admin's warnings: %q", got)
	}
	if got := r.server.rootTokenWarnings(identity{Role: core.RoleUser}); len(got) != 0 {
		t.Errorf("a user's warnings: %q", got)
	}
}

func FuzzDelegatedHeader(f *testing.F) {
	f.Add("for a%20b rowel_x")
	f.Add("for %")
	f.Fuzz(func(t *testing.T, value string) {
		if token, user := rpc.ParseDelegated(value); !strings.HasSuffix(value, token) || user != "" && !strings.HasPrefix(value, "for ") {
			t.Errorf("%q: token %q, user %q", value, token, user)
		}
	})
}

func TestActingForOthersNeedsAStoredTokenAndEndsWithIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, token := newFixture(t), rpc.NewToken(rpc.NoPin+rpc.NoPin)
		f.storeToken("root", token)
		coded(t, "an ID token", errOf(f.server.impersonate(identity{User: "root"}, "alice")), "impersonation_denied")
		f.server.fakeNames().byName.set("toor", account{name: "toor"}.user(), nil)
		coded(t, "root's token for UID 0", errOf(f.server.impersonate(identity{User: "root", TokenID: token.ID}, "toor")), "")
		same(t, "a read-only token acts for", f.server.formerRight(&core.Token{Role: "user", Name: "rowel", Most: "viewer"}),
			core.ActsForSelf)
		same(t, "warnings", len(f.server.rootTokenWarnings(asAdmin)), 1)
		time.Sleep(time.Hour)
		same(t, "after its expiry", len(f.server.rootTokenWarnings(asAdmin)), 0)
	})
}

func TestKeyLetsANewTokenOfRootActForOthers(t *testing.T) {
	for _, key := range []bool{false, true} {
		r, _ := withNodes(t, nil, "")
		spec, index := r.store.View().Spec()
		spec.Slurm.RootTokensActForOthers = &key
		r.must(core.ReplaceSpec{By: "root", Spec: spec, Seen: index})
		admin := identity{User: "root", Role: core.RoleAdmin}
		for owner, acts := range map[string]bool{"root": key, "eve": false} {
			made, err := accessService{r.server}.createToken(t.Context(), admin, &wire.CreateTokenRequest{Name: owner})
			if err != nil {
				t.Fatal(err)
			}
			id, err := r.server.delegated(t.Context(), http.Header{rpc.DelegatedHeader: {"for alice " + made.GetSecret()}}, "socket")
			if (err == nil && id.User == "alice") != acts || (err != nil && !strings.Contains(err.Error(), "slurm.root_tokens_act_for_others")) {
				t.Errorf("with the key %v, a token of %s acts as %s: %v", key, owner, id.User, err)
			}
		}
		same(t, "an admin is warned", len(r.server.rootTokenWarnings(admin)) == 1, key)
	}
}
