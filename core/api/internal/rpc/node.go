package rpc

import (
	"bytes"
	"context"
	"net/http"
)

// The protocol in which an agent forwards the requests of its node's users.
const (
	// NodePrefix precedes the procedure in the URL. A controller that does not know the protocol therefore answers
	// 404, instead of running a user's request with the agent's permissions.
	NodePrefix = "/node"

	// NodeCallerHeader carries a NodeCaller as JSON.
	NodeCallerHeader = "Rowel-Node-Caller"

	// NodeSupportHeader is set in the responses of controllers that know the protocol.
	NodeSupportHeader = "Rowel-Node-Support"

	// AnyReplicaHeader says that the agent found no leader. Without it, a controller that cannot serve the request
	// as the leader answers 421 Misdirected Request, with LeaderHeader if it knows the leader.
	AnyReplicaHeader = "Rowel-Any-Replica"
)

// NodeCaller is an agent's claim about the process that sent a request.
type NodeCaller struct {
	Node string `json:"node"`          // ignored if the agent has an agent certificate
	UID  uint32 `json:"uid"`           // the highest value: the controller looks up User
	User string `json:"user"`          // empty: the node cannot look up the UID
	Web  bool   `json:"web,omitempty"` // the user presented a token that a portal signed
}

// Post sends one request with exactly these headers. The caller must close the response's body.
func (c *Conn) Post(ctx context.Context, path string, header http.Header, body []byte) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, c.baseURL, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.URL.Path, request.Header = path, header
	return c.client.Transport.RoundTrip(request)
}
