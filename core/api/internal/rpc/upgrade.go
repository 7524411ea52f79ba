package rpc

import (
	"context"
	"net"
	"net/http"
	"strings"
)

// DialHTTP1 opens an HTTP/1.1 connection, for a protocol upgrade. It also returns a request for the procedure, with the
// caller's credentials, that has not been sent.
func DialHTTP1(ctx context.Context, address string, o Options, procedure string) (net.Conn, *http.Request, error) {
	e, err := newEndpoint(strings.TrimSpace(address), o)
	if err != nil {
		return nil, nil, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, e.baseURL+procedure, nil)
	if err != nil {
		return nil, nil, err
	}
	request.Header.Set("Content-Type", "application/proto")
	newCredentials(e).setHeaders(request.Header)
	dial := e.dial
	if e.tls != nil {
		dial = dial.withTLS(e.tls, "http/1.1", handshakeTimeout)
	}
	conn, err := dial(ctx, "tcp", request.URL.Host)
	return conn, request, err
}
