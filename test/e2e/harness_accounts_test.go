package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/test/network"
)

// accountSite is a controller and the nodes n1 and n2, each with its own /etc/passwd and /etc/group. Commands run on
// the controller.
type accountSite struct {
	*accountMachine
	controller *process
	nodes      []*accountMachine
	shared     string // a directory that every user and machine can write to
}

// accountMachine has private mounts, in the site's private network.
type accountMachine struct {
	*directoryHost
	etc    string
	config string // of a node's agent
}

// newAccountSite takes the lines of /etc/passwd and /etc/group, beside root's, that all machines have at first, and
// more lines for the agent block of the nodes.
func newAccountSite(t *testing.T, users, groups string, agentSettings ...string) *accountSite {
	host, dir, secure := network.New(t, 1).Hosts[0], t.TempDir(), newAuthority(t)
	s := &accountSite{accountMachine: newAccountMachine(t, host, users, groups), shared: newSharedDir(t)}
	const data = "/var/lib/rowel" // where commands find the socket
	s.shell(0, fmt.Sprintf("mkdir %s; ln -s %s/cache %[1]s", data, dir))
	lendMachineCode(t, dir)
	mail := writeFile(t, dir, "mail", "#!/bin/bash\necho \"${!#}\" >>/run/recipients\n", 0o755)
	text := fmt.Sprintf("name = \"ctl\"\ndata_dir = %q\n%s\n", data, secure.settings("controller", "ctl"))
	text += "api { listen = \"127.0.0.1:6817\" }\nraft { listen = \"127.0.0.1:6818\" }\n"
	text += fmt.Sprintf("mail { program = %q }\n", mail)
	s.controller = s.daemon(rowel, "controller", "-config", writeFile(t, dir, "ctl.hcl", text, 0o644))
	s.await("rowel sinfo")

	for _, name := range []string{"n1", "n2"} {
		node := newAccountMachine(t, host, users, groups)
		text = fmt.Sprintf("name = %q\ndata_dir = \"/var/lib/node\"\n%s\n", name, secure.settings("agent", name))
		text += "agent {\ncontrollers = [\"127.0.0.1:6817\"]\ncontrol_groups = \"off\"\n"
		text += strings.Join(agentSettings, "\n") + "\n}\n"
		node.config = writeFile(t, dir, name+".hcl", text, 0o644)
		node.daemon("/run/bin/rowel", "agent", "-config", node.config)
		s.await("rowel scontrol show node " + name)
		s.nodes = append(s.nodes, node)
	}
	return s
}

func newSharedDir(t *testing.T) string {
	dir, err := os.MkdirTemp("", "shared") // only root can enter t.TempDir
	if err == nil {
		t.Cleanup(func() { _ = os.RemoveAll(dir) })
		err = os.Chmod(dir, 0o777)
	}
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

func newAccountMachine(t *testing.T, host *network.Host, users, groups string) *accountMachine {
	m := &accountMachine{directoryHost: &directoryHost{mountNamespace: newMountNamespace(t, host)}, etc: t.TempDir()}
	if err := os.Chmod(m.etc, 0o755); err != nil {
		t.Fatal(err)
	}
	writeFile(t, m.etc, "nsswitch.conf", "passwd: files\ngroup: files\nhosts: files\n", 0o644)
	m.setUsers(users)
	m.setGroups(groups)
	for _, name := range []string{"nsswitch.conf", "passwd", "group"} {
		m.bind(filepath.Join(m.etc, name), "/etc/"+name)
	}
	for _, dir := range []string{"/run", "/var/lib"} {
		m.mount("tmpfs", dir, "mode=755")
	}
	m.shell(0, "mkdir /run/bin; touch /run/bin/rowel")
	m.bind(rowel, "/run/bin/rowel") // where every user can run it
	return m
}

func (m *accountMachine) setUsers(lines string) {
	writeFile(m.t, m.etc, "passwd", localAccounts+lines, 0o644)
}

func (m *accountMachine) setGroups(lines string) {
	writeFile(m.t, m.etc, "group", "root:x:0:\nusers:x:100:\n"+lines, 0o644)
}

func (s *accountSite) setUsersEverywhere(lines string) {
	s.setUsers(lines)
	for _, node := range s.nodes {
		node.setUsers(lines)
	}
}

// sbatch returns the command that submits a job with its output in the shared directory, as ID.out.
func (s *accountSite) sbatch(options, script string) string {
	return fmt.Sprintf("rowel sbatch --parsable -t1 --mem=64 -D %s -o %%j.out %s --wrap '%s'", s.shared, options, script)
}

// output runs a job, and returns the words of its output.
func (s *accountSite) output(uid uint32, options, script string) string {
	s.t.Helper()
	id := s.shell(uid, s.sbatch("--wait "+options, script)+" || cat "+s.shared+"/*.out")
	return s.shell(0, fmt.Sprintf("cat %s/%s.out", s.shared, id))
}

func passwdLine(name string, uid int) string {
	return fmt.Sprintf("%s:x:%d:100::/:/bin/sh\n", name, uid)
}
