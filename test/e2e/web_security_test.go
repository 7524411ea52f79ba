package e2e

import (
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/oidc/oidctest"
)

const restPing = "GET /slurm/v0.0.42/ping"

func TestWebIsClosedByDefault(t *testing.T) {
	t.Parallel()
	c := (&cluster{t: t, dir: t.TempDir(), secure: newAuthority(t)}).form(3, "", "")
	c.admin("apply", "--yes", writeFile(t, c.dir, "spec.hcl", "partition \"main\" { default = true }\nrights {\nadmins = [\"root\"]\noperators = [\"olga\"]\nothers_jobs = \"hidden\"\n}", 0o644))
	w := c.startWeb("", "")
	w.settle()
	for _, user := range []string{"daemon", "bin"} {
		job := c.script("secret-of-"+user, "true")
		job.Spec.User, job.Spec.UID = user, core.DelegatedUID
		c.submit(job)
	}
	bearer := func(r client.TokenRequest) string { _, secret := w.token(r); return "Authorization: Bearer " + secret }
	brief, operator := bearer(client.TokenRequest{Name: "bin", Life: 3 * time.Second}), bearer(client.TokenRequest{Name: "olga"})
	id, secret := w.token(client.TokenRequest{Name: "daemon"})

	for _, line := range []string{
		"GET /", "GET /jobs", "GET /jobs/1", "GET /jobs/1/output", "GET /nodes", "GET /nodes/n", "GET /plugins", "GET /usage", "GET /openapi/v3",
		"GET /overview", "POST /jobs/1/cancel", "POST /nodes/n/drain", "POST /plugins/rollback", restPing, "GET /slurmdb/v0.0.42/jobs",
	} {
		w.want(401, "!secret-of", line)
		w.want(401, "invalid token", line, "Authorization: Bearer wrong")
	}
	w.want(200, "!"+secret, "GET /login?token="+secret)
	w.want(403, "", "POST /login token="+secret, "Sec-Fetch-Site: cross-site")
	signedIn := w.want(303, "", "POST /login next=//other.example/jobs&token="+secret)
	session := signedIn.Cookies()[0]
	if !session.HttpOnly || !session.Secure || session.SameSite != http.SameSiteLaxMode || signedIn.Header.Get("Location") != "/jobs" {
		t.Errorf("signed in with %v", signedIn.Header)
	}
	user := "Cookie: " + session.Name + "=" + session.Value

	// The operator's results are in the cache when the user asks.
	const refresh = "Rowel-Refresh: true"
	for page, status := range map[string]int{"/jobs": 200, "/jobs?user=bin": 200, "/jobs/2": 403} {
		w.want(200, "secret-of-bin", "GET "+page, operator)
		w.want(status, "!secret-of-bin", "GET "+page, user, refresh)
	}
	w.want(200, "secret-of-daemon", "GET /jobs", user, refresh)
	w.want(200, "!secret-of-daemon", "GET /jobs", bearer(client.TokenRequest{Name: "bin"}), refresh)
	w.want(200, "!secret-of-bin", "GET /slurm/v0.0.42/jobs", "X-Slurm-User-Token: "+secret)
	w.want(403, "permission denied", "GET /jobs/2/output", user)
	w.want(403, "permission denied", "POST /jobs/2/cancel", user)
	w.want(403, "operator role", "POST /nodes/n/drain reason=x", user)
	w.want(403, "permission denied", "POST /jobs/1/cancel", bearer(client.TokenRequest{Name: "olga", Most: "viewer"}))
	w.want(401, "X-SLURM-USER-NAME", restPing, "X-Slurm-User-Token: "+secret, "X-Slurm-User-Name: bin")

	for _, foreign := range []string{"Sec-Fetch-Site: cross-site", "Sec-Fetch-Site: same-site", "Origin: https://other.example", "Origin: null"} {
		w.want(403, "cross-origin", "POST /jobs/1/cancel", user, foreign)
	}
	w.want(404, "", "GET /jobs/1/cancel", user)
	w.want(401, "", "DELETE /slurm/v0.0.42/job/1", user)
	w.want(421, "unknown host name", "GET /jobs", operator, "Host: other.example")
	w.want(200, "", "GET /jobs", operator, "Host: example.com")
	w.want(413, "too large", "POST /login token="+strings.Repeat("x", 33<<10))
	w.want(413, "", `POST /slurm/v0.0.42/job/submit {"script":"`+strings.Repeat("x", 8<<20)+`"}`, operator, "Content-Type: application/json")
	w.want(431, "", "GET /", "X-Long: "+strings.Repeat("x", 80<<10))

	w.want(303, "", "POST /jobs/1/hold", user, "Origin: "+w.url)
	if audit := c.admin("audit"); !regexp.MustCompile(`daemon +web via 127.0.0.1 +JobService.Hold`).MatchString(audit) {
		t.Errorf("the audit log lacks the hold:\n%s", audit)
	}
	w.want(404, "", "GET /nodes/a%0Ab", user)
	for _, line := range []string{
		"daemon method=GET path=/slurm/v0.0.42/jobs status=200", "daemon method=POST path=/login status=303",
		"daemon method=GET path=/jobs/2 status=403", "olga method=POST path=/slurm/v0.0.42/job/submit status=413",
		`"" method=GET path=/usage status=401`, `"" method=GET path=/jobs status=421`, `daemon method=GET path="/nodes/a%0Ab" status=404`,
	} {
		w.awaitLogged("request: user=" + line)
	}
	if strings.Contains(w.log.String(), secret) {
		t.Error("the access log has a token")
	}
	c.admin("token", "revoke", id)
	w.settle()
	w.want(401, "revoked", "GET /jobs", user, refresh)
	eventually(t, hangTimeout, "a token expires", func() bool {
		response, _, err := w.do("GET /jobs", brief)
		return err == nil && response.StatusCode == 401
	})
	if _, problem, code := cli(t, c, "", "web", "--listen", "192.0.2.1:0"); code != 78 || !strings.Contains(problem, "TLS is required") {
		t.Errorf("off loopback without TLS: exit %d, %s", code, problem)
	}
}

