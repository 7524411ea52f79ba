package web

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"github.com/hashicorp/go-hclog"
)

// maxLoggedBytes limits each value that the client chooses.
const maxLoggedBytes = 256

// accessRecord is a ResponseWriter that collects one line of the access log. Only its request's goroutine uses it.
type accessRecord struct {
	http.ResponseWriter
	began  time.Time
	user   string // empty: not authenticated
	status int    // 0: the default
}

type accessRecordKey struct{}

func recordAccess(w http.ResponseWriter, r *http.Request) (*accessRecord, *http.Request) {
	record := &accessRecord{ResponseWriter: w, began: time.Now()}
	return record, r.WithContext(context.WithValue(r.Context(), accessRecordKey{}, record))
}

// recordUser names the authenticated user of the request that ctx belongs to.
func recordUser(ctx context.Context, user string) {
	ctx.Value(accessRecordKey{}).(*accessRecord).user = user
}

func (a *accessRecord) WriteHeader(status int) {
	a.status = cmp.Or(a.status, status)
	a.ResponseWriter.WriteHeader(status)
}

// Unwrap lets an http.ResponseController flush the response.
func (a *accessRecord) Unwrap() http.ResponseWriter { return a.ResponseWriter }

// log omits the query, which can hold a token.
func (a *accessRecord) log(logger hclog.Logger, level hclog.Level, r *http.Request) {
	cut := func(s string) string { return s[:min(len(s), maxLoggedBytes)] }
	logger.Log(level, "request", "user", a.user, "method", cut(r.Method), "path", cut(r.URL.EscapedPath()),
		"status", cmp.Or(a.status, http.StatusOK), "addr", r.RemoteAddr, "duration", time.Since(a.began).Round(time.Millisecond))
}
