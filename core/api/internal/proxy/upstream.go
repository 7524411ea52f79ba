package proxy

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
)

// receiveWindow limits the unread data of one response or one local connection. All users share the connection to the
// leader, and one who stops reading must not fill it.
const receiveWindow = 128 << 10

// upstream finds the leader and holds the connections to the controllers.
type upstream struct {
	config Config
	links  rpc.Links

	mu      sync.Mutex
	current string // the address to try first; guarded by mu
}

// send delivers a request to the leader or, if there is none in reach, to any controller that answers. It tries each
// address once and never waits: the caller's client retries.
func (u *upstream) send(ctx context.Context, path string, header http.Header, body []byte) (*http.Response, error) {
	var tried []string
	var follower string
	var failure error
	for queue := u.addresses(); len(queue) > 0; {
		address := queue[0]
		if queue = queue[1:]; slices.Contains(tried, address) {
			continue
		}
		tried = append(tried, address)
		response, err := u.post(ctx, address, path, header, body)
		switch {
		case core.KindOf(err) == core.Unknown:
			return nil, err
		case err != nil:
			failure = err
		case response.StatusCode == http.StatusMisdirectedRequest:
			_ = response.Body.Close()
			follower = address
			leader := response.Header.Get(rpc.LeaderHeader)
			if leader == address { // the address has moved, and the connection has stayed
				u.links.Forget(rpc.Peer{Address: address})
			}
			if leader != "" {
				queue = slices.Insert(queue, 0, leader)
			}
		default:
			u.prefer(address)
			return response, nil
		}
	}
	if follower == "" {
		return nil, failure
	}
	header = header.Clone()
	header.Set(rpc.AnyReplicaHeader, "true")
	return u.post(ctx, follower, path, header, body)
}

// post sends a request to one controller. Unless the error's kind is Unknown, the request was not applied.
func (u *upstream) post(
	ctx context.Context, address, path string, header http.Header, body []byte,
) (*http.Response, error) {
	conn, err := u.links.To(rpc.Peer{Address: address}, u.config.Credentials)
	if err != nil {
		return nil, err
	}
	response, err := conn.Post(ctx, path, header, body)
	switch {
	case rpc.IsDialError(err):
		return nil, core.Errorf(core.Unavailable, "the agent of node %s cannot reach a controller at %s: %v",
			u.config.Node, strings.Join(u.controllers(), ", "), err)
	case err != nil && conn.RequiresTLS(ctx):
		return nil, core.Errorf(core.Denied,
			"not authenticated: controller %s requires TLS; configure a certificate for the agent of node %s",
			address, u.config.Node)
	case err != nil:
		if ctx.Err() == nil {
			u.prefer(u.after(address))
		}
		return nil, core.Errorf(core.Unknown,
			"connection from node %s to controller %s lost, outcome unknown: %v", u.config.Node, address, err)
	case response.Header.Get(rpc.NodeSupportHeader) == "":
		_ = response.Body.Close()
		return nil, core.Errorf(core.Denied, `not authenticated: controller %s is too old to accept users from the `+
			`agent of node %s; upgrade the controllers, or run "rowel login"`, address, u.config.Node)
	}
	return response, nil
}

func (u *upstream) controllers() []string {
	if u.config.Discovered != nil {
		return u.config.Discovered()
	}
	return u.config.Controllers
}

func (u *upstream) addresses() []string {
	u.mu.Lock()
	defer u.mu.Unlock()
	return append([]string{u.current}, u.controllers()...)
}

func (u *upstream) prefer(address string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.current = address
}

// after returns the configured controller that follows an address.
func (u *upstream) after(address string) string {
	all := u.controllers()
	return all[(slices.Index(all, address)+1)%len(all)]
}
