package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core/oidc/oidctest"
	"github.com/rowelhq/rowel/test/testenv"
)

// TestPeopleLogInWithTheAccountsOfTheirSite has an OpenID provider name somebody by a claim of the site's own. Their job runs as the
// account of that name; what the provider says for others, or said too long ago, counts for nothing.
func TestPeopleLogInWithTheAccountsOfTheirSite(t *testing.T) {
	t.Parallel()
	testenv.Root(t, "run jobs of other users")
	issuer := oidctest.New(t)
	c := &cluster{t: t, dir: t.TempDir(), secure: newAuthority(t)}
	if err := os.Chmod(filepath.Dir(c.dir), 0o711); err != nil { // the job's process finds its agent's socket in there
		t.Fatal(err)
	}
	c.form(1, "", fmt.Sprintf("oidc {\n  issuer = %q\n  audience = \"rowel\"\n  user_claim = \"account\"\n}\n", issuer.URL))
	c.addAgent("n1", 2)
	run := func(stdin string, words ...string) (string, error) {
		cmd := exec.CommandContext(t.Context(), rowel, words...)
		cmd.Env = append(os.Environ(), "ROWEL_LOGIN="+filepath.Join(c.dir, "login.json"), "ROWEL_ADDR=")
		cmd.Dir, cmd.Stdin = "/", strings.NewReader(stdin)
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	login := []string{"login", c.leader().api, "--ca", c.secure.file("ca.pem")}
	for name, refused := range map[string]struct {
		token string
		says  string
	}{
		"for another program":         {issuer.Token(map[string]any{"account": "nobody", "aud": "wiki"}), "audience"},
		"of yesterday":                {issuer.Token(map[string]any{"account": "nobody", "exp": time.Now().Add(-24 * time.Hour).Unix()}), "expired"},
		"by another issuer":           {oidctest.New(t).Token(map[string]any{"account": "nobody", "iss": issuer.URL}), "signature"},
		"without the claim":           {issuer.Token(nil), "lacks the user name claim account"},
		"of root":                     {issuer.Token(map[string]any{"account": "root"}), "who is root here"},
		"without an account":          {issuer.Token(map[string]any{"account": "student"}), "has no account"},
		"with another's access token": {issuer.Token(nil) + " " + issuer.AccessToken(map[string]any{"account": "nobody", "sub": "1"}), "another user"},
	} {
		if out, err := run(refused.token, login...); err == nil || !strings.Contains(out, refused.says) {
			t.Errorf("a token %s: %v, %q, want %q", name, err, out, refused.says)
		}
	}
	if out, err := run(issuer.Token(nil)+" "+issuer.AccessToken(map[string]any{"account": "nobody"}), login...); err != nil || !strings.Contains(out, "as nobody with the role user") {
		t.Fatalf("login: %v, %q", err, out)
	}
	if out, err := run("", "run", "--", "id", "-un"); err != nil || out != "nobody\n" {
		t.Errorf("the job: %v, %q, want nobody", err, out)
	}
	if out, err := run("", "node", "drain", "n1", "--reason", "test"); err == nil || !strings.Contains(out, "without the operator role") {
		t.Errorf("what takes an operator: %v, %q", err, out)
	}
}

func TestControllerStartsWithoutItsOptionalFiles(t *testing.T) {
	t.Parallel()
	issuer := oidctest.New(t)
	c := &cluster{t: t, dir: t.TempDir(), secure: newAuthority(t)}
	users := filepath.Join(c.dir, "users")
	c.secure.signs = true
	c.form(1, "", fmt.Sprintf("oidc {\nissuer = %q\naudience = \"rowel\"\nuser_map_file = %q\n}\n", issuer.URL, users)+
		"accounting {\npostgres { dsn = \"host=127.0.0.1 sslmode=verify-full sslrootcert=/no/db.pem\" }\n}\n")
	r, key := c.replicas[0], c.secure.file("ca.key")
	r.stop()
	if err := os.Rename(key, key+".away"); err != nil {
		t.Fatal(err)
	}
	r.start()
	eventually(t, hangTimeout, "the controller is ready", r.ready)
	expect := func(broken bool) {
		t.Helper()
		status, _ := c.onSocket(r, "status")
		if strings.Contains(status, "oidc.user_map_file") != broken || strings.Contains(status, "tls.ca_key") != broken ||
			!strings.Contains(status, "accounting.postgres.dsn") {
			t.Errorf("with broken files: %t, the status is:\n%s", broken, status)
		}
		login := exec.CommandContext(t.Context(), rowel, "login", r.api, "--ca", c.secure.file("ca.pem"), "--retry-timeout", "2s")
		login.Env, login.Stdin = append(os.Environ(), "ROWEL_LOGIN="+filepath.Join(c.dir, "login.json")), strings.NewReader(issuer.Token(nil))
		if out, err := login.CombinedOutput(); (err != nil) != broken {
			t.Errorf("with broken files: %t, a login gives %v: %s", broken, err, out)
		}
	}
	expect(true)
	writeFile(t, c.dir, "users", "ann nobody\n", 0o644)
	if err := os.Rename(key+".away", key); err != nil {
		t.Fatal(err)
	}
	eventually(t, hangTimeout, "both files are read again", func() bool {
		status, _ := c.onSocket(r, "status")
		return !strings.Contains(status, "oidc.user_map_file") && !strings.Contains(status, "tls.ca_key")
	})
	expect(false)
}
