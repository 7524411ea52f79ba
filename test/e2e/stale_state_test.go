package e2e

import (
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api"
	"github.com/rowelhq/rowel/core/api/client"
)

const restJobs = "GET /slurm/v0.0.42/jobs"

func TestRestartedControllerGivesNoAnswerFromItsSnapshot(t *testing.T) {
	t.Parallel()
	c := (&cluster{t: t, dir: t.TempDir(), secure: newAuthority(t)}).form(3, "", "")
	w, survivor := c.startWeb("", ""), c.leader()
	id, revoked := w.token(client.TokenRequest{Name: "daemon"})
	if out, code := c.onSocket(survivor, "snapshot", "save", "--stale", "old.snap"); code != 0 {
		t.Fatal(out)
	}
	c.admin("token", "revoke", id)
	_, valid := w.token(client.TokenRequest{Name: "bin"})
	session := w.want(http.StatusSeeOther, "", "POST /login token="+valid).Cookies()[0]
	cookie := "Cookie: " + session.Name + "=" + session.Value

	for _, r := range c.replicas {
		r.kill()
	}
	survivor.start()
	eventually(t, hangTimeout, "status works without a quorum", func() bool {
		out, _ := c.onSocket(survivor, "status")
		return strings.Contains(out, "not up to date")
	})
	var requests sync.WaitGroup
	for _, token := range []string{revoked, valid} {
		requests.Go(func() { w.want(http.StatusBadGateway, "has not caught up", restJobs, "X-SLURM-USER-TOKEN: "+token) })
	}
	requests.Go(func() {
		if cookies := w.want(http.StatusServiceUnavailable, "", "GET /jobs", cookie).Cookies(); len(cookies) > 0 {
			t.Errorf("the session was changed: %v", cookies)
		}
	})
	for line, want := range map[string]int{"member list --stale": 0, "snapshot save --stale now.snap": 0, "queue --stale": core.ExitUnavailable} {
		if out, code := c.onSocket(survivor, strings.Fields(line)...); code != want {
			t.Errorf("rowel %s exits %d: %s", line, code, out)
		}
	}
	requests.Wait()

	for _, r := range c.replicas {
		if r != survivor {
			r.start()
		}
	}
	c.leader()
	w.want(http.StatusOK, "", "GET /jobs", cookie)
	w.want(http.StatusUnauthorized, "invalid token", restJobs, "X-SLURM-USER-TOKEN: "+revoked)
}

func TestCutOffControllerStopsTrustingTokens(t *testing.T) {
	t.Parallel()
	c := (&cluster{t: t, dir: t.TempDir(), secure: newAuthority(t)}).form(3, "", "")
	survivor := c.leader()
	_, token, err := survivor.root().CreateToken(t.Context(), client.TokenRequest{Name: "bin"})
	if err != nil {
		t.Fatal(err)
	}
	user, err := client.New([]string{survivor.api}, client.WithToken(token), client.WithRetryTimeout(time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	defer user.Close()
	for _, r := range c.replicas {
		if r != survivor {
			r.kill()
		}
	}
	waitFor(t.Context(), api.MaxStaleness)
	if _, err := user.Jobs(t.Context(), client.JobFilter{Stale: true}); core.KindOf(err) != core.Unavailable {
		t.Errorf("a stale read with a token: %v", err)
	}
	if out, code := c.onSocket(survivor, "queue", "--stale"); code != 0 {
		t.Errorf("a stale read on the socket: %s", out)
	}
}
