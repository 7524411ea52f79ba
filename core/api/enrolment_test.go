package api

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/wire"
)

func TestJoinTokenNeedsTheCAKeyAndValidNames(t *testing.T) {
	f := newFixture(t)
	f.withCA()
	prepare := func(role, names string) (hosts string, _ error) {
		token := core.Token{Role: role, Name: names}
		err := f.server.prepareJoinToken(&token)
		return token.Hosts, err
	}
	same(t, "one name", valueOf(prepare("agent", "n1")), "")
	same(t, "two names", valueOf(prepare("agent", "n1,n2")), "n[1-2]")
	ofKind(t, "an invalid list", errOf(prepare("agent", "n[")), core.Invalid)
	ofKind(t, "an unknown role", errOf(prepare("king", "n1")), core.Invalid)
	var names []string
	for i := range maxHostListBytes / 32 {
		names = append(names, fmt.Sprintf("n%029dx", i))
	}
	coded(t, "a list at the limit", errOf(prepare("agent", strings.Join(names, ",")+"x")), "")
	coded(t, "a longer one", errOf(prepare("agent", strings.Join(names, ",")+"xx")), "host_list_too_long")
	f.config.Authority = nil
	coded(t, "without the key", errOf(prepare("agent", "n1")), "ca_key_missing")
}

func TestEnrolmentChecksEverythingBeforeItUsesTheToken(t *testing.T) {
	future := newSite(t).credentials("ctl-1") // the clock of the bubble starts in the year 2000
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		site, s := f.withCA(), accessService{f.server}
		f.config.Fleet.Streams = &fakeStreams{since: time.Now().Add(-time.Hour)}
		secret := valueOf(ask(asAdmin, s.CreateToken, &wire.CreateTokenRequest{Role: "agent", Name: "n[1-2]", Reusable: true})).Secret
		_, request, _ := pki.NewRequest()
		_, other, _ := pki.NewRequest()
		enrol := func(name string, request []byte) error {
			return errOf(ask(anonymous, s.Enrol, &wire.EnrolRequest{Secret: secret, Name: name, Request: request}))
		}
		forged := with(slices.Clone(request), func(r *[]byte) { (*r)[len(*r)-1]++ })
		coded(t, "a wrong signature", enrol("n1", forged), "signing_request_invalid")
		ofKind(t, "an invalid name", enrol("n 1", request), core.Invalid)
		f.config.Fleet.Streams = nil
		coded(t, "a valid request", enrol("n1", request), "")
		coded(t, "its repetition", enrol("n1", request), "")
		coded(t, "another key for the name", enrol("n1", other), "node_name_in_use")
		f.config.Authority = brokenAuthority
		coded(t, "an unusable CA key", enrol("n2", request), injected)
		f.config.Authority = func() (*pki.Authority, error) { return site.authority, nil }
		f.config.Credentials = future
		coded(t, "a clock that is behind", enrol("n2", request), "clock_behind")
	})
}

func TestSingleUseTokenEnrolsOnlyItsOwnNameAndRole(t *testing.T) {
	f := newFixture(t)
	f.withCA()
	s := accessService{f.server}
	secret := valueOf(ask(asAdmin, s.CreateToken, &wire.CreateTokenRequest{Role: "agent", Name: "n1"})).Secret
	_, request, _ := pki.NewRequest()
	enrol := func(role, name string) error {
		return errOf(ask(anonymous, s.Enrol, &wire.EnrolRequest{Secret: secret, Role: role, Name: name, Request: request}))
	}
	coded(t, "another name", enrol("agent", "n2"), "join_token_scope")
	coded(t, "another role", enrol("controller", "n1"), "join_token_scope")
	coded(t, "its own", enrol("agent", "n1"), "")
}
