package setup

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/pki"
)

var imported = settings{
	"controller.hcl":    []byte(`raft { peers = ["old:6821", "older:6821"] }` + "\n" + `mail { program = "/bin/mail" }`),
	"agent-n1.hcl":      []byte("# For the nodes n[1-2]\r\nagent { cpus = 4 }\ncommand \"reboot\" { argv = [\"/x\", \"$${y}\"] }"),
	"agent-dynamic.hcl": []byte("agent { cpus = 9 }"),
}

// configured returns a file after the set-up of a machine, and the warnings.
func configured(t *testing.T, text, name string, roles ...string) (after, warnings string, c *config.Config) {
	t.Helper()
	m := &Machine{Roles: roles, Holder: pki.Holder{Cluster: "prod", Name: name}, Files: pki.Files{CA: "/a", Cert: "/b", Key: "/c"}}
	m.Host = &Host{Root: t.TempDir()}
	m.Warn = func(text string) { warnings += text }
	var err error
	if m.draft, m.config, err = parseDraft("before", []byte(text)); err != nil {
		t.Fatal(err)
	}
	if err := m.configure(imported, []string{"ctl:7817"}, "7817"); err != nil {
		t.Fatal(err)
	}
	if c, err = config.Parse("after", m.draft.Bytes()); err != nil {
		t.Fatalf("%v in:\n%s", err, m.draft.Bytes())
	}
	return string(m.draft.Bytes()), warnings, c
}

func TestEachRoleGetsItsImportedSettings(t *testing.T) {
	for machine, want := range map[string]string{
		"n2 node":            `4 false "" "" 1`,
		"n2 node login":      `4 false "" "" 1`,
		"n3 node":            `9 false "" "" 0`,
		"n1 login":           `0 true "" "" 0`,
		"n1 controller":      `0 false ":7817" "/bin/mail" 0`,
		"n1 controller node": `4 false ":7817" "/bin/mail" 1`,
	} {
		words := strings.Fields(machine)
		_, _, c := configured(t, `agent { controllers = ["unix:/s"] }`, words[0], words[1:]...)
		got := fmt.Sprintf("%d %t %q %q %d", c.Agent.CPUs, c.Agent.LoginOnly, c.API.Listen, c.Mail.Program, len(c.Commands))
		if got != want || c.Name != words[0] || c.Agent.Controllers[0] != "ctl:7817" || len(c.Raft.Peers) > 0 {
			t.Errorf("%s has %s, want %s: %+v", machine, got, want, c)
		}
	}
}

func TestAnAdministratorsSettingsAndCommentsStay(t *testing.T) {
	for _, text := range []string{
		"agent { cpus = 2 } # mine",
		"# mine\r\nagent {\r\n\tcpus = 2\r\n}\r\ntls {}\r\n",
		"agent { # mine\n cpus = 2\n}\ntls { /* none */ }\napi {\n}",
		"agent {\n cpus = 2 // mine\n /* end */ }\ntls { # none\n}",
	} {
		after, warnings, c := configured(t, text, "n1", Controller, Node)
		if c.Agent.CPUs != 2 || !strings.Contains(after, "mine") || !strings.Contains(warnings, "agent.cpus") || c.Commands[0].Argv[1] != "${y}" {
			t.Errorf("%q becomes:\n%s%s", text, after, warnings)
		}
		if _, _, again := configured(t, after, "n1", Controller, Node); len(c.Changes(again)) > 0 {
			t.Errorf("a repetition changes %v", c.Changes(again))
		}
	}
}

func TestALaterImportReplacesOnlyWhatTheEarlierOneWrote(t *testing.T) {
	parse := func(text string) draft {
		d, _, err := parseDraft("", []byte(text))
		if err != nil {
			t.Fatal(err)
		}
		return d
	}
	const blocks = "agent {\n cpus = 4\n memory = %q\n controllers = [\"a:1\"]\n}\nhooks { prolog = \"/p\" }\ncommand \"x\" { argv = [\"/x\"] }\n"
	earlier, own := parse(fmt.Sprintf(blocks, "1GiB")), parse(fmt.Sprintf(blocks, "2GiB"))
	next := parse("agent {\n cpus = 8\n memory = \"3GiB\"\n controllers = [\"b:1\"]\n}\nhooks { epilog = \"/e\" }")
	own.withdraw(earlier, next)
	kept := own.merge(next)
	c, err := config.Parse("", own.Bytes())
	if err != nil {
		t.Fatalf("%v in:\n%s", err, own.Bytes())
	}
	got := fmt.Sprintf("%d %v %v %q %q %d %v", c.Agent.CPUs, c.Agent.Memory, c.Agent.Controllers, c.Hooks.Prolog, c.Hooks.Epilog, len(c.Commands), kept)
	if want := `8 2GiB [a:1] "" "/e" 0 [agent.memory]`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestTwoFilesForOneNodeAreRefused(t *testing.T) {
	if _, err := (settings{"agent-a.hcl": imported["agent-n1.hcl"], "agent-b.hcl": []byte("# For the nodes n2")}).byNode(); err == nil {
		t.Error("n2 gets one of them")
	}
}
