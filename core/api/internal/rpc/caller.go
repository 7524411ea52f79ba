package rpc

import (
	"context"
	"net/http"
	"os"
	"os/user"
	"strconv"

	"connectrpc.com/connect"
)

// caller says on every request who sends it, unless a controller that passes a request
// on has said so already. Who believes it is the server's business.
type caller struct{ user, uid, token string }

var _ connect.Interceptor = (*caller)(nil)

func newCaller(token string) *caller {
	uid := uint32(os.Getuid())
	return &caller{user: UserName(uid), uid: strconv.FormatUint(uint64(uid), 10), token: token}
}

func (c *caller) sign(header http.Header) {
	if header.Get(UserHeader) == "" {
		header.Set(UserHeader, c.user)
		header.Set(UIDHeader, c.uid)
	}
	if c.token != "" {
		header.Set(TokenHeader, TokenScheme+c.token)
	}
}

// WrapUnary signs calls with one answer.
func (c *caller) WrapUnary(next connect.UnaryFunc) connect.UnaryFunc {
	return func(ctx context.Context, request connect.AnyRequest) (connect.AnyResponse, error) {
		c.sign(request.Header())
		return next(ctx, request)
	}
}

// WrapStreamingClient signs streams.
func (c *caller) WrapStreamingClient(next connect.StreamingClientFunc) connect.StreamingClientFunc {
	return func(ctx context.Context, spec connect.Spec) connect.StreamingClientConn {
		conn := next(ctx, spec)
		c.sign(conn.RequestHeader())
		return conn
	}
}

// WrapStreamingHandler leaves servers as they are.
func (c *caller) WrapStreamingHandler(next connect.StreamingHandlerFunc) connect.StreamingHandlerFunc {
	return next
}

func UserName(uid uint32) string {
	text := strconv.FormatUint(uint64(uid), 10)
	if account, err := user.LookupId(text); err == nil {
		return account.Username
	}
	return text
}
