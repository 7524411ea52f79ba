package slurmrest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmerr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmschema"
	"github.com/rowelhq/rowel/core"
)

// failure is an error with Slurm's code.
type failure struct {
	error
	code slurmerr.Code
}

func (f failure) Unwrap() error { return f.error }

func failf(code slurmerr.Code, format string, args ...any) error {
	return failure{fmt.Errorf(format, args...), code}
}

func invalidf(format string, args ...any) error { return failf(slurmerr.InvalidQuery, format, args...) }

func codeOf(err error) slurmerr.Code {
	if f, ok := errors.AsType[failure](err); ok {
		return f.code
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return slurmerr.TimedOut
	}
	return cmp.Or(slurmerr.Of(err), map[core.Kind]slurmerr.Code{
		core.Invalid: slurmerr.InvalidQuery, core.NotFound: slurmerr.InvalidJob, core.Denied: slurmerr.AccessDenied,
		core.NotLeader: slurmerr.Unreachable, core.Unavailable: slurmerr.Unreachable, core.Unknown: slurmerr.TimedOut,
		core.Exhausted: slurmerr.RateLimited,
	}[core.KindOf(err)], slurmerr.Unspecified)
}

// statusOf follows slurmrestd 24.11, which answers the controller's refusals with 500.
func statusOf(err error) int {
	if _, tooLarge := errors.AsType[*http.MaxBytesError](err); tooLarge {
		return http.StatusRequestEntityTooLarge
	}
	if errors.Is(err, errMediaType) {
		return http.StatusUnsupportedMediaType
	}
	return cmp.Or(map[slurmerr.Code]int{
		slurmerr.NoError: http.StatusOK, slurmerr.Unparsable: http.StatusBadRequest, slurmerr.InvalidJob: http.StatusNotFound,
		slurmerr.InvalidQuery: http.StatusUnprocessableEntity, slurmerr.RateLimited: http.StatusTooManyRequests,
		slurmerr.Unreachable: http.StatusBadGateway, slurmerr.TimedOut: http.StatusGatewayTimeout,
	}[codeOf(err)], http.StatusInternalServerError)
}

// respond completes the body and sends it. After an error it still has the members that Slurm's schema requires.
func (c *call) respond(w http.ResponseWriter, r route, err error) {
	status, failures := http.StatusOK, []object{}
	if err != nil {
		code := codeOf(err)
		status = statusOf(err)
		failures = []object{{"description": err.Error(), "error_number": code.Number, "error": code.Name, "source": r.operationID(c.version)}}
		if empty := r.emptyResult(); empty != nil {
			c.body[r.key] = empty
		}
	}
	response := r.responseType(c.version)
	if response.Member("last_update") != nil && c.body["last_update"] == nil {
		c.body["last_update"] = slurmfmt.Timestamp(c.now)
	}
	if response.Member("last_backfill") != nil {
		c.body["last_backfill"] = slurmfmt.Number(0)
	}
	c.body["meta"], c.body["errors"] = c.meta(r), failures
	c.body["warnings"] = view.List(c.warnings, func(text string) object {
		return object{"description": text, "source": r.operationID(c.version)}
	})
	writeJSON(w, status, response, c.body)
}

func (c *call) meta(r route) object {
	daemon, group := "slurmctld", ""
	if strings.HasPrefix(r.path, database) {
		daemon = "slurmdbd"
	}
	if c.caller.User != "" && c.caller.GID != math.MaxUint32 {
		group = slurmfmt.GroupName(c.caller.GID)
	}
	return object{
		"plugin": object{
			"type": "openapi/" + daemon, "name": "Rowel", "data_parser": "data_parser/" + c.version.String(),
			"accounting_storage": "accounting_storage/slurmdbd",
		},
		"client":  object{"source": c.RemoteAddr, "user": c.caller.User, "group": group},
		"command": []string{}, "slurm": slurmfmt.Release(c.version.Release(), c.settings.Name()),
	}
}

func writeText(w http.ResponseWriter, status int, text string) {
	w.Header().Set("Content-Type", "text/plain")
	w.WriteHeader(status)
	fmt.Fprintln(w, text)
}

func writeJSON(w http.ResponseWriter, status int, t *slurmschema.Type, body object) {
	w.Header().Set("Content-Type", "application/json") // Slurm-web refuses a charset
	w.WriteHeader(status)
	if t.Encode(w, body) == nil { // otherwise the client has gone
		fmt.Fprintln(w)
	}
}
