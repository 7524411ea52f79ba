//go:build install

package systemd

import (
	"strings"
	"testing"
)

// TestJourneyJoin makes mistakes while it builds a cluster whose machines have several roles. Each part needs those before it.
func TestJourneyJoin(t *testing.T) {
	s := newSite(t, unpackDebian(t))
	defer s.logOnFailure(t)
	s.installPackages(t, siteHosts...)
	commands := s.machines["ctl-1"].invite(t,
		"umask 077; rowel init prod --controllers 'ctl-[1-3]' --nodes 'ctl-[1-2],n[001-002]' --login-nodes login1,n002,ctl-3")
	for _, part := range []struct {
		name string
		run  func(*testing.T, site, map[string]string)
	}{
		{"refused tokens", refusedTokens},
		{"closed ports", closedPorts},
		{"differing UID", differingUID},
		{"several roles", severalRoles},
		{"reset", reset},
		{"renewal", renewal},
	} {
		t.Run(part.name, func(t *testing.T) { part.run(t, s, commands) })
	}
}

func refusedTokens(t *testing.T, s site, commands map[string]string) {
	node := s.machines["n001"]
	node.sh(t, "("+setupState+") >before")
	node.fails(t, 1, strings.Replace(commands["n001"], "--as node", "--as controller", 1), "rowel init")
	node.fails(t, 1, commands["ctl-3"], "--name")
	node.fails(t, 1, asUser(commands["n001"]), "root")
	brief := s.machines["ctl-1"].invite(t, "rowel init --nodes n001 --for 1s; sleep 2")
	node.fails(t, 1, brief["n001"], "expired", "rowel init")
	node.sh(t, "("+setupState+") | diff before -")
}

// closedPorts uses routing rules as the firewall. After the repair, the same command must succeed.
func closedPorts(t *testing.T, s site, commands map[string]string) {
	for _, c := range []struct{ joining, side, port string }{
		{"n001", "dport", "6817"},
		{"ctl-2", "dport", "6821"},
		{"ctl-3", "sport", "6821"}, // its own port, which only the others find closed
	} {
		rule := " ipproto tcp " + c.side + " " + c.port + " prohibit"
		m := s.machines[c.joining]
		m.sh(t, "ip rule add"+rule)
		m.fails(t, 69, commands[c.joining], ":"+c.port, "open")
		m.sh(t, "ip rule delete"+rule)
		s.join(t, commands, c.joining)
	}
}

func differingUID(t *testing.T, s site, commands map[string]string) {
	s.machines["n002"].sh(t, "usermod --uid 1234 ada\n"+commands["n002"]+"\nusermod --uid 1000 ada", "UID", "ada", "1000", "1234")
	s.join(t, commands, "n002", "login1")
}

func severalRoles(t *testing.T, s site, commands map[string]string) {
	s.awaitHealthy(t)
	s.login.sh(t, "sinfo -h -o %N", "ctl-[1-2],n[001-002]\n")
	for _, name := range []string{"login1", "n002", "ctl-3"} {
		s.machines[name].sh(t, asUser("srun -N 4 hostname | sort"), "ctl-1\nctl-2\nn001\nn002\n")
	}
	s.login.sh(t, asUser("sbatch --wait -N 4 --wrap 'srun squeue'"))
	// A node's certificate makes no controller either.
	s.machines["n001"].fails(t, 1, strings.Replace(commands["n001"], "--as node", "--as controller,node", 1))
	s.machines["n001"].sh(t, "test ! -e /etc/rowel/tls/ca.key")
}

// reset takes a node and the first controller out, and brings them back.
func reset(t *testing.T, s site, _ map[string]string) {
	const initialize = "rowel init prod --controllers 'ctl-[1-3]' --nodes 'ctl-[1-2],n[001-002]' --login-nodes login1,n002,ctl-3"
	first, node := s.machines["ctl-1"], s.machines["n001"]
	spare := s.machines["ctl-2"].invite(t, "rowel init --controllers ctl-4")["ctl-4"]
	s.login.sh(t, asUser("sbatch --no-requeue -w n001 --wrap 'sleep 600'"))
	s.login.until(t, "squeue -h -o %T", "RUNNING")
	node.fails(t, 1, "rowel reset </dev/null", "--yes")
	node.fails(t, 1, "rowel reset --yes", "--kill-jobs")
	node.sh(t, "systemctl is-active rowel-agent; rowel reset --yes --kill-jobs; ! pgrep -u ada -x sleep")
	first.sh(t, "echo y | rowel reset; test ! -e /etc/rowel/tls; ! systemctl is-enabled rowel-controller; ls /etc/rowel/former/*/tls/ca.key")
	first.fails(t, 1, initialize, "already runs a controller of cluster prod", "rowel join")
	first.fails(t, 1, spare, "--name")
	first.sh(t, "test ! -e /etc/rowel/tls/ca.key")
	s.machines["ctl-2"].until(t, initialize, "On n001:", "On ctl-1:")
	s.join(t, s.machines["ctl-2"].invite(t, initialize), "ctl-1", "n001")
	s.awaitHealthy(t)
	s.runJobs(t)
}

// renewal lets the joined controllers issue short certificates, and waits until each machine has outlived one of them.
func renewal(t *testing.T, s site, _ map[string]string) {
	const issued = "$(find /etc/rowel/tls /var/lib/rowel* -name '*.pem' ! -name 'ca*')"
	survivors := []string{"ctl-2", "ctl-3", "n001", "n002", "login1"}
	s.machines["ctl-1"].powerOff(t)
	s.each(t, controllers[1:], `sed -i '/^tls {/a lifetime = "40s"' /etc/rowel/config.hcl; systemctl restart rowel-controller`)
	s.each(t, []string{"ctl-2", "n001", "n002", "login1"}, "systemctl restart rowel-agent")
	for _, name := range survivors {
		s.machines[name].until(t, "for file in "+issued+"; do openssl x509 -in $file -checkend 60 || cp $file short.pem; done; test -e short.pem")
	}
	for _, name := range survivors {
		s.machines[name].until(t, "! openssl x509 -in short.pem -checkend 0")
	}
	s.each(t, survivors, "systemctl try-restart rowel-controller rowel-agent")
	s.runJobs(t)
	s.login.sh(t, asUser("srun -w ctl-2 true"))
}
