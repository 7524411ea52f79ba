package rpc

import (
	"net/http"
	"strings"
	"sync"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// maxListBytes bounds a list of jobs after decompression. Compressed, it is within MaxMessageBytes.
const maxListBytes = 1 << 30

// LazyConn creates each generated client of a controller on first use. Creating all takes a tenth of a short command.
type LazyConn struct {
	*endpoint
	Clients
}

// NewLazyConn is like [NewConn].
func NewLazyConn(address string, o Options) (*LazyConn, error) {
	e, err := newEndpoint(strings.TrimSpace(address), o)
	if err != nil {
		return nil, err
	}
	e.credentials = newCredentials(e)
	c := &LazyConn{e, newClients(e)}
	// Each of these calls has an HTTP/1.1 connection. Controllers send no pings on it, so it stays open while this
	// process is stopped.
	c.AttachedJobService = sync.OnceValue(func() wireconnect.AttachedJobServiceClient {
		transport := &http.Transport{
			DialContext: e.dial, DialTLSContext: e.dial.withTLS(e.tls, "http/1.1", handshakeTimeout), DisableKeepAlives: true,
		}
		client := errorBodyClient{keyedClient{&http.Client{Transport: transport}, e.credentials}}
		return wireconnect.NewAttachedJobServiceClient(client, e.baseURL, e.optionsOf(wireconnect.AttachedJobServiceName)...)
	})
	return c, nil
}

func (e *endpoint) optionsOf(service string) []connect.ClientOption {
	options := []connect.ClientOption{connect.WithReadMaxBytes(MaxMessageBytes), connect.WithSendMaxBytes(MaxMessageBytes)}
	switch service {
	case wireconnect.JobServiceName:
		return append(options, connect.WithReadMaxBytes(maxListBytes))
	case wireconnect.CycleServiceName, wireconnect.DataServiceName: // compression would take CPU time from the leader's scheduler
		return append(options, connect.WithAcceptCompression("gzip", nil, nil))
	}
	return options
}

func lazily[C any](create func(connect.HTTPClient, string, ...connect.ClientOption) C, e *endpoint, service string) func() C {
	return sync.OnceValue(func() C {
		return create(errorBodyClient{keyedClient{e.client, e.credentials}}, e.baseURL, e.optionsOf(service)...)
	})
}