func TestWebAcceptsOpenIDConnectAndPortals(t *testing.T) {
	t.Parallel()
	const key = "0123456789abcdef0123456789abcde\n"
	issuer := oidctest.New(t)
	oidc := fmt.Sprintf("oidc {\nissuer = %q\naudience = \"rowel\"\nuser_domain = \"example.org\"\nuser_map_file = %q\n}\n",
		issuer.URL, writeFile(t, t.TempDir(), "users", "ann nobody\n", 0o644))
	c := (&cluster{t: t, dir: t.TempDir(), secure: newAuthority(t)}).form(1, "", oidc)
	c.secure.tls("issue", "agent", "portal")
	w := c.startWeb(fmt.Sprintf("jwt_key_file = %q\nnode_cert = %q\nnode_key = %q",
		writeFile(t, c.dir, "jwt.key", key, 0o600), c.secure.file("portal.pem"), c.secure.file("portal.key")), oidc+`name = "portal"`)

	type claims = map[string]any
	signed := func(key string, c claims) string {
		return "X-Slurm-User-Token: " + issuer.Forge([]byte(key), jose.HS256, c)
	}
	daemon := signed(key, claims{"sun": "daemon"})
	w.want(401, "rights.login_nodes", restPing, daemon)
	c.admin("apply", "--yes", writeFile(t, c.dir, "spec.hcl", "partition \"main\" { default = true }\nrights {\nadmins = [\"daemon\"]\nlogin_nodes = \"portal\"\n}", 0o644))
	w.want(200, `"daemon"`, restPing, daemon)
	w.want(200, `"bin"`, restPing, signed(key, claims{"sun": "root"}), "X-Slurm-User-Name: bin")
	w.awaitMatch("request: user=bin method=GET .* by=root")
	w.want(401, "belongs to", restPing, daemon, "X-Slurm-User-Name: bin")
	w.want(401, "not signed with the key", restPing, signed(strings.ToUpper(key), claims{"sun": "daemon"}))
	w.want(401, "expired", restPing, signed(key, claims{"sun": "daemon", "exp": time.Now().Unix() - 1}))
	w.want(401, "claim exp", restPing, signed(key, claims{"sun": "daemon", "exp": nil}))
	w.want(401, "no account", restPing, signed(key, claims{"sun": "no-such-user"}))
	c.submit(c.script("of root", "true"))
	if _, body, _ := w.do("DELETE /slurm/v0.0.42/job/1", daemon); !strings.Contains(body, "permission denied") {
		t.Errorf("a portal's token has the admin role: %s", body)
	}

	w.checkServiceToken()
	checkBehindProxy(t, c, issuer, oidc)

	named := func(name string) string {
		return "X-Slurm-User-Token: " + issuer.Token(claims{"preferred_username": name})
	}
	w.want(200, `"bin"`, restPing, named("Bin@example.org"))
	w.want(401, "NAME@example.org", restPing, named("bin@other.example"))
	w.want(401, "no account", restPing, named("student@example.org"))
	w.want(401, "who is root here", restPing, named("root@example.org"))
	w.want(401, "cannot act for", restPing, named("bin@example.org"), "X-Slurm-User-Name: daemon")
	w.want(200, `"nobody"`, restPing, "X-Slurm-User-Token: "+issuer.Token(nil))
	w.want(401, "expired", restPing, "X-Slurm-User-Token: "+issuer.Token(claims{"exp": 1}))
	issuer.Minimal.Store(true) // the name is only in UserInfo
	w.http.Jar, _ = cookiejar.New(nil)
	w.want(303, "", "GET /login/oidc")
	w.want(401, "another browser", "GET /login/callback?state=other&code=x")
	w.http.CheckRedirect = nil
	w.want(200, "No node has registered", "GET /login/oidc?next=/nodes")
	w.want(200, "nobody <small>user", "GET /")
	w.want(200, "single sign-on", "POST /logout")
	w.want(401, "", "GET /")
}

func TestDevPrintsASignedInLink(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	lendMachineCode(t, data)
	w := &webServer{process: start(t, "dev", "dev", "--port", "0", "--data", data), http: &http.Client{}}
	var link []string
	eventually(t, hangTimeout, "the link is printed", func() bool {
		link = regexp.MustCompile(`(http://\S+)(/login\S+)\n`).FindStringSubmatch(w.log.String())
		return link != nil
	})
	w.url = link[1]
	w.http.Jar, _ = cookiejar.New(nil)
	w.want(200, "Sign in", "GET "+link[2], "Sec-Fetch-Site: cross-site")
	w.want(401, "Sign in", "GET /") // although rowel dev is an admin on its socket
	w.want(401, "invalid token", "GET /", "Authorization: Bearer wrong")
	w.want(200, "<small>admin", "GET "+link[2])
	for page, text := range map[string]string{"/jobs": "The queue is empty", "/automations/actions": "No automation has acted", "/usage": "There is no account"} {
		w.want(200, text, "GET "+page)
	}
	for page, status := range map[string]int{"/jobs/9": 404, "/jobs/x": 404, "/nodes/%ff": 404, "/jobs?state=x": 400, "/overview?period=x": 400, "/jobs?page=-9": 200} {
		w.want(status, "", "GET "+page)
	}
}
