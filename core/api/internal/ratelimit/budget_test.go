package ratelimit

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
)

func TestBudgetIsSharedByConcurrentRequests(t *testing.T) {
	var budget Budget
	send := func(size int, encoding string, fits bool) (release func()) {
		t.Helper()
		r := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(strings.Repeat("x", size)))
		r.Header.Set("Content-Encoding", encoding)
		release = budget.Charge(r, 10_000)
		if _, err := io.ReadAll(r.Body); (err == nil) != fits || err != nil && core.KindOf(rpc.FromStatus(err)) != core.Exhausted {
			t.Errorf("%d bytes, %q: %v", size, encoding, err)
		}
		return release
	}
	first := send(6000, "", true)
	send(4001, "", false)()
	send(4000, "identity", true)()
	send(100, "gzip", false)()
	first()
	send(100, "gzip", true)()
	send(10_001, "", false)()
	if used := budget.used.Load(); used != 0 {
		t.Errorf("%d bytes remain charged", used)
	}
}

func TestOneCallerLeavesHalfOfTheBudget(t *testing.T) {
	var limiter Limiter
	var budget Budget
	send := func(user string) error {
		request, _ := limiter.Begin(user, Limits{Rate: 100, Requests: 100}, nil)
		r := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(strings.Repeat("x", 20<<10)))
		r.Header.Set("Content-Encoding", "gzip") // it counts as a whole message
		request.ChargeShare(r, 4*rpc.MaxMessageBytes)
		budget.Charge(r, 4*rpc.MaxMessageBytes)
		_, err := io.ReadAll(r.Body)
		return err
	}
	for i := range 4 {
		if err := send("ann"); (err == nil) != (i < 2) {
			t.Errorf("request %d of ann: %v", i, err)
		}
	}
	if err := send("bob"); err != nil {
		t.Errorf("bob: %v", err)
	}
}
