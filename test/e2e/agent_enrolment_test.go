package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
)

// TestFleetNeedsNoHandWork takes agents through enrolment, a diskless reboot, a CA rotation, removal and revocation.
func TestFleetNeedsNoHandWork(t *testing.T) {
	t.Parallel()
	testenv.Root(t, "run jobs with a client certificate for root")
	c := &cluster{t: t, dir: t.TempDir(), secure: newAuthority(t)}
	c.secure.signs = true
	c.form(1, "", "")
	leader := c.leader()
	run := func(words ...string) string {
		t.Helper()
		out, stderr, code := cli(t, c, "", append(words, "--address=unix:"+filepath.Join(leader.data, "rowel.sock"))...)
		if code != 0 {
			t.Fatalf("rowel %s: exit code %d\n%s", strings.Join(words, " "), code, stderr)
		}
		return out
	}
	logs := func(p *process, text string) {
		t.Helper()
		eventually(t, hangTimeout, "the log has "+text, func() bool { return strings.Contains(p.log.String(), text) })
	}
	token := writeFile(t, c.dir, "token", run("join-token", "agent", "d[1-9]", "--reusable"), 0o600)
	boot := func(name, settings string) *process {
		text := fmt.Sprintf("name = %q\ndata_dir = %q\ntls { join_token_file = %q }\n"+
			"agent {\ncontrollers = %s\nkill_wait = \"1s\"\n%s\n}\n", name, t.TempDir(), token, hclList(c.addresses()), settings)
		return start(t, name, "agent", "--config", writeFile(t, c.dir, name+".hcl", text, 0o600))
	}

	node := boot("d1", `socket = "none"`)
	logs(node, "node registered")
	twin := boot("d1", `socket = "none"`)
	logs(twin, "name in use")
	node.kill()
	node = twin // as after a reboot: it has nothing but the token
	logs(node, "node registered")
	long := c.script("long", "sleep 600")
	long.Spec.NoRequeue = true
	job := c.submit(long)[0]
	eventually(t, hangTimeout, "the job runs", func() bool { return strings.Contains(run("nodes", "d[1]"), "MIXED") })

	login := boot("d2", fmt.Sprintf("login_only = true\nsocket = %q", filepath.Join(t.TempDir(), "s")))
	logs(login, "agent enrolled")
	next := newAuthority(t)
	command(t, "sh", "-c", `cat "$1/ca.pem" >> "$2/ca.pem" && cp "$1/ca.key" "$2/ca.key"`, "sh", next.dir, c.secure.dir)
	if err := syscall.Kill(leader.daemon(), syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	logs(login, "certificate renewed")

	run("node", "remove", "d1", "--force")
	if state := c.finish(job, hangTimeout).State; state != core.JobNodeFail {
		t.Errorf("the job of the removed node is %s", state)
	}
	logs(node, "restart its agent")
	run("tls", "revoke", "agent", "d[1-2]")
	logs(leader.process, "certificate refused: node=d1")
	if list := run("tls", "list"); !strings.Contains(list, "revoked") || strings.Contains(list, "d1 ") {
		t.Errorf("the certificates are\n%s", list)
	}
	c.secure.tls("issue", "user", "u1,u2")
	if _, err := os.Stat(c.secure.file("u2.pem")); err != nil {
		t.Error(err)
	}
}
