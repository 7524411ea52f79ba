// Package console renders the pages of "rowel web". A page is a function from API reads to the data of a template. It
// updates by being requested again; see docs/decisions/0025-web.md.
package console

import (
	"context"
	"embed"
	"html/template"
	"net/http"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/cmd/rowel/internal/web/auth"
	"github.com/rowelhq/rowel/cmd/rowel/internal/web/readcache"
	"github.com/rowelhq/rowel/core"
)

//go:embed templates static
var files embed.FS

// Styles returns the style sheet of the console's text, tables and plots. It loads nothing.
func Styles() []byte {
	sheet, _ := files.ReadFile("static/console.css") // it is embedded
	return sheet
}

const (
	pageTimeout  = 20 * time.Second
	maxFormBytes = 32 << 10
)

// Config is what the console needs.
type Config struct {
	Users    *auth.Authenticator
	Provider *auth.Provider // nil: sign-in by token only
	URL      string         // that users open; empty: the request's
	Root     string         // the path of URL, without a final slash; the handler gets requests without it
	Secure   bool           // users connect by HTTPS
	Logger   hclog.Logger
}

type console struct {
	Config
	cache     readcache.Cache
	templates map[string]*template.Template // by page
}

// New returns the console's handler. The caller must refuse cross-origin requests.
func New(config Config) http.Handler {
	c := &console{Config: config, templates: map[string]*template.Template{}}
	root := template.FuncMap{"root": func() string { return config.Root }}
	layout := template.New("layout.html").Funcs(functions()).Funcs(root)
	template.Must(layout.ParseFS(files, "templates/layout.html", "templates/parts.html"))
	pages, _ := files.ReadDir("templates") // it is embedded
	for _, page := range pages {
		if name := strings.TrimSuffix(page.Name(), ".html"); name != "layout" && name != "parts" {
			c.templates[name] = template.Must(template.Must(layout.Clone()).ParseFS(files, "templates/"+page.Name()))
		}
	}
	mux := http.NewServeMux()
	for _, group := range []routes{c.jobRoutes(), c.clusterRoutes(), c.openRoutes()} {
		for pattern, handler := range group {
			mux.Handle(pattern, handler)
		}
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		limit := int64(maxFormBytes)
		if strings.HasPrefix(r.Header.Get("Content-Type"), "multipart/form-data") {
			limit = maxUploadBytes
		}
		http.MaxBytesHandler(mux, limit).ServeHTTP(w, r)
	})
}

// routes has handlers by the patterns of http.ServeMux.
type routes map[string]http.HandlerFunc

func (c *console) openRoutes() routes {
	return routes{
		"GET /login":          c.open(showLogin),
		"POST /login":         c.open(submitLogin),
		"GET /login/oidc":     c.open(beginOIDC),
		"GET /login/callback": c.open(finishOIDC),
		"POST /logout":        c.open(logout),

		"GET /static/{file}": http.FileServerFS(files).ServeHTTP,
		"GET /":              c.open(func(*request) error { return errNoPage }),
	}
}

var errNoPage = core.Errorf(core.NotFound, "there is no such page")

// open serves anyone.
func (c *console) open(serve func(*request) error) http.HandlerFunc {
	return func(w http.ResponseWriter, from *http.Request) {
		ctx, cancel := context.WithTimeout(from.Context(), pageTimeout)
		defer cancel()
		r := &request{console: c, w: w, http: from, ctx: ctx, Now: time.Now()}
		if err := from.ParseForm(); err != nil {
			r.fail(core.Errorf(core.Invalid, "invalid request: %w", err))
		} else if err := serve(r); err != nil {
			r.fail(err)
		}
	}
}

// signedIn shows the sign-in form in place of the page unless the credential is valid now.
func (c *console) signedIn(serve func(*request) error) http.HandlerFunc {
	return c.open(func(r *request) error {
		next := "/"
		if r.http.Method == http.MethodGet {
			next = r.http.URL.RequestURI()
		}
		token, err := r.credential()
		if token == "" || core.KindOf(err) == core.Denied { // the cookies stay: another replica may have just renewed them
			return r.renderLogin(http.StatusUnauthorized, next, err)
		} else if err != nil {
			return err
		}
		if r.Caller, err = c.Users.Token(r.ctx, token); core.KindOf(err) == core.Denied {
			r.setSession(auth.Session{})
			return r.renderLogin(http.StatusUnauthorized, next, err)
		} else if err != nil {
			return err
		}
		return serve(r)
	})
}

func (c *console) page(name string, build func(*request) (any, error)) http.HandlerFunc {
	return c.signedIn(func(r *request) (err error) {
		if r.Status, err = r.status(); err != nil {
			return err
		}
		if r.Caller.Leader == "" {
			r.seekLeader()
		}
		data, err := build(r)
		if err != nil {
			return err
		}
		r.Live = true
		return r.render(http.StatusOK, name, data)
	})
}

// action makes a change, and sends the browser to the page that change returns.
func (c *console) action(change func(r *request, action string) (string, error)) http.HandlerFunc {
	return c.signedIn(func(r *request) error {
		action := r.http.PathValue("action")
		page, err := change(r, action)
		if err != nil {
			return err
		}
		c.cache.Invalidate()
		return r.redirect(page + "?done=" + action)
	})
}
