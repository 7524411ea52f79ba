package ratelimit

import (
	"io"
	"net/http"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
)

// Limits is how much of a controller one caller may take up.
type Limits struct {
	Rate        rate.Limit // requests per second; bursts of twice as many are allowed
	Requests    int        // concurrent requests
	Connections int        // open connections; 0 means they are not counted
	Bytes       int        // total body size of concurrent requests
}

const (
	maxVisitors = 10_000           // that are remembered without anything under way
	IOTimeout   = 30 * time.Second // for a request's body to arrive, and for each part of an answer to be taken
)

// visitors knows what each caller takes up at the moment.
type Limiter struct {
	mu    sync.Mutex
	known map[string]*visitor // guarded by mu; by user, agent, or machine of strangers
}

// visitor is one caller. All of it is guarded by the visitors' mu.
type visitor struct {
	name    string
	allowed Limits
	pace    *rate.Limiter
	took    Limits // its rate says nothing
}

// visit is a request under way.
type Request struct {
	visitors *Limiter
	visitor  *visitor // nil: it has no bounds
	bytes    int      // of its body that have arrived
}

// begin notes a request and returns an Exhausted error if it is one too many. The visit is to
// be ended either way.
func (v *Limiter) Begin(name string, allowed Limits, admit func(closed func())) (*Request, error) {
	v.mu.Lock()
	who := v.find(name, allowed)
	who.took.Requests++
	begun := &Request{visitors: v, visitor: who}
	newcomer := who.allowed.Connections > 0 && admit != nil
	err := who.tooMuch(newcomer)
	if newcomer && err == nil {
		who.took.Connections++
	}
	v.mu.Unlock()
	if newcomer && err == nil {
		admit(func() { v.free(who, Limits{Connections: 1}) })
	}
	return begun, err
}

// tooMuch returns why a request that is counted already, on a connection that is or is not,
// goes beyond what the visitor is allowed.
func (w *visitor) tooMuch(newcomer bool) error {
	switch {
	case !w.pace.Allow():
		return core.Errorf(core.Exhausted, "%s asks more than %v times a second: ask less often, or for more at once", w.name, w.allowed.Rate)
	case w.took.Requests > w.allowed.Requests:
		return core.Errorf(core.Exhausted, "%s has %d requests under way already: wait for some of them", w.name, w.allowed.Requests)
	case newcomer && w.took.Connections >= w.allowed.Connections:
		return core.Errorf(core.Exhausted, "%s has %d connections already: close some, or use them for more than one request", w.name, w.allowed.Connections)
	}
	return nil
}

// find returns who an identity is. The caller holds the lock.
func (v *Limiter) find(name string, allowed Limits) *visitor {
	if who := v.known[name]; who != nil {
		return who
	}
	if v.known == nil {
		v.known = map[string]*visitor{}
	}
	if len(v.known) >= maxVisitors {
		for name, who := range v.known {
			if who.took == (Limits{}) {
				delete(v.known, name)
			}
		}
	}
	who := &visitor{name: name, allowed: allowed, pace: rate.NewLimiter(allowed.Rate, 2*int(allowed.Rate))}
	v.known[name] = who
	return who
}

func (v *Limiter) free(who *visitor, what Limits) {
	v.mu.Lock()
	defer v.mu.Unlock()
	who.took.Requests -= what.Requests
	who.took.Connections -= what.Connections
	who.took.Bytes -= what.Bytes
}

// end frees what the request took up.
func (v *Request) End() {
	if v != nil {
		v.visitors.free(v.visitor, Limits{Requests: 1, Bytes: v.bytes})
	}
}

// arrived notes bytes of the request's body.
func (v *Request) arrived(n int) error {
	v.visitors.mu.Lock()
	defer v.visitors.mu.Unlock()
	v.bytes += n
	v.visitor.took.Bytes += n
	if v.visitor.took.Bytes > v.visitor.allowed.Bytes {
		return rpc.ToStatus(core.Errorf(core.Exhausted, "the requests of %s that are under way have more than %d MiB: send less at once", v.visitor.name, v.visitor.allowed.Bytes>>20))
	}
	return nil
}

// serve has a request answered within the caller's bounds, and in time.
func (v *Request) Serve(next http.Handler, w http.ResponseWriter, r *http.Request) {
	if v == nil {
		next.ServeHTTP(w, r)
		return
	}
	control := http.NewResponseController(w)
	answer := &boundedAnswer{w, control}
	_ = control.SetReadDeadline(time.Now().Add(IOTimeout)) // a recorder has none
	defer answer.hurry()                                   // the last bytes go out when this has returned
	r.Body = &boundedBody{r.Body, v, control}
	next.ServeHTTP(answer, r)
}

// boundedBody is what a client sends.
type boundedBody struct {
	io.ReadCloser
	visit   *Request
	control *http.ResponseController
}

// Read reads what has arrived.
func (b *boundedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err == io.EOF {
		_ = b.control.SetReadDeadline(time.Time{}) // HTTP/1.1 goes on reading, to notice that the client is gone
	}
	if tooMuch := b.visit.arrived(n); tooMuch != nil {
		return n, tooMuch
	}
	return n, err
}

// boundedAnswer is what a client has to take in time.
type boundedAnswer struct {
	http.ResponseWriter
	control *http.ResponseController
}

// Write sends a part of the answer.
func (a *boundedAnswer) Write(p []byte) (int, error) {
	a.hurry()
	defer a.rest()
	return a.ResponseWriter.Write(p)
}

// Flush implements http.Flusher, which streams need.
func (a *boundedAnswer) Flush() {
	a.hurry()
	defer a.rest()
	_ = a.control.Flush() // the next write says what is wrong
}

// Unwrap is for http.ResponseController.
func (a *boundedAnswer) Unwrap() http.ResponseWriter { return a.ResponseWriter }

func (a *boundedAnswer) hurry() { _ = a.control.SetWriteDeadline(time.Now().Add(IOTimeout)) }
func (a *boundedAnswer) rest()  { _ = a.control.SetWriteDeadline(time.Time{}) }
