// Package slurmrest serves Slurm's REST API for "rowel web". Its records come from the same code as
// the Slurm commands' --json. It reaches the cluster only through the caller's client, and keeps only recent job lists.
package slurmrest

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmerr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmschema"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

type object = slurmfmt.Object

// Handler serves /slurm/, /slurmdb/ and /openapi. An error of authenticate is answered with 401 if its kind is Denied,
// with 429 if it is Exhausted, and otherwise with 502. The caller bounds request bodies and owns the clients.
func Handler(authenticate func(*http.Request) (*client.Client, client.Identity, error)) http.Handler {
	all := routes()
	description, lists := sync.OnceValue(func() object { return describe(all) }), new(listCache)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		from, caller, err := authenticate(r)
		c := &call{Request: r, client: from, caller: caller, now: time.Now(), body: object{}, lists: lists}
		path := strings.TrimSuffix(r.URL.Path, "/")
		pattern, v := splitVersion(path)
		c.version = cmp.Or(v, slurmschema.Newest)
		found, methods := findRoute(all, v, r.Method, pattern)
		if slices.Contains(descriptionPaths, path) {
			methods = []string{http.MethodGet}
		}
		switch {
		case err != nil && core.KindOf(err) == core.Denied:
			w.Header().Set("WWW-Authenticate", "Bearer")
			writeText(w, http.StatusUnauthorized, "Authentication failure\n"+err.Error())
		case err != nil && core.KindOf(err) == core.Exhausted:
			c.respond(w, found, failure{err, slurmerr.RateLimited})
		case err != nil:
			c.respond(w, found, failure{err, slurmerr.Unreachable})
		case len(methods) == 0:
			writeText(w, http.StatusNotFound, fmt.Sprintf("not found: /openapi/v3 lists the paths of versions %s to %s",
				slurmschema.Oldest, slurmschema.Newest))
		case !slices.Contains(methods, r.Method):
			w.Header().Set("Allow", strings.Join(methods, ", "))
			writeText(w, http.StatusMethodNotAllowed, "method not allowed: use "+strings.Join(methods, " or "))
		case found.serve == nil:
			writeJSON(w, http.StatusOK, nil, description())
		default:
			c.name, _ = found.match(pattern)
			c.respond(w, found, c.run(found))
		}
	})
}

// call is one request and its response.
type call struct {
	*http.Request
	client   *client.Client
	caller   client.Identity
	settings core.SlurmSettings
	now      time.Time
	version  version
	name     string // the variable part of the path
	query    values
	lists    *listCache

	body     object
	warnings []string
}

func (c *call) warn(text string) { c.warnings = append(c.warnings, text) }

func (c *call) run(r route) (err error) {
	if c.settings, err = c.client.SlurmSettings(c.Context()); err != nil {
		return err
	}
	if c.query, err = parseQuery(c.URL.RawQuery, r.parameters); err != nil {
		return failure{err, slurmerr.InvalidQuery}
	}
	if r.request == "" && r.method != http.MethodPost {
		if body, err := io.ReadAll(c.Body); err != nil {
			return failure{err, slurmerr.Unparsable}
		} else if text := string(bytes.TrimSpace(body)); text != "" && text != "{}" {
			return invalidf("unexpected request body: give the parameters of %s in the URL", r.method)
		}
	}
	if c.query.has("update_time") && r.path != jobsPath {
		c.warn("update_time: Rowel records the last change only for the list of jobs, so the response is complete")
	}
	result, err := r.serve(c)
	if err == nil && r.key != "" {
		c.body[r.key] = result
	}
	return err
}
