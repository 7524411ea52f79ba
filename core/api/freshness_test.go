package api

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	apiclient "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// issueToken stores a user's token in a replica and returns it.
func (r *replica) issueToken(user string) rpc.Token {
	token := rpc.NewToken(pki.Fingerprint(r.server.config.Credentials.Root()))
	r.storeToken(user, token)
	return token
}

func (r *replica) storeToken(user string, token rpc.Token) {
	r.must(core.CreateToken{Token: core.Token{
		ID: token.ID, Hash: token.Hash(), Role: core.TokenUser, Name: user, ExpiresAt: time.Now().Add(time.Hour),
	}})
}

// credential is one way in which a caller authenticates.
type credential struct {
	conn   *connection
	header http.Header
}

func (c credential) context() context.Context {
	return context.WithValue(context.Background(), connectionKey{}, c.conn)
}

func (r *replica) admitted(c credential, call string) (identity, error) {
	ctx, request, err := r.server.admitCall(c.context(), call, c.header)
	request.End()
	return callerOf(ctx), err
}

func (r *replica) certified(role pki.Role, name string) *connection {
	conn := r.shows(pki.Holder{Role: role, Name: name})
	conn.checked.Load().cert = core.Certificate{Role: string(role), Name: name, Serial: "01"}
	return conn
}

func onSocket(uid uint32) credential {
	return credential{conn: &connection{credentials: &unix.Ucred{Uid: uid}}}
}

// leaderless returns a follower without a leader, whose operator is ann, and the revocable credentials that it knows.
func leaderless(t *testing.T, synced time.Time) (*replica, map[string]credential) {
	r := unserved(t, "ctl-1", state.New(), &sync.Mutex{}, false)
	r.server.config.Credentials, r.server.self = newSite(t).credentials("ctl-1"), 990
	r.must(core.ReplaceSpec{Spec: core.ClusterSpec{Rights: core.Rights{Operators: []string{"ann"}, AdminNodes: "n1"}}})
	r.server.fakeNames().add("ann", 7001)
	token := r.issueToken("ann").String()
	r.leads.Store(false)
	r.server.config.SyncedAt = func() time.Time { return synced }
	return r, map[string]credential{
		"a token":       {r.shows(pki.Holder{}), http.Header{rpc.TokenHeader: {rpc.TokenScheme + token}}},
		"rowel web":     {onSocket(0).conn, http.Header{rpc.DelegatedHeader: {token}}},
		"a certificate": {r.certified(pki.User, "ann"), nil},
		"an agent's socket": {r.certified(pki.Agent, "n1"), http.Header{
			rpc.NodeCallerHeader: {`{"uid":0,"user":"root"}`}, rpc.AnyReplicaHeader: {"true"},
		}},
	}
}

func TestReplicaThatHasNotCaughtUpServesOnlyLocalRecovery(t *testing.T) {
	r, credentials := leaderless(t, time.Time{})
	credentials["an unknown token"] = credential{r.shows(pki.Holder{}), http.Header{
		rpc.TokenHeader: {rpc.TokenScheme + rpc.NewToken(pki.Fingerprint(r.server.config.Credentials.Root())).String()},
	}}
	for call := range callRules {
		if call == wireconnect.AgentServiceConnectProcedure { // it waits for an election
			continue
		}
		for name, c := range credentials {
			if _, err := r.admitted(c, call); core.KindOf(err) != core.Unavailable {
				t.Errorf("%s with %s: %v", call, name, err)
			}
		}
		if _, err := r.admitted(onSocket(0), call); callRules[call].recovery != (err == nil) || err != nil && core.KindOf(err) != core.Unavailable {
			t.Errorf("%s as root on the socket: %v", call, err)
		}
	}
	if _, err := r.admitted(credential{conn: r.certified(pki.Agent, "n1")}, wireconnect.AgentServiceConnectProcedure); core.KindOf(err) != core.Unavailable {
		t.Errorf("an agent connects: %v", err)
	}
	if _, err := r.admitted(onSocket(7001), wireconnect.ClusterServiceStatusProcedure); err != nil {
		t.Errorf("a local user's status: %v", err)
	}
}

