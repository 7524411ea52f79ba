package rpc

import (
	"net/http"
	"net/http/httptrace"
	"sync"
	"sync/atomic"
)

// sharedDial makes concurrent first requests use one HTTP/2 connection, where http.Transport would dial for each. It is
// for Unix sockets, which accept or refuse at once: over TCP, the waiting requests would time out twice.
type sharedDial struct {
	*http.Transport
	begun  atomic.Bool
	dialed chan struct{} // closed when the first request has a connection, or has failed
}

func newSharedDial(t *http.Transport) *sharedDial {
	return &sharedDial{Transport: t, dialed: make(chan struct{})}
}

// RoundTrip implements http.RoundTripper.
func (t *sharedDial) RoundTrip(r *http.Request) (*http.Response, error) {
	if t.begun.Swap(true) {
		select {
		case <-t.dialed:
		case <-r.Context().Done():
		}
		return t.Transport.RoundTrip(r)
	}
	release := sync.OnceFunc(func() { close(t.dialed) })
	defer release()
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { release() }}
	return t.Transport.RoundTrip(r.WithContext(httptrace.WithClientTrace(r.Context(), trace)))
}
