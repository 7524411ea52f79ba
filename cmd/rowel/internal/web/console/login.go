package console

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/web/auth"
	"github.com/rowelhq/rowel/core"
)

// A session is its credential, in cookies that scripts cannot read.
const (
	sessionCookie = "session"
	refreshCookie = "refresh"
	oidcCookie    = "signin"

	cookieBytes = 3800 // browsers allow 4,096 with the name
	cookieParts = 5
)

// cookieName includes the port, which browsers disregard. They allow the prefix __Host- only for the path "/".
func (r *request) cookieName(kind string, part int) string {
	name := fmt.Sprintf("rowel%s-%s-%d", (&url.URL{Host: r.http.Host}).Port(), kind, part)
	switch {
	case r.console.Root != "" && r.console.Secure:
		return "__Secure-" + name
	case r.console.Secure:
		return "__Host-" + name
	}
	return name
}

func (r *request) cookie(kind string) (value string) {
	for part := range cookieParts {
		if c, err := r.http.Cookie(r.cookieName(kind, part)); err == nil {
			value += c.Value
		}
	}
	value, _ = url.QueryUnescape(value)
	return value
}

// setCookie deletes the cookie for an empty value.
func (r *request) setCookie(kind, value string) {
	value = url.QueryEscape(value)
	for part := range cookieParts {
		c := &http.Cookie{
			Name: r.cookieName(kind, part), Value: value[:min(len(value), cookieBytes)],
			Path: cmp.Or(r.console.Root, "/"), HttpOnly: true, Secure: r.console.Secure, SameSite: http.SameSiteLaxMode,
		}
		if value = value[len(c.Value):]; c.Value == "" {
			if _, err := r.http.Cookie(c.Name); err != nil {
				continue
			}
			c.MaxAge = -1
		}
		http.SetCookie(r.w, c)
	}
}

func (r *request) setSession(s auth.Session) {
	r.setCookie(sessionCookie, s.Token)
	r.setCookie(refreshCookie, s.Refresh)
}

// credential returns the request's token, or "". It renews a session that is due.
func (r *request) credential() (string, error) {
	if token := auth.Bearer(r.http); token != "" {
		return token, nil
	}
	held := auth.Session{Token: r.cookie(sessionCookie), Refresh: r.cookie(refreshCookie)}
	current, err := r.console.Provider.Renew(r.ctx, held)
	if current != held {
		r.setSession(current)
	}
	return current.Token, err
}

// localPath returns an address on this server, so that a link cannot redirect elsewhere.
func localPath(address string) string {
	u, err := url.Parse(address)
	if err != nil {
		return "/"
	}
	return (&url.URL{Path: path.Clean("/" + u.Path), RawQuery: u.RawQuery}).String()
}

func (r *request) renderLogin(status int, next string, problem error) error {
	r.w.Header().Set("WWW-Authenticate", "Bearer")
	return r.render(status, "login", map[string]any{"Next": localPath(next), "Problem": problem, "OIDC": r.console.Provider != nil})
}

// showLogin accepts the link of "rowel dev". If a web page made the browser open it, the user must confirm.
func showLogin(r *request) error {
	if site := r.http.Header.Get("Sec-Fetch-Site"); r.LinkToken() != "" && (site == "" || site == "none") {
		return submitLogin(r)
	}
	return r.renderLogin(http.StatusOK, r.Param("next"), nil)
}

// LinkToken returns the token in the address. Only loopback accepts one, because proxies log addresses.
func (r *request) LinkToken() string {
	if r.console.Secure {
		return ""
	}
	return r.http.URL.Query().Get("token")
}

func submitLogin(r *request) error {
	return r.signIn(auth.Session{Token: r.Param("token")}, r.Param("next"))
}

func (r *request) signIn(session auth.Session, next string) error {
	caller, err := r.console.Users.Token(r.ctx, session.Token)
	if core.KindOf(err) == core.Denied {
		return r.renderLogin(http.StatusUnauthorized, next, err)
	} else if err != nil {
		return err
	}
	r.console.Logger.Info("user signed in", "user", caller.User, "addr", r.http.RemoteAddr)
	r.setSession(session)
	return r.redirect(localPath(next))
}

func logout(r *request) error {
	r.setSession(auth.Session{})
	return r.redirect("/login")
}

func (r *request) callback() string {
	scheme := "http://"
	if r.console.Secure {
		scheme = "https://"
	}
	return cmp.Or(r.console.URL, scheme+r.http.Host) + "/login/callback"
}

func beginOIDC(r *request) error {
	if r.console.Provider == nil {
		return errNoPage
	}
	address, secret, err := r.console.Provider.Begin(r.ctx, r.callback())
	if err != nil {
		return r.renderLogin(http.StatusBadGateway, r.Param("next"), err)
	}
	r.setCookie(oidcCookie, fmt.Sprintf("%s %.1000s", secret, localPath(r.Param("next"))))
	http.Redirect(r.w, r.http, address, http.StatusSeeOther)
	return nil
}

func finishOIDC(r *request) error {
	if r.console.Provider == nil {
		return errNoPage
	}
	secret, next, _ := strings.Cut(r.cookie(oidcCookie), " ")
	r.setCookie(oidcCookie, "")
	session, err := r.console.Provider.Finish(r.ctx, r.callback(), secret, r.http.Form)
	if err != nil {
		return r.renderLogin(http.StatusUnauthorized, next, err)
	}
	return r.signIn(session, next)
}
