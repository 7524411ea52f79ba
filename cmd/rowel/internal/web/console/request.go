package console

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/web/auth"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// request is one HTTP request, and the root of every template.
type request struct {
	console *console
	w       http.ResponseWriter
	http    *http.Request
	ctx     context.Context
	age     time.Duration // of the oldest result that may be outdated

	sortable []string // the columns of the page's list

	Now    time.Time
	Caller *auth.Caller         // nil: not signed in
	Status *wire.StatusResponse // shared: its user is not the caller
	Live   bool                 // the page updates itself
	Notes  []string             // about parts that are missing
	Page   any
}

// Param returns a parameter of the query or the form.
func (r *request) Param(name string) string { return strings.TrimSpace(r.http.Form.Get(name)) }

// maxUploadBytes bounds a multipart form. It holds the largest script that sbatch accepts, with browsers' line ends.
const maxUploadBytes = 6 << 20

// parseUpload adds the fields of a multipart form to the parameters. Unlike other forms, it is read only after
// authentication, so it can be large.
func (r *request) parseUpload() error {
	if err := r.http.ParseMultipartForm(maxUploadBytes); err != nil && !errors.Is(err, http.ErrNotMultipart) {
		return core.Errorf(core.Invalid, "invalid request: %w", err)
	}
	return nil
}

// With returns the address of this page with one parameter changed.
func (r *request) With(name string, value any) string {
	query := r.http.URL.Query()
	query.Del("page")
	query.Set(name, fmt.Sprint(value))
	maps.DeleteFunc(query, func(key string, values []string) bool { return key == "done" || values[0] == "" })
	return (&url.URL{Path: r.console.Root + r.http.URL.Path, RawQuery: query.Encode()}).String()
}

// Section returns the first element of the path.
func (r *request) Section() string { return strings.Split(r.http.URL.Path, "/")[1] }

// Done describes the action that led to this page.
func (r *request) Done() string {
	return map[string]string{
		"cancel": "The job was cancelled.", "hold": "The job is held.", "release": "The job was released.",
		"requeue": "The job was requeued.", "drain": "The node takes no new jobs.", "resume": "The node was resumed.",
		"rollback": "The plugin was rolled back.",

		"submit": "The job was submitted.", "requeue-failed": "The failed elements were requeued.",
		"resubmit-failed": "The failed elements that could not be requeued were submitted as this new array. " +
			"Any others were requeued.",
	}[r.Param("done")]
}

// Is reports whether the caller has at least a role. It only decides what to offer; the controller authorizes.
func (r *request) Is(role string) (bool, error) {
	least, err := core.ParseRole(role)
	return r.Caller.Role >= least, err
}

// redirect takes an address within the console, without Root.
func (r *request) redirect(to string) error {
	http.Redirect(r.w, r.http, r.console.Root+to, http.StatusSeeOther)
	return nil
}

func (r *request) render(status int, name string, page any) error {
	r.Page = page
	var body bytes.Buffer
	if err := r.console.templates[name].Execute(&body, r); err != nil {
		r.console.Logger.Error("page not rendered", "page", name, "error", err)
		return core.Errorf(core.Internal, "internal error: see the log of rowel web")
	}
	h, tag := r.w.Header(), fmt.Sprintf(`"%.16x"`, sha256.Sum256(body.Bytes()))
	h.Set("Content-Type", "text/html; charset=utf-8")
	h.Set("ETag", tag)
	h.Set("Rowel-Age", strconv.Itoa(int(r.age.Seconds())))
	if status == http.StatusOK && r.http.Header.Get("If-None-Match") == tag {
		r.w.WriteHeader(http.StatusNotModified)
		return nil
	}
	r.w.WriteHeader(status)
	_, _ = r.w.Write(bytes.ToValidUTF8(body.Bytes(), []byte("\ufffd"))) // fails only if the browser has left
	return nil
}

type errorPage struct {
	status        int
	Title, Remedy string
}

// errorPageOf returns false if the cluster did not answer.
func errorPageOf(err error) (errorPage, bool) {
	page, known := map[core.Kind]errorPage{
		core.NotFound:  {http.StatusNotFound, "Not found", "Check the address, or search the lists of jobs and nodes."},
		core.Denied:    {http.StatusForbidden, "Permission denied", "Sign in as another user, or ask an administrator."},
		core.Invalid:   {http.StatusBadRequest, "Invalid request", "Go back and correct it."},
		core.Conflict:  {http.StatusConflict, "Not possible now", "Go back to see the current state."},
		core.Exhausted: {http.StatusTooManyRequests, "Too many requests", "Wait a moment and try again."},
		core.Internal:  {http.StatusInternalServerError, "Internal error", "Tell an administrator."},
	}[core.KindOf(err)]
	if !known {
		page = errorPage{http.StatusServiceUnavailable, "The cluster does not answer", "Running jobs continue. Check the controllers with “rowel status”."}
	}
	return page, known
}

func (r *request) fail(err error) {
	page, answered := errorPageOf(err)
	if !answered {
		r.Live = r.http.Method == http.MethodGet && r.Section() != "login"
	}
	if _, tooLarge := errors.AsType[*http.MaxBytesError](err); tooLarge {
		page.status = http.StatusRequestEntityTooLarge
	}
	_ = r.render(page.status, "error", map[string]any{"Kind": page, "Message": err.Error()}) // it logs
}

const pageSize = 50

// Pager is the position in a long list.
type Pager struct{ First, Last, Total, Previous, Next int }

func paginate[T any](r *request, all []T) ([]T, Pager) {
	number, _ := strconv.Atoi(r.Param("page"))
	number = max(1, min(number, (len(all)+pageSize-1)/pageSize))
	p := Pager{First: (number-1)*pageSize + 1, Last: min(number*pageSize, len(all)), Total: len(all), Previous: number - 1}
	if p.Last < p.Total {
		p.Next = number + 1
	}
	return all[p.First-1 : p.Last], p
}

// search returns a test for lower-case text that has every word of the parameter q.
func (r *request) search() func(text string) bool {
	words := strings.Fields(strings.ToLower(fmt.Sprintf("%.200s", r.Param("q"))))
	return func(text string) bool {
		return !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(text, word) })
	}
}
