package nameservice

import (
	"context"
	"io"
	"net/http"
	"sync"
	"time"
)

// NewTransport returns a transport like http.DefaultTransport that finds hosts with [Host].
func NewTransport() *http.Transport {
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment}
	if standard, ok := http.DefaultTransport.(*http.Transport); ok {
		transport = standard.Clone()
	}
	var dialer Dialer
	dialer.Timeout = 30 * time.Second
	transport.DialContext = dialer.DialContext
	return transport
}

var sharedTransport = sync.OnceValue(NewTransport)

// TimedTransport limits each request, with the reading of its response, to this time. Unlike http.Client's Timeout,
// it does not count the lookup of the host.
type TimedTransport time.Duration

// RoundTrip implements http.RoundTripper.
func (limit TimedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	transport := sharedTransport()
	first := r.URL
	if proxy, err := transport.Proxy(r); err == nil && proxy != nil {
		first = proxy
	}
	_, _ = Host(r.Context(), first.Hostname()) // the dial has its result, or repeats its error
	ctx, cancel := context.WithTimeout(r.Context(), time.Duration(limit))
	response, err := transport.RoundTrip(r.WithContext(ctx))
	if err != nil {
		cancel()
		return nil, err
	}
	response.Body = timedBody{ReadCloser: response.Body, cancel: cancel}
	return response, nil
}

type timedBody struct {
	io.ReadCloser
	cancel context.CancelFunc
}

func (b timedBody) Close() error {
	defer b.cancel()
	return b.ReadCloser.Close()
}
