package controller

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestProfilesAreServedOnlyWhenEnabled(t *testing.T) {
	const gzip = "\x1f\x8b"
	for _, c := range []struct {
		enabled bool
		path    string
		status  int
		prefix  string
	}{
		{false, "heap", http.StatusNotFound, ""},
		{false, "profile?seconds=1", http.StatusNotFound, ""},
		{true, "heap", http.StatusOK, gzip},
		{true, "goroutine?debug=1", http.StatusOK, "goroutine profile"},
		{true, "profile?seconds=1", http.StatusOK, gzip},
		{true, "profile?seconds=601", http.StatusBadRequest, "invalid seconds"},
		{true, "cmdline", http.StatusNotFound, "profile not found"},
	} {
		response := httptest.NewRecorder()
		localRoutes(http.NotFoundHandler(), c.enabled).ServeHTTP(response, httptest.NewRequest("GET", "/debug/pprof/"+c.path, nil))
		if response.Code != c.status || !strings.HasPrefix(response.Body.String(), c.prefix) {
			t.Errorf("%s, enabled %v: %d %.40q, want %d %q", c.path, c.enabled, response.Code, response.Body, c.status, c.prefix)
		}
	}
}
