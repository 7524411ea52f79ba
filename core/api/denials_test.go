package api

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

func callerNamed(user string, role core.Role) (id identity) {
	id.User, id.Role = user, role
	return id
}

func TestDenialsOfCredentialsAndCalls(t *testing.T) {
	site := newSite(t)
	r := site.secured("ctl-1", state.New(), &sync.Mutex{})
	enrol := func(role string) error {
		_, err := r.server.enrollee(&core.Token{Role: role, Name: "n1"}, &wire.EnrolRequest{})
		return err
	}
	create := func(role core.Role) error {
		return accessService{server: r.server}.mayCreate(callerNamed("ann", role), &core.Token{Role: core.TokenAgent, Name: "n1"})
	}
	forward := func(from pki.Role, controller bool) error {
		conn := r.shows(pki.Holder{Role: from, Name: "m"})
		conn.checked.Load().chain = []*x509.Certificate{{}}
		ctx := context.WithValue(context.WithValue(t.Context(), connectionKey{}, conn), callerKey{}, identity{controller: controller})
		_, err := r.server.chainToRenew(ctx, [][]byte{{0}})
		return err
	}
	files := newSite(t).issue(pki.Agent, "n1", time.Now())
	other, err := tls.LoadX509KeyPair(files.Cert, files.Key)
	if err != nil {
		t.Fatal(err)
	}
	foreign := func(until time.Time) error {
		conn := r.shows(pki.Holder{})
		checked := conn.checked.Load()
		checked.chain, checked.until, checked.err = []*x509.Certificate{other.Leaf}, until, core.Refuse(core.Denied, "not_authenticated")
		_, err := r.server.certificateHolder(conn)
		return err
	}
	for rule, c := range map[string]struct {
		err  error
		want core.Code
	}{
		"a join token enrols":               {enrol(core.TokenAgent), ""},
		"an API token does not":             {enrol(core.TokenUser), "api_token_for_join"},
		"an operator creates no join token": {create(core.RoleOperator), "join_token_needs_admin"},
		"a call without a rule":             {checkRole("/rowel.Unknown/Call", callerNamed("root", core.RoleAdmin)), "call_has_no_rule"},
		"a controller forwards a renewal":   {forward(pki.Controller, true), "certificate_invalid"},
		"not one of a user's requests":      {forward(pki.Controller, false), "renewal_forward_denied"},
		"an agent forwards none":            {forward(pki.Agent, true), "renewal_forward_denied"},
		"a foreign certificate has expired": {foreign(time.Now().Add(-time.Hour)), "certificate_untrusted"},
		"it keeps its error until then":     {foreign(time.Now().Add(time.Hour)), "not_authenticated"},
	} {
		if got := core.CodeOf(c.err); got != c.want || c.want == "" && c.err != nil {
			t.Errorf("%s: %q, %v; want %q", rule, got, c.err, c.want)
		}
	}
	for role, status := range map[pki.Role]int{"": http.StatusForbidden, pki.Controller: http.StatusOK} {
		ctx, answer := context.WithValue(t.Context(), connectionKey{}, r.shows(pki.Holder{Role: role, Name: string(role)})), httptest.NewRecorder()
		r.server.serveEcho(answer, httptest.NewRequestWithContext(ctx, http.MethodPost, echoPath, nil))
		if answer.Code != status {
			t.Errorf("the echo for the role %q: %d, want %d", role, answer.Code, status)
		}
	}
}

func TestOnlyTheOwnerKeepsAnAttachedJob(t *testing.T) {
	r, job := populated(t, "")
	r.server.config.Attend = func(context.Context, core.JobID, func(string) error) error { return nil }
	for uid, want := range map[uint32]core.Code{ownerUID: "", 7003: "attend_denied"} {
		ctx := context.WithValue(t.Context(), callerKey{}, userWithUID(uid))
		err := attachedJobService{server: r.server}.Attend(ctx, connect.NewRequest(&wire.AttendRequest{Job: uint64(job)}), nil)
		if core.CodeOf(err) != want || want == "" && err != nil {
			t.Errorf("UID %d: %v, want %q", uid, err, want)
		}
	}
}

func TestDenialsAroundAutomations(t *testing.T) {
	r, _ := populated(t, "")
	p := core.Plugin{Kind: core.PluginAutomation, Name: "mender", Version: "1.0.0", SHA256: strings.Repeat("0", 64), Size: 1, InstalledBy: "ann"}
	r.must(core.BeginUpload{Upload: "u", SHA256: p.SHA256, Packed: 1})
	r.must(core.UploadPiece{Upload: "u", Data: []byte{0}})
	r.must(core.InstallPlugin{Upload: "u", Plugin: p})
	automation := callerNamed(core.PluginUserPrefix+"mender", core.RoleOperator)
	impostor := automation
	impostor.From = "192.0.2.1"
	for rule, c := range map[string]struct {
		caller identity
		hint   string
		want   core.Code
	}{
		"its own annotation":     {automation, "mender.seen=1", ""},
		"a user's":               {callerNamed("ann", core.RoleAdmin), "mender.seen=1", "hint_reserved"},
		"a client with its name": {impostor, "mender.seen=1", "hint_reserved"},
		"another hint":           {callerNamed("ann", core.RoleUser), "mend.seen=1", ""},
	} {
		err := r.drafterAs(c.caller).checkHints(&core.JobSpec{Terms: &core.Terms{Hints: core.Hints{c.hint}}})
		if core.CodeOf(err) != c.want {
			t.Errorf("%s: %v, want %q", rule, err, c.want)
		}
	}
	job := sleepJob(core.DelegatedUID)
	job.Spec.User = "no-such-user"
	if err := r.drafterAs(automation).admitSubmitAction(t.Context(), &job); core.CodeOf(err) != "user_unknown" {
		t.Errorf("a job for an unknown user: %v", err)
	}
}
