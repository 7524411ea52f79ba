package api

import (
	"crypto/rand"
	"crypto/x509"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/rowelhq/rowel/core"
	apiclient "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// bearing makes a client that knows nothing but a token.
func (r *replica) bearing(secret string) *apiclient.Client {
	r.t.Helper()
	pin, err := apiclient.TokenPin(secret)
	if err != nil {
		r.t.Fatal(err)
	}
	client, err := apiclient.New([]string{r.address}, apiclient.WithRetryTimeout(2*time.Second), apiclient.WithTLS((&pki.Trust{Pin: pin}).Client(nil)), apiclient.WithToken(secret))
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(client.Close)
	return client
}

func (r *replica) token(t apiclient.TokenRequest) (core.Token, string) {
	r.t.Helper()
	token, secret, err := r.local().CreateToken(r.t.Context(), t)
	if err != nil {
		r.t.Fatal(err)
	}
	return token, secret
}

func TestTokenStandsForItsUserUntilItIsRevoked(t *testing.T) {
	r := newSite(t).secured("ctl-1", state.New(), &sync.Mutex{})
	r.must(core.ReplaceSpec{By: "root", Spec: core.ClusterSpec{Rights: core.Rights{Operators: []string{"ann"}}}})
	r.must(core.RegisterNode{Name: "n1", Capacity: core.Resources{CPUs: 8, MemoryMiB: 1024}, Agent: "a"})
	token, secret := r.token(apiclient.TokenRequest{Name: "ann"})
	_, looking := r.token(apiclient.TokenRequest{Name: "ann", Most: "viewer"})
	client := r.bearing(secret)
	if err := client.Drain(t.Context(), []string{"n1"}, "test"); err != nil {
		t.Errorf("an operator's token: %v", err)
	}
	if err := r.bearing(looking).Drain(t.Context(), []string{"n1"}, "test"); core.KindOf(err) != core.Denied {
		t.Errorf("one that is to look only: %v", err)
	}
	if _, _, err := client.CreateToken(t.Context(), apiclient.TokenRequest{}); core.KindOf(err) != core.Denied {
		t.Errorf("a token makes another one: %v", err)
	}
	if tokens, err := client.Tokens(t.Context()); err != nil || len(tokens) != 2 || tokens[0].Hash != "" {
		t.Errorf("their tokens: %+v, %v", tokens, err)
	}
	if err := client.RevokeToken(t.Context(), token.ID); err != nil {
		t.Fatal(err)
	}
	if _, err := client.Jobs(t.Context(), apiclient.JobFilter{}); core.KindOf(err) != core.Denied || !strings.Contains(err.Error(), "revoked") {
		t.Errorf("a revoked token: %v", err)
	}
}

func TestTokensThatDoNotCount(t *testing.T) {
	t.Parallel()
	r := newSite(t).secured("ctl-1", state.New(), &sync.Mutex{})
	_, secret := r.token(apiclient.TokenRequest{Name: "ann", Life: time.Second})
	parts := strings.Split(secret, "_")
	guessed := strings.Join([]string{parts[0], parts[1], rand.Text(), parts[3]}, "_")
	if _, err := r.bearing(guessed).Jobs(t.Context(), apiclient.JobFilter{}); core.KindOf(err) != core.Denied {
		t.Errorf("a guessed one: %v", err)
	}
	other := newSite(t).secured("ctl-1", state.New(), &sync.Mutex{})
	_, elsewhere := other.token(apiclient.TokenRequest{Name: "ann"})
	if _, err := r.bearing(elsewhere).Jobs(t.Context(), apiclient.JobFilter{}); core.KindOf(err) != core.Unavailable {
		t.Errorf("another cluster's is shown to this one: %v", err)
	}
	_, joins := r.tokenToJoin("agent", "n1")
	if _, err := r.bearing(joins).Jobs(t.Context(), apiclient.JobFilter{}); core.KindOf(err) != core.Denied || !strings.Contains(err.Error(), "rowel join") {
		t.Errorf("a machine's: %v", err)
	}
	if _, err := rpc.ParseToken("rowel_a_b_c"); core.KindOf(err) != core.Denied {
		t.Errorf("half a token: %v", err)
	}
	_, _, err := alone(t, false).local().CreateToken(t.Context(), apiclient.TokenRequest{Role: "agent", Name: "n1"})
	if core.KindOf(err) != core.Conflict || !strings.Contains(err.Error(), "TLS") {
		t.Errorf("without TLS: %v", err)
	}
}

func (r *replica) tokenToJoin(role, name string) (core.Token, string) {
	site := newSite(r.t)
	r.server.config.Authority = func() (*pki.Authority, error) { return site.authority, nil }
	return r.token(apiclient.TokenRequest{Role: role, Name: name})
}

func TestMachineJoinsOnce(t *testing.T) {
	r := newSite(t).secured("ctl-1", state.New(), &sync.Mutex{})
	_, secret := r.tokenToJoin("agent", "n1")
	signer, _, err := pki.NewKey()
	if err != nil {
		t.Fatal(err)
	}
	request, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{}, signer)
	if err != nil {
		t.Fatal(err)
	}
	client := r.clientAs(apiclient.WithTLS(r.server.config.Credentials.Client()))
	if _, err := client.Enrol(t.Context(), secret, []byte("no request")); core.KindOf(err) != core.Invalid {
		t.Errorf("nonsense: %v", err)
	}
	enrolled, err := client.Enrol(t.Context(), secret, request)
	if err != nil {
		t.Fatal(err)
	}
	certs, err := pki.ReadCertificates(enrolled.GetCertificate())
	if err != nil {
		t.Fatal(err)
	}
	if holder, err := pki.HolderOf(certs[0]); holder != (pki.Holder{Cluster: "prod", Role: pki.Agent, Name: "n1"}) {
		t.Errorf("the certificate is of %s (%v)", holder, err)
	}
	if _, err := client.Enrol(t.Context(), secret, request); core.KindOf(err) != core.Denied {
		t.Errorf("a second time: %v", err)
	}
}

