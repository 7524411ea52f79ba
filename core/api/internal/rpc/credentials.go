package rpc

import (
	"maps"
	"net/http"
	"os"
	"strconv"
	"sync"

	"github.com/rowelhq/rowel/core/internal/nameservice"
)

// credentials adds the local user and the token to every request. It keeps a user that a forwarding controller has
// set. The server decides whether to trust them.
type credentials struct {
	token     string
	delegated http.Header
}

func newCredentials(e *endpoint) *credentials {
	return &credentials{token: e.token, delegated: e.delegated}
}

func (c *credentials) setHeaders(header http.Header) {
	if header.Get(UserHeader) == "" {
		header.Set(UserHeader, ownName())
		header.Set(UIDHeader, strconv.Itoa(os.Getuid()))
	}
	maps.Copy(header, c.delegated)
	if c.token != "" {
		header.Set(TokenHeader, TokenScheme+c.token)
	}
}

// ownName is looked up once, so that no request between daemons waits for the name service.
var ownName = sync.OnceValue(func() string { return UserName(uint32(os.Getuid())) })

// UserName returns the name of a local account, or the UID in decimal if there is none.
func UserName(uid uint32) string { return nameservice.System().UserName(uid) }
