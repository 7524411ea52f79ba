package api

import (
	"context"
	"encoding/json"
	"net/http"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/internal/nameservice"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/wire"
)

func TestSignOnNeedsAnAccountOrARole(t *testing.T) {
	r, _ := withNodes(t, newSite(t).credentials("ctl-1"), "")
	r.server.config.IDToken = func(_ context.Context, token string) (string, error) { return token, nil }
	r.server.fakeNames().add("rowel", 990)
	r.server.fakeNames().fail("alice", ownerUID, account{}, errNoSuchUser)
	r.server.fakeNames().fail("carol", 7040, account{}, nameservice.ErrNoAnswer)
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
		if _, err := r.server.tokenIdentity(t.Context(), name); core.CodeOf(err) != want {
			t.Errorf("%s: got %v, want %q", name, err, want)
		}
	}
}

func TestHeadersDoNotReplaceARefusedCredential(t *testing.T) {
	f := newFixture(t)
	f.withCA()
	token := f.issueToken("alice").String()
	_, claim := f.claim("n1", "root", 0)
	for name, header := range map[string]http.Header{"a delegated token": {rpc.DelegatedHeader: {token}}, "a node's claim": claim} {
		conn := f.shows(pki.Holder{})
		conn.checked.Load().err = errInjected
		coded(t, name, errOf(f.server.identify(anonymous.on(conn), header)), injected)
	}
	forwarded := http.Header{}
	f.server.forwardIdentity(asAdmin, forwarded)
	for role, want := range map[pki.Role]string{pki.Controller: "eve", pki.User: "bob"} {
		same(t, "forwarded by a "+string(role),
			valueOf(f.server.identify(anonymous.on(f.shows(pki.Holder{Role: role, Name: "bob"})), forwarded)).User, want)
	}
	same(t, "a caller that cannot be decoded", forwardedIdentity(http.Header{rpc.CallerHeader: {`{"role":"admin","uid":"x"}`}}), anonymous)
}

func TestOriginHasAClientAddressOnlyForAcceptedPortalUsers(t *testing.T) {
	f := newFixture(t)
	f.withCA()
	f.running()
	for want, claim := range map[string]rpc.NodeCaller{
		"node n1":                           {UID: ownerUID},
		"web via node n1, client 192.0.2.9": {UID: ownerUID, Web: true},
		"web via node n1":                   {UID: otherUID, Web: true},
	} {
		header := http.Header{rpc.NodeCallerHeader: {string(valueOf(json.Marshal(claim)))}, rpc.ClientAddressHeader: {"192.0.2.9"}}
		id, _ := f.server.identify(anonymous.on(f.certified(pki.Agent, "n1")), header)
		same(t, "the origin", id.From, want)
	}
	id, _ := f.server.delegated(t.Context(), http.Header{rpc.DelegatedHeader: {"wrong"}, rpc.ClientAddressHeader: {"192.0.2.9"}}, "socket")
	same(t, "that of a refused token", id.From, "web via socket")
	same(t, "an invalid address", clientAddress(http.Header{rpc.ClientAddressHeader: {"x"}}), "")
	f.config.Insecure = true
	for caller, want := range map[string]string{"{}": "192.0.2.1", `{"from":"socket"}`: "socket"} {
		same(t, caller, valueOf(f.server.identify(anonymous.on(&connection{address: "192.0.2.1:1"}),
			http.Header{rpc.CallerHeader: {caller}})).From, want)
	}
}

func TestRootsTokenIsAnAdminsOnlyWithoutTLS(t *testing.T) {
	f := newFixture(t)
	plain := rpc.NewToken(rpc.NoPin + rpc.NoPin)
	f.storeToken("rowel", plain)
	same(t, "without TLS", valueOf(f.server.apiTokenIdentity(plain.String())).Role, core.RoleAdmin)
	f.withCA()
	f.config.IDToken = func(_ context.Context, token string) (string, error) { return token, nil }
	same(t, "with TLS, beside ID tokens", valueOf(f.server.tokenIdentity(t.Context(), f.issueToken("rowel").String())).Role, core.RoleUser)
	join := valueOf(ask(asAdmin, accessService{f.server}.CreateToken, &wire.CreateTokenRequest{Role: "agent", Name: "n1"}))
	coded(t, "a join token", errOf(f.server.apiTokenIdentity(join.Secret)), "join_token_for_api")
	same(t, "a join token acts for", f.view().Token(join.Token.Id).ActsFor, "")
	coded(t, "a malformed one", errOf(f.server.apiTokenIdentity("x")), core.CodeOf(errOf(rpc.ParseToken("x"))))
	coded(t, "a coordinator without an account", errOf(f.server.idTokenIdentity(t.Context(), "carol")), "")
	f.server.fakeNames().byName.set("root", account{name: "root", uid: 7050}.user(), nil)
	coded(t, "root with another UID", errOf(f.server.idTokenIdentity(t.Context(), "root")), "id_token_root")
	coded(t, "a job for that root", f.server.setDelegatedOwner(asAdmin, &core.JobSpec{User: "root"}), "submit_for_superuser")
	f.server.fakeNames().byName.set("toor", account{name: "toor"}.user(), nil)
	coded(t, "for UID 0 under another name", f.server.setDelegatedOwner(asAdmin, &core.JobSpec{User: "toor"}), "submit_for_superuser")
}

func TestJobKeepsAGroupOfItsUserAndRootKeepsAny(t *testing.T) {
	f := newFixture(t)
	f.server.fakeNames().groups.set(ownerUID, []uint32{500}, nil)
	root := identity{User: "root", SubmitsForAnyone: true}
	for name, c := range map[string]struct {
		caller identity
		uid    uint32
		user   string
	}{
		"a supplementary group":        {asAlice, ownerUID, "alice"},
		"root on the socket":           {with(root, func(id *identity) { id.local = true }), 0, "root"},
		"a client of an insecure site": {root, 0, "claimed"},
	} {
		job := core.JobSpec{User: "claimed", UID: c.uid, GID: 500}
		must(t, f.server.setJobOwner(c.caller, &job))
		same(t, name, job, core.JobSpec{User: c.user, UID: c.uid, GID: 500})
	}
}