func TestAuditTrailHasWhoDidWhatAndWhoMayNot(t *testing.T) {
	r := alone(t, false)
	client := r.local()
	r.must(core.RegisterNode{Name: "n1", Capacity: core.Resources{CPUs: 8, MemoryMiB: 1024}, Agent: "a"})
	if err := client.Drain(t.Context(), []string{"n1"}, "test"); err != nil {
		t.Fatal(err)
	}
	if _, err := client.Submit(t.Context(), apiclient.NewRequestKey(), []core.Submission{sleepJob(uint32(os.Getuid()))}); err != nil {
		t.Fatal(err)
	}
	// The denials come first: the next two events start a flush, which could split their count.
	for range 3 {
		_ = r.client(r.address).Drain(t.Context(), []string{"n1"}, "test") // unauthenticated
	}
	if err := r.server.sendAuditEvents(t.Context(), r.server.auditQueue.take()); err != nil {
		t.Fatal(err)
	}
	if _, _, err := save(t, client, false); err != nil {
		t.Fatal(err)
	}
	if _, err := client.TransferLeadership(t.Context(), "ctl-2"); err != nil {
		t.Fatal(err)
	}
	var told []string
	for len(told) < 4 { // the save and the transfer are told by themselves, soon
		events, err := client.Audit(t.Context(), apiclient.AuditFilter{})
		if err != nil {
			t.Fatal(err)
		}
		told = nil
		for _, e := range events {
			told = append(told, fmt.Sprint(e.Call, " ", e.Target, " ", e.From, " ", e.Denied, " ", e.Times))
		}
	}
	all := strings.Join(told, "\n")
	for _, want := range []string{
		"NodeService.Drain node n1 socket false 0", "SnapshotService.Save  socket false 1", "NodeService.Drain  127.0.0.1 true 3",
		"MemberService.Transfer controller ctl-2 socket false 1",
	} {
		if !strings.Contains(all, want) {
			t.Errorf("the trail lacks %q:\n%s", want, all)
		}
	}
	if len(told) != 4 {
		t.Errorf("the trail has %d events, want 4:\n%s", len(told), all)
	}
}

func TestFloodOfDenialsIsFewEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gathered := &auditQueue{ready: make(chan struct{}, 1)}
		for i := range 100_000 {
			gathered.add(core.AuditEvent{User: fmt.Sprint("u", i%1000), Denied: true, Refused: "no"})
		}
		events, times := gathered.take(), uint32(0)
		for _, e := range events {
			times += e.Times
		}
		if len(events) != maxWaitingEvents+1 || times != 100_000 {
			t.Errorf("%d events of %d denials", len(events), times)
		}
	})
}

