package api

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
)

func TestOnlyServiceTokensActForUsers(t *testing.T) {
	r, _ := withNodes(t, nil, "")
	r.server.accounts.ids.known["rowel"] = cached[[2]uint32]{[2]uint32{990, 990}, time.Now().Add(time.Hour)}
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
		if _, err := r.server.tokenHolder(t.Context(), value); err == nil {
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
		if fmt.Sprint(id.Role, " ", id.UID) != tc.want || id.User != tc.user || id.From != from || id.Anybody || !id.ByToken {
			t.Errorf("%+v: %+v", tc, id)
		}
		r.must(core.RevokeToken{ID: secret.ID, By: "root"})
		if _, err := r.server.recheck(id); err == nil {
			t.Errorf("%+v: the leader accepts the revoked token", tc)
		}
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
