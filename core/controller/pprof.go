package controller

import (
	"cmp"
	"fmt"
	"net/http"
	"runtime/pprof"
	"strconv"
	"time"

	"github.com/rowelhq/rowel/core/internal/chans"
)

const maxProfileSeconds = 600

// serveProfile answers /debug/pprof/{name} as `go tool pprof` expects. Importing net/http/pprof instead would add its
// routes to http.DefaultServeMux in every program that embeds a controller.
func serveProfile(w http.ResponseWriter, r *http.Request) {
	name := r.PathValue("name")
	seconds, err := strconv.Atoi(cmp.Or(r.FormValue("seconds"), "30"))
	switch profile := pprof.Lookup(name); {
	case name == "profile" && (err != nil || seconds < 1 || seconds > maxProfileSeconds):
		http.Error(w, fmt.Sprintf("invalid seconds: use 1 to %d", maxProfileSeconds), http.StatusBadRequest)
	case name == "profile":
		serveCPUProfile(w, r, time.Duration(seconds)*time.Second)
	case profile == nil:
		http.Error(w, "profile not found: use profile (CPU), heap, allocs or goroutine", http.StatusNotFound)
	case r.FormValue("seconds") != "":
		http.Error(w, "seconds applies only to the CPU profile: compare two others with pprof -diff_base", http.StatusBadRequest)
	default:
		debug, _ := strconv.Atoi(r.FormValue("debug")) // 0, the binary format, unless it is a number
		_ = profile.WriteTo(w, debug)                  // fails only if the client has left
	}
}

func serveCPUProfile(w http.ResponseWriter, r *http.Request, duration time.Duration) {
	// The server's timeouts are meant for scrapes. They cannot be extended on a connection that is closed anyway.
	deadline, control := time.Now().Add(duration+time.Minute), http.NewResponseController(w)
	_, _ = control.SetReadDeadline(deadline), control.SetWriteDeadline(deadline)
	if err := pprof.StartCPUProfile(w); err != nil {
		http.Error(w, err.Error(), http.StatusConflict)
		return
	}
	defer pprof.StopCPUProfile()
	chans.Await(r.Context(), time.After(duration))
}
