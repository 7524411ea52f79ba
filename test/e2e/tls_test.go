package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/test/testenv"
)

// TestClusterInTLS runs a job through three controllers and an agent that speak nothing else,
// while a certificate is renewed.
func TestClusterInTLS(t *testing.T) {
	t.Parallel()
	testenv.Root(t, "run jobs with a client certificate for root")
	c := (&cluster{t: t, dir: t.TempDir(), secure: newAuthority(t)}).form(3, "", "")
	agent := c.addAgent("n1", 2)
	var through *replica // that does not lead, and passes on
	for _, r := range c.replicas {
		if !r.leads() {
			through = r
		}
	}
	client, err := api.New([]string{through.api}, append(slices.Clip(through.options), api.WithRetryTimeout(20*time.Second))...)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	submitted, err := client.Submit(t.Context(), api.NewRequestKey(), []core.Submission{c.script("secure", "sleep 0.2; exit 3")})
	if err != nil {
		t.Fatal(err)
	}

	c.secure.tls("renew", c.secure.file("n1.pem"), c.secure.file(c.leader().name+".pem"))
	for _, daemon := range []*process{agent, c.leader().process} {
		if err := syscall.Kill(daemon.daemon(), syscall.SIGHUP); err != nil {
			t.Fatal(err)
		}
		eventually(t, hangTimeout, "the renewed certificate is read", func() bool {
			return strings.Contains(daemon.log.String(), "certificates reloaded: changed=true")
		})
	}
	if job := c.finish(submitted.Jobs[0], hangTimeout); job.ExitCode != 3 || job.Spec.User != "root" {
		t.Errorf("the job of %s ended with %d", job.Spec.User, job.ExitCode)
	}
	if log := c.leader().log.String(); strings.Contains(log, "agent disconnected") {
		t.Error("the agent's stream was dropped for a certificate")
	}

	if err := c.leader().root().Drain(t.Context(), []string{"n1"}, "test"); err != nil {
		t.Fatal(err)
	}
	c.leader().kill()
	events, err := through.root().Audit(t.Context(), api.AuditFilter{})
	if err != nil || len(events) != 1 || events[0].Target != "node n1" || events[0].User != "root" {
		t.Errorf("the next leader's audit trail is %+v (%v)", events, err)
	}
}

// TestPeopleAndMachinesComeInByToken does what docs/security.md says, on one controller.
func TestPeopleAndMachinesComeInByToken(t *testing.T) {
	t.Parallel()
	c := &cluster{t: t, dir: t.TempDir(), secure: newAuthority(t)}
	c.secure.signs = true
	c.form(1, "", "")
	login := "ROWEL_LOGIN=" + filepath.Join(c.dir, "login.json")
	run := func(stdin string, words ...string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), rowel, words...)
		cmd.Env = append(os.Environ(), login, "ROWEL_ADDR=")
		cmd.Stdin = strings.NewReader(stdin)
		out, err := cmd.Output()
		if err != nil {
			t.Errorf("rowel %s: %v\n%s", strings.Join(words, " "), err, err.(*exec.ExitError).Stderr)
		}
		return string(out)
	}
	leader := c.leader()
	socket := "--address=unix:" + filepath.Join(leader.data, "rowel.sock")
	secret := run("", "token", "create", "root", "--role", "viewer", socket)
	if out := run(secret, "login", leader.api); !strings.Contains(out, "as root with the role viewer") {
		t.Errorf("login says %q", out)
	}
	config := run(run("", "join-token", "agent", "n1", socket), "join", leader.api, "--dir", filepath.Join(c.dir, "n1-tls"))
	config += fmt.Sprintf("data_dir = %q\nagent {\n  controllers = [%q]\n  kill_wait = \"1s\"\n  socket = \"none\"\n}\n",
		filepath.Join(c.dir, "n1"), leader.api)
	start(t, "n1", "agent", "-config", writeFile(t, c.dir, "n1.hcl", config, 0o600))
	eventually(t, hangTimeout, "the node has joined", func() bool { return strings.Contains(run("", "nodes"), "n1") })
	run("", "node", "drain", "n1", "--reason", "test", socket)
	trail := run("", "audit", socket)
	if !strings.Contains(trail, "NodeService.Drain") || !strings.Contains(trail, "AccessService.Enrol") {
		t.Errorf("the audit trail is\n%s", trail)
	}
	for line := range strings.Lines(run("", "audit", "--json", socket)) {
		event := map[string]any{}
		if err := json.Unmarshal([]byte(line), &event); err != nil || event["call"] == nil || event["at"] == nil || event["allowed"] == nil {
			t.Errorf("a line of the trail is %s (%v)", line, err)
		}
	}
	key := strings.Split(secret, "_")[2]
	if strings.Contains(trail+leader.log.String(), key) {
		t.Error("the token is in the audit trail or the log")
	}
	if err := filepath.WalkDir(leader.data, func(path string, file os.DirEntry, err error) error {
		if err != nil || !file.Type().IsRegular() {
			return err
		}
		contents, err := os.ReadFile(path)
		if strings.Contains(string(contents), key) {
			t.Errorf("the token is in %s", path)
		}
		return err
	}); err != nil {
		t.Error(err)
	}
}

// TestAuthorityIsReplacedWithoutARestart gives three controllers the certificates of another authority: the connections that they
// have end, for whoever holds a key of the old one may be at their other end, and they find each other again.
func TestAuthorityIsReplacedWithoutARestart(t *testing.T) {
	t.Parallel()
	c := (&cluster{t: t, dir: t.TempDir(), secure: newAuthority(t)}).form(3, "", "")
	next := newAuthority(t)
	files := []string{"ca.pem"}
	for _, r := range c.replicas {
		next.tls("issue", "controller", r.name)
		files = append(files, r.name+".pem", r.name+".key")
	}
	for _, file := range files {
		text, err := os.ReadFile(next.file(file))
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(c.secure.file(file), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	eventually(t, hangTimeout, "connections that the old authority vouched for are closed", func() bool {
		return slices.ContainsFunc(c.replicas, func(r *replica) bool {
			return strings.Contains(r.log.String(), "closing connection: the other controller's certificate is not signed")
		})
	})
	eventually(t, hangTimeout, "jobs are taken in", func() bool {
		ctx, cancel := timeout(t, 5*time.Second)
		defer cancel()
		_, err := c.replicas[0].root().Submit(ctx, api.NewRequestKey(), []core.Submission{c.script("later", "")})
		return err == nil
	})
}
