package rpc

import (
	"maps"
	"net/http"
	"os"
	"os/user"
	"strconv"
)

// credentials adds the local user and the token to every request. It keeps a user that a forwarding controller has
// set. The server decides whether to trust them.
type credentials struct {
	user, uid, token string
	delegated        http.Header
}

func newCredentials(e *endpoint) *credentials {
	uid := uint32(os.Getuid())
	return &credentials{user: UserName(uid), uid: strconv.FormatUint(uint64(uid), 10), token: e.token, delegated: e.delegated}
}

func (c *credentials) setHeaders(header http.Header) {
	if header.Get(UserHeader) == "" {
		header.Set(UserHeader, c.user)
		header.Set(UIDHeader, c.uid)
	}
	maps.Copy(header, c.delegated)
	if c.token != "" {
		header.Set(TokenHeader, TokenScheme+c.token)
	}
}

// UserName returns the name of a local account, or the UID in decimal if there is none.
func UserName(uid uint32) string {
	text := strconv.FormatUint(uint64(uid), 10)
	if account, err := user.LookupId(text); err == nil {
		return account.Username
	}
	return text
}
