// Package ratelimit limits the request rate, concurrent requests, connections and request bytes of each API caller,
// and times out slow clients. The server decides who a caller is and which limits apply.
package ratelimit

import (
	"io"
	"maps"
	"net/http"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/internal/lazymap"
)

// Limits are the limits of one caller.
type Limits struct {
	Rate        rate.Limit // requests per second; bursts of twice as many are allowed
	Requests    int        // concurrent requests
	Connections int        // open connections; 0 means they are not counted
	Bytes       int        // total body size of concurrent requests
}

// maxIdleCallers is the number of tracked callers at which the idle ones are forgotten.
const maxIdleCallers = 10_000

// IOTimeout is the time allowed for a request's body to arrive, and for each write of the response.
const IOTimeout = 30 * time.Second

// Limiter tracks the current usage of each caller. The zero value is ready, and it is safe for concurrent use.
type Limiter struct {
	mu      sync.Mutex
	callers map[string]*caller // by name; guarded by mu
}

// caller is the usage of one caller, guarded by Limiter.mu.
type caller struct {
	name   string
	limits Limits
	bucket *rate.Limiter
	used   Limits // Rate is unused

	submissions Budget
}

// Request is a request in progress. A nil Request has no limits.
type Request struct {
	limiter *Limiter
	caller  *caller
	bytes   int // body bytes read so far
}

// Begin counts a request of the named caller, and returns an Exhausted error if it exceeds a limit. The Request must
// be ended even then.
//
// Pass admit if the request's connection is not counted yet. If Begin counts it, it calls admit with the function to
// run when the connection closes.
func (l *Limiter) Begin(name string, limits Limits, admit func(closed func())) (*Request, error) {
	l.mu.Lock()
	c := l.find(name, limits)
	c.used.Requests++
	request := &Request{limiter: l, caller: c}
	newConn := c.limits.Connections > 0 && admit != nil
	err := c.exceeded(newConn)
	if newConn && err == nil {
		c.used.Connections++
	}
	l.mu.Unlock()
	if newConn && err == nil {
		admit(func() { l.free(c, Limits{Connections: 1}) })
	}
	return request, err
}

// exceeded returns an error if a request, already counted, or its new connection exceeds a limit.
func (c *caller) exceeded(newConn bool) error {
	switch {
	case !c.bucket.Allow():
		return core.Refuse(core.Exhausted, "rate_limit", c.name, c.limits.Rate)
	case c.used.Requests > c.limits.Requests:
		return core.Refuse(core.Exhausted, "concurrent_request_limit", c.name, c.limits.Requests)
	case newConn && c.used.Connections >= c.limits.Connections:
		return core.Refuse(core.Exhausted, "connection_limit", c.name, c.limits.Connections)
	}
	return nil
}

// find returns the named caller, creating it if needed. It requires mu.
func (l *Limiter) find(name string, limits Limits) *caller {
	if c := l.callers[name]; c != nil {
		return c
	}
	if len(l.callers) >= maxIdleCallers {
		maps.DeleteFunc(l.callers, func(_ string, c *caller) bool { return c.used == Limits{} })
	}
	c := &caller{name: name, limits: limits, bucket: rate.NewLimiter(limits.Rate, 2*int(limits.Rate))}
	lazymap.Set(&l.callers, name, c)
	return c
}

func (l *Limiter) free(c *caller, amount Limits) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c.used.Requests -= amount.Requests
	c.used.Connections -= amount.Connections
	c.used.Bytes -= amount.Bytes
}

// End releases the request's share of its caller's limits.
func (q *Request) End() {
	if q != nil {
		q.limiter.free(q.caller, Limits{Requests: 1, Bytes: q.bytes})
	}
}

// addBytes counts bytes of the request's body.
func (q *Request) addBytes(n int) error {
	q.limiter.mu.Lock()
	defer q.limiter.mu.Unlock()
	q.bytes += n
	q.caller.used.Bytes += n
	if q.caller.used.Bytes > q.caller.limits.Bytes {
		return rpc.ToStatus(core.Refuse(core.Exhausted, "request_bytes_limit", q.caller.name, q.caller.limits.Bytes>>20))
	}
	return nil
}

// Serve calls next, enforcing the byte limit and IOTimeout.
func (q *Request) Serve(next http.Handler, w http.ResponseWriter, r *http.Request) {
	if q == nil {
		next.ServeHTTP(w, r)
		return
	}
	control := http.NewResponseController(w)
	writer := &deadlineWriter{w, control}
	_ = control.SetReadDeadline(time.Now().Add(IOTimeout)) // not every ResponseWriter supports deadlines
	defer writer.setDeadline()                             // the final flush happens after Serve returns
	r.Body = &countingBody{r.Body, q, control}
	next.ServeHTTP(writer, r)
}

// countingBody counts a request's body against the byte limit.
type countingBody struct {
	io.ReadCloser
	request *Request
	control *http.ResponseController
}

// Read fails once the caller exceeds the byte limit.
func (b *countingBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err == io.EOF {
		_ = b.control.SetReadDeadline(time.Time{}) // HTTP/1.1 goes on reading, to notice that the client is gone
	}
	if exceeded := b.request.addBytes(n); exceeded != nil {
		return n, exceeded
	}
	return n, err
}

// deadlineWriter applies IOTimeout to each write of a response.
type deadlineWriter struct {
	http.ResponseWriter
	control *http.ResponseController
}

// Write fails if the client does not accept p in time.
func (w *deadlineWriter) Write(p []byte) (int, error) {
	w.setDeadline()
	defer w.clearDeadline()
	return w.ResponseWriter.Write(p)
}

// Flush implements http.Flusher, which streams need.
func (w *deadlineWriter) Flush() {
	w.setDeadline()
	defer w.clearDeadline()
	_ = w.control.Flush() // the next write reports the error
}

// Unwrap is for http.ResponseController.
func (w *deadlineWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w *deadlineWriter) setDeadline()   { _ = w.control.SetWriteDeadline(time.Now().Add(IOTimeout)) }
func (w *deadlineWriter) clearDeadline() { _ = w.control.SetWriteDeadline(time.Time{}) }