func TestCutOffReplicaTrustsCredentialsForALimitedTime(t *testing.T) {
	const list, revoked = wireconnect.JobServiceListProcedure, wireconnect.CertificateServiceListRevokedProcedure
	for age, trusted := range map[time.Duration]bool{time.Second: true, MaxStaleness + time.Second: false} {
		r, credentials := leaderless(t, time.Now().Add(-age))
		credentials["an operator's role"] = onSocket(7001)
		for name, c := range credentials {
			if _, err := r.admitted(c, revoked); (err == nil) != trusted || err != nil && core.KindOf(err) != core.Unavailable {
				t.Errorf("%s after %v: %v", name, age, err)
			}
			if err := r.server.reauthorize(c.context(), list, c.header); (err == nil) != trusted {
				t.Errorf("a stream with %s after %v: %v", name, age, err)
			}
		}
		for _, c := range []credential{onSocket(0), onSocket(7002)} {
			if _, err := r.admitted(c, list); err != nil {
				t.Errorf("a stale read by %d after %v: %v", c.conn.credentials.Uid, age, err)
			}
		}
	}
}

func TestDenialRequiresAStateThatIsNewerThanTheRequest(t *testing.T) {
	const list = wireconnect.JobServiceListProcedure
	r, _ := leaderless(t, time.Now())
	token := rpc.NewToken(pki.Fingerprint(r.server.config.Credentials.Root()))
	unknown := credential{r.shows(pki.Holder{}), http.Header{rpc.TokenHeader: {rpc.TokenScheme + token.String()}}}
	if _, err := r.admitted(unknown, list); core.KindOf(err) != core.Unavailable {
		t.Errorf("an unknown token without a leader: %v", err)
	}
	if _, err := r.admitted(onSocket(7002), wireconnect.NodeServiceDrainProcedure); core.KindOf(err) != core.Unavailable {
		t.Errorf("a missing role without a leader: %v", err)
	}
	if _, err := r.admitted(credential{conn: r.shows(pki.Holder{})}, list); core.KindOf(err) != core.Denied {
		t.Errorf("no credential: %v", err)
	}

	r.follows("ctl-2", "")
	r.server.config.SyncedAt = time.Now
	if _, err := r.admitted(unknown, list); core.KindOf(err) != core.Denied {
		t.Errorf("an unknown token on a current follower: %v", err)
	}

	var checks atomic.Int32
	before := time.Now()
	r.server.config.SyncedAt = func() time.Time {
		if n := checks.Add(1); n < 3 {
			return before
		} else if n == 3 { // the token arrives
			r.leads.Store(true)
			r.storeToken("ann", token)
		}
		return time.Now()
	}
	if id, err := r.admitted(unknown, list); err != nil || id.User != "ann" {
		t.Errorf("a token that was just created: %s, %v", id.User, err)
	}
}

func TestLeaderChecksForwardedCredentialsAgain(t *testing.T) {
	s := newSite(t)
	leader, follower := s.secured("ctl-1", state.New(), &sync.Mutex{}), s.secured("ctl-2", state.New(), &sync.Mutex{})
	token := leader.issueToken("ann")
	follower.storeToken("ann", token)
	for _, r := range []*replica{leader, follower} {
		r.must(core.ReplaceSpec{Spec: core.ClusterSpec{Rights: core.Rights{Operators: []string{"ann", "bob", "eve"}}}})
	}
	follower.follows("ctl-1", leader.address)
	callers := map[string]*apiclient.Client{
		"ann": follower.clientAs(apiclient.WithToken(token.String())),
		"bob": follower.clientAs(s.as(pki.User, "bob", time.Now().Add(-5*time.Second))),
		"eve": follower.clientAs(s.as(pki.User, "eve", time.Now())),
	}
	for name, c := range callers {
		if err := c.ResetUsage(t.Context(), core.ResetUsage{}); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
	}
	_, seen := leader.store.View().Spec()
	leader.must(core.RevokeToken{ID: token.ID})
	leader.must(core.RevokeCertificates{Revocations: []core.Revocation{{Role: "user", Name: "bob", All: true, ExpiresAt: time.Now().Add(time.Hour)}}})
	leader.must(core.ReplaceSpec{Seen: seen, Spec: core.ClusterSpec{Rights: core.Rights{Operators: []string{"ann", "bob"}}}})
	for name, c := range callers {
		if err := c.ResetUsage(t.Context(), core.ResetUsage{}); core.KindOf(err) != core.Denied {
			t.Errorf("%s through a follower that lags: %v", name, err)
		}
	}
}

