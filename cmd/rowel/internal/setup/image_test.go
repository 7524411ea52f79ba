package setup

import (
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
)

// bootFrom writes an image for some nodes, and gives a new host its files. The agent is not started.
func (s *site) bootFrom(name, nodes string, flags ...string) *testHost {
	h := newTestHost(s.t, name)
	h.edit("name     =", "# name =")
	s.controllers[0].ok(append([]string{"join-token", "agent", nodes, "--image", h.root}, flags...)...)
	h.edit(`"/etc/rowel/join-token"`, `"`+h.path(tokenName)+`"`)
	return h
}

func (s *site) awaitWarning(want string) {
	s.t.Helper()
	s.eventually(want, func() bool { return strings.Contains(s.controllers[0].rowel("status").String(), want) })
}

func TestDisklessNodeEnrolsAtEveryBootWithTheSharedSettings(t *testing.T) {
	s := newSite(t, 1, nil)
	s.mustApply(prolog(s.script("shared")))
	first, node := s.controllers[0], s.bootFrom("d1", "d[1-2]")
	node.edit("# name =", "name =")
	for range 2 {
		node.start(agentUnit)
		s.eventually("d1 runs a job", func() bool { return first.rowel("run", "--chdir", s.dir, "--nodelist", "d1", "--", "true").code == 0 })
		if !node.shows("hooks.prolog shared:") {
			t.Error("it lacks the shared settings")
		}
		node.stop(agentUnit, syscall.SIGTERM)
		must(t, os.RemoveAll(filepath.Join(node.root, "spool")))
	}

	node.edit(`name = "d1"`, `name = "d3"`)
	node.start(agentUnit)
	s.awaitWarning("enrolment refused for d3: the join token does not cover that name")
	s.bootFrom("d4", "d4", "--for", "1s")
	s.awaitWarning("for d4 has expired")
	first.ok("token", "create", "ann")
	s.awaitWarning("for d4 has expired")
}

func TestStatusNamesAKnownNodeThatBootsWithARevokedToken(t *testing.T) {
	s := newSite(t, 1, nil)
	first, node := s.controllers[0], s.bootFrom("d1", "d[1-2]")
	node.edit("# name =", "name =")
	node.start(agentUnit)
	s.eventually("d1 registers", func() bool { return first.rowel("node", "show", "d1").code == 0 })
	node.stop(agentUnit, syscall.SIGTERM)
	must(t, os.RemoveAll(filepath.Join(node.root, "spool")))
	for line := range strings.Lines(first.ok("token", "list")) {
		if strings.Contains(line, "d[1-2]") {
			first.ok("token", "revoke", strings.Fields(line)[0])
		}
	}
	node.edit(`name = "d1"`, `name = "d1.example.org"`)
	node.start(agentUnit)
	s.awaitWarning("enrolment refused for d1.example.org: the join token has expired, was revoked")
}

func TestTokenOfAnImageCoversOnlyComputeNodes(t *testing.T) {
	s := newSite(t, 1, nil)
	first, later := s.controllers[0], s.bootFrom("login1", "d1,login1")
	spec := filepath.Join(s.dir, "spec.hcl")
	must(t, os.WriteFile(spec, []byte(first.ok("export")+"rights { login_nodes = \"login1\" }\n"), 0o644))
	first.ok("apply", "--yes", spec)
	for _, name := range []string{"ctl-1", "login1"} {
		dir := t.TempDir()
		r := first.rowel("join-token", "agent", "d1,"+name, "--image", dir)
		if files, _ := os.ReadDir(dir); r.code != core.ExitFailure || !strings.Contains(r.stderr, "only compute nodes") || len(files) > 0 {
			t.Errorf("%s: %v", name, r)
		}
	}
	later.edit("# name =", "name =")
	later.start(agentUnit)
	s.awaitWarning("enrolment refused for login1")
}

func TestImageKeepsItsOwnKeysAndHasNoIdentity(t *testing.T) {
	root := t.TempDir()
	path := filepath.Join(root, "etc/rowel", configName)
	write := func(token string, addresses ...string) *config.Config {
		im, err := OpenImage(root)
		must(t, err)
		must(t, im.Write(Destination{Name: "prod", Controllers: addresses}, token))
		c, err := config.Load(path)
		must(t, err)
		return c
	}
	must(t, os.MkdirAll(filepath.Dir(path), 0o755))
	must(t, os.WriteFile(path, []byte("agent {\ncontrollers = [\"unix:/s\"]\ncpus = 3\n}"), 0o644))
	write("old", "private:6817")
	c := write("new", "public:6817")
	token, err := os.ReadFile(filepath.Join(root, c.TLS.JoinTokenFile))
	must(t, err)
	info, _ := os.Stat(filepath.Join(root, c.TLS.JoinTokenFile))
	unit, _ := os.Readlink(filepath.Join(root, enabledAgent))
	if c.Agent.CPUs != 3 || c.Agent.Controllers[0] != "private:6817" || string(token) != "new\n" || info.Mode() != 0o600 || unit != agentUnitFile {
		t.Errorf("the agent has %+v, the token %q with mode %v, and the unit %q", c.Agent, token, info.Mode(), unit)
	}

	must(t, os.MkdirAll(filepath.Join(root, c.AgentTLSState()), 0o755))
	linked := t.TempDir()
	must(t, os.Symlink(t.TempDir(), filepath.Join(linked, "etc")))
	for dir, want := range map[string]string{root: "keys of one machine", linked: "symbolic link", root + "/absent": "no such file"} {
		if _, err := OpenImage(dir); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestControllerAdvertisesTheNetworkOfTheCluster(t *testing.T) {
	for _, c := range []struct {
		own, source         string
		clusterUsesIP, want bool
	}{
		{own: "198.51.100.2", source: "192.0.2.2", want: true},
		{own: "198.51.100.2 ::ffff:192.0.2.2", source: "192.0.2.2", clusterUsesIP: true},
		{own: "127.0.1.1 fe80::1", source: "192.0.2.2"},
		{own: "127.0.1.1", source: "192.0.2.2", clusterUsesIP: true, want: true},
		{own: "198.51.100.2", source: "127.0.0.1", clusterUsesIP: true},
	} {
		var own []netip.Addr
		for address := range strings.FieldsSeq(c.own) {
			own = append(own, netip.MustParseAddr(address))
		}
		if got := isOtherNetwork(own, netip.MustParseAddr(c.source), c.clusterUsesIP); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