func TestTokenLifetimeDefaultsByItsUse(t *testing.T) {
	onLogin := with(asAlice, func(id *identity) { id.Node, id.NodeTrust = "login1", cluster.LoginNode })
	for name, c := range map[string]struct {
		caller identity
		q      *wire.CreateTokenRequest
		want   time.Duration
	}{
		"an API token":         {asAlice, &wire.CreateTokenRequest{}, tokenLife},
		"with a lifetime":      {asAlice, &wire.CreateTokenRequest{LifeSeconds: 600}, 10 * time.Minute},
		"through a login node": {onLogin, &wire.CreateTokenRequest{}, 2 * time.Hour},
		"a join token":         {asAdmin, &wire.CreateTokenRequest{Role: "agent", Name: "n1"}, enrolmentLife},
		"a reusable one":       {asAdmin, &wire.CreateTokenRequest{Role: "agent", Name: "n1", Reusable: true}, reusableLife},
		"reusable with a lifetime": {
			asAdmin, &wire.CreateTokenRequest{Role: "agent", Name: "n1", Reusable: true, LifeSeconds: 600}, 10 * time.Minute,
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t)
			f.withCA()
			f.config.LoginTokenLife = 2 * time.Hour
			answer := valueOf(ask(c.caller, accessService{f.server}.CreateToken, c.q))
			same(t, name, time.Until(answer.GetToken().GetExpiresAt().AsTime()), c.want)
		})
	}
}

func TestOnlyAdminsCreateTokensWithoutANameOrALimit(t *testing.T) {
	f := newFixture(t)
	s := accessService{f.server}
	for range maxOwnTokens {
		f.storeToken("eve", rpc.NewToken(rpc.NoPin+rpc.NoPin))
	}
	for name, c := range map[string]struct {
		caller identity
		token  core.Token
		want   core.Code
	}{
		"a join token without TLS": {asAdmin, core.Token{Role: core.TokenAgent, Name: "n1"}, "join_needs_tls"},
		"an unnamed operator": {
			callerNamed("unknown", core.RoleOperator), core.Token{Role: "user", Name: "unknown"}, "token_needs_authentication",
		},
		"an unnamed admin":          {callerNamed("unknown", core.RoleAdmin), core.Token{Role: "user", Name: "bob"}, ""},
		"an operator with too many": {callerNamed("eve", core.RoleOperator), core.Token{Role: "user", Name: "eve"}, "user_tokens_too_many"},
		"an admin with as many":     {asAdmin, core.Token{Role: "user", Name: "eve"}, ""},
	} {
		coded(t, name, s.mayCreate(c.caller, &c.token), c.want)
	}
	same(t, "tokens listed for an admin",
		len(valueOf(ask(callerNamed("ann", core.RoleAdmin), s.ListTokens, &wire.ListTokensRequest{})).Tokens), maxOwnTokens)
	same(t, "for an operator", len(valueOf(ask(asOperator, s.ListTokens, &wire.ListTokensRequest{})).Tokens), 0)
}

func TestLoginTokenIsCappedAtTheCallersRole(t *testing.T) {
	f := newFixture(t)
	for most, want := range map[string]string{"": "user", "viewer": "viewer", "user": "user", "admin": "user"} {
		token := core.Token{Most: most}
		must(t, f.server.limitLoginToken(asAlice, &token, 0))
		same(t, "asked for "+most, token.Most, want)
	}
}

func TestAuditLogIsFilteredByUserTimeAndDenial(t *testing.T) {
	f := newFixture(t)
	f.must(core.RecordEvents{Events: []core.AuditEvent{
		{User: "ann", At: time.Unix(10, 0)}, {User: "bob", At: time.Unix(20, 0), Denied: true}, {User: "cy", At: time.Unix(30, 0)},
	}})
	for want, q := range map[string]*wire.ListEventsRequest{
		"ann bob cy": {}, "ann": {Users: []string{"ann"}}, "bob cy": {Since: wire.FromTime(time.Unix(20, 0))}, "bob": {Denied: true},
	} {
		var users []string
		for _, event := range valueOf(ask(asAdmin, accessService{f.server}.ListEvents, q)).Events {
			users = append(users, event.GetUser())
		}
		sameList(t, q.String(), slices.Sorted(slices.Values(users)), strings.Fields(want)...)
	}
}

func TestForwardedAuditEventsAreValidatedAndBounded(t *testing.T) {
	record := func(events []*wire.AuditEvent) error {
		return errOf(ask(asAdmin, accessService{newFixture(t).server}.RecordEvents, &wire.RecordEventsRequest{Events: events}))
	}
	one := []*wire.AuditEvent{{User: "ann"}}
	coded(t, "a full batch", record(slices.Repeat(one, maxWaitingEvents+1)), "")
	coded(t, "one more", record(slices.Repeat(one, maxWaitingEvents+2)), "audit_events_too_many")
	ofKind(t, "an invalid time", record([]*wire.AuditEvent{{At: &timestamppb.Timestamp{Nanos: -1}}}), core.Invalid)
}

func TestTokenThatIsNotStoredIsNotGivenOut(t *testing.T) {
	f := newFixture(t)
	f.refuse = refusing[core.CreateToken]
	coded(t, "the request", errOf(ask(asAlice, accessService{f.server}.CreateToken, &wire.CreateTokenRequest{})), injected)
}
