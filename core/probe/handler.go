package probe

import (
	"net/http"
	"strconv"
)

// Handler serves /livez and /readyz, on the probes' own port or mounted on another. GET and HEAD return 200 or 503 with
// one word of plain text. With ?verbose, the body has a line for each check.
func (p *Probe) Handler() http.Handler { return handler(p.current) }

func handler(answers func() *report) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("/"+string(Livez), func(w http.ResponseWriter, r *http.Request) {
		answers().live.write(w, r)
	})
	mux.HandleFunc("/"+string(Readyz), func(w http.ResponseWriter, r *http.Request) {
		answers().ready.write(w, r)
	})
	return mux
}

func (a answer) write(w http.ResponseWriter, r *http.Request) {
	header := w.Header()
	header.Set("Content-Type", "text/plain; charset=utf-8")
	header.Set("X-Content-Type-Options", "nosniff")
	header.Set("Cache-Control", "no-store")
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		header.Set("Allow", "GET, HEAD")
		w.WriteHeader(http.StatusMethodNotAllowed)
		return
	}
	body := string(a.word)
	if r.URL.Query().Has("verbose") {
		body = a.verbose
	}
	header.Set("Content-Length", strconv.Itoa(len(body)))
	if a.word != OK {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	if r.Method == http.MethodGet {
		// A failed write means that the client has disconnected.
		_, _ = w.Write([]byte(body))
	}
}
