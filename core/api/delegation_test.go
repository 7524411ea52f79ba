package api

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	apiclient "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/internal/localsock"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

func TestDelegatedTokenReplacesTheConnectionsIdentity(t *testing.T) {
	r := alone(t, true)
	_, secret := r.token(apiclient.TokenRequest{Name: "ann"})
	spool, _ := startSocket(t, "n1", nil, r.address)
	for _, address := range []string{r.address, "unix:" + r.socket, "unix:" + localsock.InSpool(spool)} {
		for token, want := range map[string]apiclient.Identity{secret: {User: "ann", Role: core.RoleUser}, "": {}, "wrong": {}} {
			var got apiclient.Identity
			c, err := apiclient.New([]string{address}, apiclient.WithDelegatedToken(token))
			if err == nil {
				got, err = c.Identity(t.Context())
				c.Close()
			}
			if got.User != want.User || got.Role != want.Role {
				t.Errorf("token %q through %s: %+v, %v", token, address, got, err)
			}
		}
	}
}

func TestTokenFromBeforeTLSIsVoid(t *testing.T) {
	store, apply := state.New(), &sync.Mutex{}
	r, token := newSite(t).secured("ctl-1", store, apply), rpc.NewToken(rpc.NoPin+rpc.NoPin)
	r.must(core.CreateToken{Token: core.Token{
		ID: token.ID, Hash: token.Hash(), Role: core.TokenUser, Name: "ann", CreatedBy: "ann", ExpiresAt: time.Now().Add(time.Hour),
	}})
	for _, token.Pin = range []string{rpc.NoPin, pki.Fingerprint(r.server.config.Credentials.Root())[:32]} {
		if _, err := r.server.apiTokenIdentity(token.String()); core.KindOf(err) != core.Denied {
			t.Errorf("with the pin %s: %v", token.Pin, err)
		}
	}
}

func TestTokensFromLoginNodesAreLimited(t *testing.T) {
	r, _ := withNodes(t, newSite(t).credentials("ctl-1"), "")
	r.server.config.LoginTokenLife = time.Hour
	for _, tc := range []struct {
		node, user, want string
		uid              uint32
		request          *wire.CreateTokenRequest
	}{
		{"login1", "eve", "<nil> user", adminUID, &wire.CreateTokenRequest{LifeSeconds: 3600, Most: "admin"}},
		{"login1", "eve", "at most 1h", adminUID, &wire.CreateTokenRequest{LifeSeconds: 3601}},
		{"login1", "eve", "for other users", adminUID, &wire.CreateTokenRequest{LifeSeconds: 1, Name: "bob"}},
		{"login1", "root", "through node", 0, nil},
		{"n1", "alice", "through node", ownerUID, nil},
	} {
		_, header := r.claim(tc.node, tc.user, tc.uid)
		id, _ := r.server.nodeUser(identity{agent: tc.node}, header.Get(rpc.NodeCallerHeader))
		var made *wire.CreateTokenResponse
		err := r.server.authorizeOnNode(wireconnect.AccessServiceCreateTokenProcedure, id, nil)
		if err == nil {
			made, err = accessService{r.server}.createToken(t.Context(), id, tc.request)
		}
		if got := fmt.Sprint(err, " ", made.GetToken().GetMost()); !strings.Contains(got, tc.want) {
			t.Errorf("%s on %s: got %q, want %q", tc.user, tc.node, got, tc.want)
		}
	}
}

func TestUnauthenticatedViewerGetsNoToken(t *testing.T) {
	c, err := apiclient.New([]string{alone(t, false).address})
	must(t, err)
	defer c.Close()
	if _, _, err := c.CreateToken(t.Context(), apiclient.TokenRequest{}); core.KindOf(err) != core.Denied {
		t.Errorf("got %v, want a denial", err)
	}
}
