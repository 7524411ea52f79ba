package e2e

import (
	"fmt"
	"html"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/oidc/oidctest"
)

// checkServiceToken needs the account daemon to be an admin, and a partition.
func (w *webServer) checkServiceToken() {
	_, plain := w.token(client.TokenRequest{Name: "root"})
	w.want(401, "--acts-for users", restPing, "X-Slurm-User-Token: "+plain, "X-Slurm-User-Name: bin")
	id, secret := w.token(client.TokenRequest{Name: "root", Most: "admin", ActsFor: core.ActsForUsers})
	if list := w.cluster.admin("token", "list"); strings.Count(list, "user root (acts for users)") != 1 {
		w.t.Errorf("token list:\n%s", list)
	}
	token := "X-Slurm-User-Token: " + secret
	const submit = `POST /slurm/v0.0.42/job/submit {"job":{"script":"#!/bin/sh","name":"of-bin","hold":true,` +
		`"current_working_directory":"/","environment":["A=b"]}}`
	w.want(200, `"job_id"`, submit, token, "X-Slurm-User-Name: bin", "Content-Type: application/json")
	for _, name := range []string{"", "root"} {
		w.want(500, "name a user other than root", submit, token, "X-Slurm-User-Name: "+name, "Content-Type: application/json")
	}
	if jobs := w.cluster.admin("squeue", "-h", "-n", "of-bin", "-o", "%u"); jobs != "bin\n" {
		w.t.Errorf("the job belongs to %q", jobs)
	}
	w.want(200, "permission denied", "DELETE /slurm/v0.0.42/job/1", token, "X-Slurm-User-Name: bin")
	w.want(200, "!permission denied", "DELETE /slurm/v0.0.42/job/1", token, "X-Slurm-User-Name: daemon")
	w.want(401, "no account", restPing, token, "X-Slurm-User-Name: no-such-user")
	if audit := w.cluster.admin("audit"); !regexp.MustCompile(`daemon +web via 127.0.0.1, token ` + id + ` of root +JobService.Cancel`).MatchString(audit) {
		w.t.Errorf("the audit log does not name both:\n%s", audit)
	}
	w.awaitMatch(`user=bin method=POST path=/slurm/v0.0.42/job/submit .* by=root`)
	w.cluster.admin("token", "revoke", id)
	w.want(401, "revoked", restPing, token, "X-Slurm-User-Name: bin")
}

func (w *webServer) awaitMatch(pattern string) {
	eventually(w.t, hangTimeout, "the log has "+pattern, func() bool { return regexp.MustCompile(pattern).MatchString(w.log.String()) })
}

// checkBehindProxy signs in below a path prefix with a session that renews, and follows every link.
func checkBehindProxy(t *testing.T, c *cluster, issuer *oidctest.Issuer, oidc string) {
	const prefix, forwarded = "/hpc/rowel", "X-Forwarded-For: 198.51.100.1, 192.0.2.7"
	w := c.startWeb(fmt.Sprintf("url = %q\ntrusted_proxies = [\"127.0.0.0/8\"]\noidc_scopes = [\"offline_access\"]\noidc_parameters = [\"prompt=consent\"]",
		"https://hpc.example.org"+prefix), oidc)
	w.http.Jar, _ = cookiejar.New(nil)
	atProvider, _ := w.want(303, "", "GET "+prefix+"/login/oidc?next=/jobs").Location()
	if q := atProvider.Query(); q.Get("scope") != "openid offline_access" || q.Get("prompt") != "consent" {
		t.Errorf("the authorization request is %s", atProvider)
	}
	back, err := w.http.Get(atProvider.String())
	if err != nil {
		t.Fatal(err)
	}
	back.Body.Close()
	signedIn := w.want(303, "", "GET "+strings.TrimPrefix(back.Header.Get("Location"), "https://hpc.example.org"), forwarded)
	if to := signedIn.Header.Get("Location"); to != prefix+"/jobs" {
		t.Errorf("the sign-in leads to %s", to)
	}
	w.awaitMatch(`user=nobody method=GET path=/hpc/rowel/login/callback status=303 addr=192.0.2.7 .* proxy=`)
	w.want(401, "Sign in", "GET /jobs") // the cookies stay below the prefix

	address, _ := url.Parse(w.url + prefix)
	for _, cookie := range w.http.Jar.Cookies(address) {
		if cookie.Path = prefix; strings.HasSuffix(cookie.Name, "session-0") {
			cookie.Value = issuer.Token(map[string]any{"exp": 1})
		} else if strings.Contains(cookie.Name, "session") {
			cookie.MaxAge = -1
		}
		w.http.Jar.SetCookies(address, []*http.Cookie{cookie})
	}
	issuer.Down.Store(true)
	w.want(503, "cannot renew", "GET "+prefix)
	issuer.Down.Store(false)
	if renewed := w.want(200, "nobody <small>", "GET "+prefix).Cookies(); len(renewed) != 2 {
		t.Errorf("the renewal set %d cookies", len(renewed))
	}

	_, admin := w.token(client.TokenRequest{Name: "daemon"})
	links := regexp.MustCompile(` (href|src|action|data-source)="([^"#][^"]*)"`)
	seen := map[string]bool{}
	for pages := []string{prefix + "/", prefix + "/jobs?state=finished"}; len(pages) > 0; pages = pages[1:] {
		response, body, err := w.do("GET "+pages[0], "Authorization: Bearer "+admin)
		if err != nil || response.StatusCode != 200 {
			t.Fatalf("%s: %v\n%.2000s", pages[0], err, body)
		}
		for _, link := range links.FindAllStringSubmatch(body, -1) {
			path, _, _ := strings.Cut(link[2], "?")
			if !strings.HasPrefix(path, prefix+"/") {
				t.Errorf("%s links to %s", pages[0], link[2])
			} else if !seen[path] && (link[1] == "href" || link[1] == "src") && !strings.HasSuffix(path, "/output") {
				seen[path], pages = true, append(pages, html.UnescapeString(link[2]))
			}
		}
	}
	if !seen[prefix+"/jobs/2"] {
		t.Errorf("only these pages were found: %v", seen)
	}
	w.want(303, "", "POST "+prefix+"/jobs/2/release", "Authorization: Bearer "+admin, "Origin: https://hpc.example.org", forwarded)
	if audit := c.admin("audit"); !regexp.MustCompile(`web via 127.0.0.1, client 192.0.2.7 +JobService.Release`).MatchString(audit) {
		t.Errorf("the audit log lacks the client's address:\n%s", audit)
	}
	w.want(303, "", "POST "+prefix+"/logout")
	if left := w.http.Jar.Cookies(address); len(left) > 0 {
		t.Errorf("signing out leaves %s", left[0].Name)
	}
}
