package ratelimit

import (
	"io"
	"net/http"
	"sync/atomic"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
)

// maxInflation is the highest compression ratio of gzip.
const maxInflation = 1032

// Budget limits the total body size of concurrent submissions of all callers. It counts bytes as they arrive, so a
// slow client holds only what it has sent. It refuses instead of waiting, because an unread body blocks the other
// requests of its HTTP/2 connection. The zero value is ready, and it is safe for concurrent use.
type Budget struct{ used atomic.Int64 }

// Charge makes r's body count against a limit until release is called. A compressed body counts as the most that it
// could expand to.
func (b *Budget) Charge(r *http.Request, limit int64) (release func()) {
	return b.charge(r, limit, "all users")
}

// ChargeShare is Budget.Charge for the caller's share of a limit: half of it, but at least one message. Call it first,
// so that a request beyond the share takes no more of the whole.
func (q *Request) ChargeShare(r *http.Request, limit int64) (release func()) {
	if q == nil {
		return func() {}
	}
	return q.caller.submissions.charge(r, max(limit/2, rpc.MaxMessageBytes), q.caller.name)
}

func (b *Budget) charge(r *http.Request, limit int64, whose string) (release func()) {
	body := &chargedBody{ReadCloser: r.Body, budget: b, limit: limit, whose: whose}
	for _, header := range [...]string{"Content-Encoding", "Grpc-Encoding"} {
		if encoding := r.Header.Get(header); encoding != "" && encoding != "identity" {
			body.compressed = true
		}
	}
	r.Body = body
	return body.release
}

type chargedBody struct {
	io.ReadCloser
	budget     *Budget
	limit      int64
	whose      string
	compressed bool
	read       int64
	charged    int64
	refusal    error
}

// Read fails once the budget is exceeded.
func (b *chargedBody) Read(p []byte) (int, error) {
	if b.refusal != nil {
		return 0, b.refusal
	}
	n, err := b.ReadCloser.Read(p)
	b.read += int64(n)
	charge := b.read
	if b.compressed {
		charge = max(charge, min(charge*maxInflation, rpc.MaxMessageBytes, b.limit))
	}
	more := charge - b.charged
	b.charged = charge
	if more == 0 || b.budget.used.Add(more) <= b.limit {
		return n, err
	}
	b.release() // at once, so that one of several large requests gets through
	// An HTTP/1.1 client that is still sending would see a broken connection instead of the refusal.
	_, _ = io.CopyN(io.Discard, b.ReadCloser, rpc.MaxMessageBytes)
	b.refusal = rpc.ToStatus(core.Refuse(core.Exhausted, "submission_bytes_limit", b.limit>>20, b.whose))
	return 0, b.refusal
}

func (b *chargedBody) release() {
	b.budget.used.Add(-b.charged)
	b.charged = 0
}
