//go:build install

package systemd

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
)

// setupState prints what a repeated command must not change.
const setupState = `find /etc/rowel -type f -printf '%p %i %u %m %T@\n' | sort
	systemctl show --property MainPID --property UnitFileState rowel-controller rowel-agent rowel-backup.timer`

// installPackages runs the first command of "New cluster".
func (s site) installPackages(t *testing.T, names ...string) {
	for _, name := range names {
		s.machines[name].copyPackages(t)
	}
	s.each(t, names, "cd bin\n"+block(t, "deployment.md", " ./rowel-slurm_"))
}

// invite runs a script with "rowel init", and returns the command that it has printed for each machine.
func (m *machine) invite(t *testing.T, script string) map[string]string {
	t.Helper()
	commands, out := map[string]string{}, m.output(t, script)
	for _, match := range regexp.MustCompile(`On (\S+):\n  (.*)\n  Token: (.*)`).FindAllStringSubmatch(out, -1) {
		names, err := core.ExpandHosts(match[1])
		must(t, err)
		for _, name := range names {
			commands[name] = "echo " + match[3] + " | " + match[2] // as if it were pasted
		}
	}
	if len(commands) == 0 {
		t.Fatalf("%s printed no command:\n%s", script, out)
	}
	return commands
}

// join runs the machines' commands in order. None may warn.
func (s site) join(t *testing.T, commands map[string]string, names ...string) {
	t.Helper()
	for _, name := range names {
		out := s.machines[name].output(t, commands[name])
		t.Logf("%s: %s", name, out)
		if out == "" || strings.Contains(strings.ToLower(out), "warning") {
			t.Errorf("%s: unexpected output of %q", name, commands[name])
		}
	}
}

// TestNewCluster follows "New cluster" in deployment.md. The agents join while ctl-1 is the only controller.
func TestNewCluster(t *testing.T) {
	s := newSite(t, unpackDebian(t))
	defer s.logOnFailure(t)
	first, agents := s.machines["ctl-1"], slices.Concat(nodes, []string{"login1"})
	initialize := strings.TrimSpace(block(t, "deployment.md", "rowel init"))
	s.installPackages(t, siteHosts...)
	commands := first.invite(t, initialize)
	s.join(t, commands, slices.Concat(agents, controllers[1:])...)
	s.runJobs(t)
	s.awaitHealthy(t)
	s.each(t, agents, "test ! -e /etc/rowel/tls/ca.key; ! systemctl is-enabled rowel-controller rowel-backup.timer")
	s.each(t, siteHosts, asUser("! find /etc/rowel -name '*.key' -readable | grep ."))
	s.each(t, controllers, `systemctl is-active rowel-backup.timer; systemctl start rowel-backup
		cd /var/backups/rowel; rowel backup inspect $(ls | tail -n 1)`, "encrypted for the recovery key")
	s.login.sh(t, asUser("srun -M prod printenv SLURM_CLUSTER_NAME"), "prod\n")

	const unchanged = " --json | jq -e '.changed == false'"
	s.each(t, siteHosts, "("+setupState+") >before")
	s.each(t, controllers, initialize+` --json | jq -e '.changed == false and all(.joins[]; .token == "") and .recovery_key == null'`)
	for name, command := range commands {
		_, withoutToken, _ := strings.Cut(command, "| ")
		s.machines[name].sh(t, command+unchanged+"\n"+withoutToken+unchanged)
	}
	s.each(t, siteHosts, "("+setupState+") | diff before -")

	first.powerOff(t)
	s.runJobs(t)
	s.each(t, agents, "systemctl restart rowel-agent")
	s.runJobs(t)
}
