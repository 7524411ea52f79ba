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
	by     string // the owner of the token, if that acts for user
	client string // the address that a trusted proxy reports; empty: none
	status int    // 0: the default
}

type accessRecordKey struct{}

func recordAccess(w http.ResponseWriter, r *http.Request, trusted proxies) (*accessRecord, *http.Request) {
	record := &accessRecord{ResponseWriter: w, began: time.Now(), client: trusted.clientOf(r)}
	return record, r.WithContext(context.WithValue(r.Context(), accessRecordKey{}, record))
}

func recordOf(request context.Context) *accessRecord {
	return request.Value(accessRecordKey{}).(*accessRecord)
}

// accept names the authenticated user. An earlier one acts for this one.
func (a *accessRecord) accept(user string) {
	if a.user != user {
		a.by, a.user = a.user, user
	}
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
	facts := []any{
		"user", a.user, "method", cut(r.Method), "path", cut(r.URL.EscapedPath()), "status", cmp.Or(a.status, http.StatusOK),
		"addr", cmp.Or(a.client, r.RemoteAddr), "duration", time.Since(a.began).Round(time.Millisecond),
	}
	if a.by != "" {
		facts = append(facts, "by", a.by)
	}
	if a.client != "" {
		facts = append(facts, "proxy", r.RemoteAddr)
	}
	logger.Log(level, "request", facts...)
}