func TestRecoveryCallsAreTheOnlyOnesBeforeCatchingUp(t *testing.T) {
	f := newFixture(t)
	f.config.SyncedAt = func() time.Time { return time.Time{} }
	for call, want := range map[string]core.Code{
		wireconnect.ClusterServiceStatusProcedure: "", wireconnect.MemberServiceListProcedure: "",
		wireconnect.SnapshotServiceSaveProcedure: "", wireconnect.BackupServiceHistoryProcedure: "",
		wireconnect.JobServiceListProcedure: "controller_not_caught_up",
	} {
		coded(t, call, errOf(f.server.checkAccess(onSocket(0).context(), call, nil)), want)
	}
	same(t, "a leader is blamed", f.server.leaderless() != "", false)
	f.loseLeader()
	same(t, "a missing one is", f.server.leaderless() != "", true)
}

func TestStateIsStaleOnlyAfterMaxStaleness(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, synced := newFixture(t), time.Now()
		f.config.SyncedAt = func() time.Time { return synced }
		time.Sleep(MaxStaleness)
		coded(t, "at the limit", errOf(f.server.staleness()), "")
		time.Sleep(time.Nanosecond)
		coded(t, "beyond it", errOf(f.server.staleness()), "controller_stale")
	})
}

func bearing(token string) http.Header {
	return http.Header{rpc.TokenHeader: {rpc.TokenScheme + token}}
}

func TestStaleReplicaGivesOnlyDenialsThatNoStateReverses(t *testing.T) {
	f := newFixture(t)
	f.withCA()
	f.config.SyncedAt = func() time.Time { return time.Now().Add(-time.Hour) }
	unknown, void := rpc.NewToken(pki.Fingerprint(f.config.Credentials.Root())), rpc.NewToken(rpc.NoPin+rpc.NoPin)
	f.storeToken("alice", void)
	for token, want := range map[rpc.Token]core.Code{
		unknown: "controller_stale", void: "token_predates_tls", f.issueToken("alice"): "controller_stale",
	} {
		coded(t, string(want),
			errOf(f.server.checkAccess(anonymous.on(f.shows(pki.Holder{})), wireconnect.JobServiceListProcedure, bearing(token.String()))), want)
	}
	for id, want := range map[identity]bool{
		{}: false, {ByToken: true}: true, {Node: "n1"}: true, {Certificate: core.Certificate{Serial: "01"}}: true,
	} {
		same(t, fmt.Sprintf("%+v is revocable", id), id.revocable(), want)
	}
}

func TestRefusalWaitsForANewerStateOnlyIfThatCanCome(t *testing.T) {
	const list, connecting, giveUp = wireconnect.JobServiceListProcedure, wireconnect.AgentServiceConnectProcedure, syncWait + syncCheck
	denial, stale := core.Refuse(core.Denied, "not_authenticated"), staleError{errInjected}
	for name, c := range map[string]struct {
		call           string
		err            error
		leader, synced bool
		wait           time.Duration
		want           core.Code
	}{
		"a denial from a current state":    {list, denial, true, true, 0, ""},
		"so, without a leader":             {list, denial, false, true, 0, ""},
		"a denial from an older state":     {list, denial, true, false, giveUp, "credential_unverifiable"},
		"so, with no leader to catch up":   {list, denial, false, false, 0, "credential_unverifiable"},
		"a stale state":                    {list, stale, true, false, giveUp, ""},
		"a stale state without a leader":   {list, stale, false, false, 0, injected},
		"an agent waits for the election":  {connecting, stale, false, false, giveUp, ""},
		"an error that no state can alter": {list, errInjected, true, false, 0, injected},
	} {
		synctest.Test(t, func(t *testing.T) {
			f, arrived := newFixture(t), time.Now()
			f.leads.Store(c.leader)
			if !c.synced {
				f.config.SyncedAt = func() time.Time { return arrived.Add(-1) }
			}
			coded(t, name, errOf(f.server.retryAccessCheck(onSocket(0).context(), c.call, nil, arrived, asAlice, c.err)), c.want)
			same(t, name+" waits", time.Since(arrived), c.wait)
			same(t, name+" syncs for a caller that is gone", f.server.awaitSync(cancelled(t.Context()), time.Now()), c.synced)
		})
	}
}
