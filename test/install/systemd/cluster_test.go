//go:build install

package systemd

import (
	"strings"
	"testing"
)

// installByHand follows "Three controllers" with a package.
func (s site) installByHand(t *testing.T, deb string) {
	const page = "deployment.md"
	s.login.write(t, "/home/ada/bin/rowel_test.deb", readFile(t, deb))
	s.login.write(t, "/home/ada/config.hcl", block(t, page, `cluster = "prod"`))
	s.login.sh(t, "dpkg -i /home/ada/bin/rowel_test.deb")
	s.login.sh(t, asUser(block(t, page, "rowel tls init")))
	s.login.sh(t, asUser(block(t, page, "for host in")), "n001\n", "n002\n")
	s.machines["ctl-1"].sh(t, span(t, page, "rowel slurm-links /"))
}

func TestThreeControllers(t *testing.T) {
	s := newSite(t, unpackDebian(t))
	s.add(t, "ctl-4")
	defer s.machines["ctl-1"].logOnFailure(t)
	s.installByHand(t, *debFile)
	for _, name := range []string{"n001", "n002"} {
		s.machines[name].write(t, "reboot.hcl", block(t, "nodes.md", `command "reboot"`))
		s.machines[name].sh(t, "cat reboot.hcl >>/etc/rowel/config.hcl; systemctl restart rowel-agent")
	}
	for _, part := range []struct {
		name string
		run  func(*testing.T, site)
	}{
		{"login node", loginNode},
		{"web console", webConsole},
		{"heal", heal},
		{"maintenance", maintenance},
		{"ssh", sshToNodes},
		{"lost quorum", lostQuorum},
		{"join and renew", joinAndRenew},
	} {
		t.Run(part.name, func(t *testing.T) {
			defer s.machines["n001"].logOnFailure(t)
			defer s.login.logOnFailure(t)
			part.run(t, s)
		})
	}
}

func (s site) awaitReboot(t *testing.T, name string) {
	t.Helper()
	s.machines[name].awaitReboot(t)
	s.machines[name].plug(t, s.login, addressOf(name))
}

func loginNode(t *testing.T, s site) {
	const page = "deployment.md"
	config := strings.Replace(block(t, page, `cluster = "prod"`), "agent {", "agent {\n"+span(t, page, "login_only"), 1)
	s.login.write(t, "/etc/rowel/config.hcl", config)
	s.login.sh(t, `cd /home/ada; rowel tls issue agent login1; install -D -m 644 tls/ca.pem /etc/rowel/tls/ca.pem
		cp tls/login1.pem /etc/rowel/tls/own.pem; cp tls/login1.key /etc/rowel/tls/own.key; systemctl enable --now rowel-agent`)
	s.machines["ctl-1"].sh(t, span(t, page, "rowel export > spec.hcl")+"\ncat >>spec.hcl <<'END'\n"+block(t, page, "login_nodes")+"END\n"+
		span(t, page, "rowel apply spec.hcl")+" --yes")
	// An empty HOME hides the saved login.
	s.login.until(t, asUser("HOME=/nonexistent rowel run --chdir /tmp -- id -un"), "ada\n")
}

func webConsole(t *testing.T, s site) {
	s.login.write(t, "/etc/rowel/web.hcl", block(t, "web.md", `listen      = ":443"`))
	s.login.sh(t, `install -D -m 644 /home/ada/tls/ca.pem /etc/rowel/tls/ca.pem
		openssl req -x509 -newkey ed25519 -noenc -subj /CN=login1 -addext subjectAltName=DNS:login1 \
			-keyout /etc/rowel/web.key -out /etc/rowel/web.pem`)
	s.login.sh(t, `sed -n 's/^#   //p' /usr/lib/systemd/system/rowel-web.service | sh -e`)
	s.login.until(t, asUser(`export "$(rowel scontrol token)"
		curl -fsS --cacert /etc/rowel/web.pem -H "X-SLURM-USER-TOKEN: $SLURM_JWT" https://login1/slurm/v0.0.42/nodes`), "n002")
}

// heal repairs a node whose fault ends with a reboot.
func heal(t *testing.T, s site) {
	controller := s.machines["ctl-1"]
	for _, name := range []string{"n001", "n002"} {
		m := s.machines[name]
		m.program(t, "/usr/sbin/nhc", "test ! -e /run/broken")
		m.write(t, "heal.hcl", block(t, checks, `command "nhc"`)+shellCommand("burn-in", "touch /var/log/tested")+"\n")
		m.sh(t, "cat heal.hcl >>/etc/rowel/config.hcl; systemctl restart rowel-agent")
	}
	controller.sh(t, block(t, checks, "--grant command:nhc")+"rowel plugin activate command --interval 2s")
	controller.deactivateLater(t, "command")
	controller.activate(t, "heal", `{"test_command": "burn-in"}`, append(grantsOf(t, "heal"), "action:reboot", "node-command:burn-in")...)
	controller.sh(t, asUser("sbatch -J moved -w n001 --chdir /tmp --wrap '[ -e /var/log/tested ] || sleep 600'"))
	controller.until(t, "squeue -h -o %T", "RUNNING")
	s.machines["n001"].sh(t, "touch /run/broken")
	s.awaitReboot(t, "n001")
	controller.until(t, "sacct -a -X --name moved -o state", "COMPLETED")
}

func maintenance(t *testing.T, s site) {
	controller := s.machines["ctl-1"]
	example := strings.NewReplacer("n[1-2]", "n[001-002]", "now+2days", "now").Replace(block(t, "maintenance.md", "create reservation"))
	before, after, _ := strings.Cut(example, "rowel node resume")
	controller.sh(t, before)
	s.awaitReboot(t, "n001")
	s.awaitReboot(t, "n002")
	controller.until(t, "! scontrol show nodes | grep REBOOT")
	controller.sh(t, "rowel node resume"+after)
}

func sshToNodes(t *testing.T, s site) {
	s.login.sh(t, asUser("rowel submit -J host -w n001 --chdir /tmp --wrap 'sleep 600'"))
	s.machines["ctl-1"].until(t, "squeue -h -n host -o %T", "RUNNING")
	s.machines["n001"].sh(t, strings.ReplaceAll(block(t, "ssh.md", "pam-adopt"), " ann", " ada"))
	s.login.sh(t, asUser("ssh n001 cat /proc/self/cgroup"), "0::"+jobCgroups)
	s.machines["ctl-1"].sh(t, "scancel -n host")
	s.login.until(t, asUser("! ssh n001 true"))
}

// lostQuorum recovers as root, which must leave the data usable by the unit's user.
func lostQuorum(t *testing.T, s site) {
	for _, name := range []string{"ctl-1", "ctl-2", "ctl-3"} {
		s.machines[name].sh(t, "systemctl stop rowel-controller")
	}
	s.machines["ctl-1"].sh(t, block(t, "backup.md", "--accept-data-loss")+"systemctl start rowel-controller")
	for _, name := range []string{"ctl-2", "ctl-3"} {
		s.machines[name].sh(t, "mv /var/lib/rowel /var/lib/rowel.lost; systemctl start rowel-controller")
	}
	s.login.sh(t, asUser("rowel run -N 2 --chdir /tmp -- hostname"), "n001", "n002")
}

// joinAndRenew adds a controller with a join token. The unit cannot write a renewed certificate to /etc.
func joinAndRenew(t *testing.T, s site) {
	controller, added := s.machines["ctl-1"], s.machines["ctl-4"]
	defer added.logOnFailure(t)
	s.login.sh(t, asUser(`for host in ctl-1 ctl-2 ctl-3; do
			scp tls/ca.key root@$host:/etc/rowel/tls
			ssh root@$host "chown rowel /etc/rowel/tls/ca.key"
			ssh root@$host "sed -i '/^tls {/a ca_key = \"/etc/rowel/tls/ca.key\"' /etc/rowel/config.hcl"
			ssh root@$host systemctl restart rowel-controller
		done
		scp bin/rowel_test.deb root@ctl-4:; ssh root@ctl-4 dpkg -i rowel_test.deb`))
	s.giveSSHKey(t, controller)
	printed, err := controller.run("exec 2>errors\n"+block(t, "security.md", "rowel join ctl-1"), "")
	must(t, err)
	added.write(t, "/etc/rowel/config.hcl", printed+span(t, "membership.md", "join_only = true")+"\n")
	added.sh(t, "systemctl enable --now --no-block rowel-controller")
	for command := range strings.Lines(block(t, "membership.md", "member add")) {
		controller.until(t, command)
	}

	controller.sh(t, `sed -i '/^tls {/a lifetime = "30s"' /etc/rowel/config.hcl; systemctl restart rowel-controller`)
	controller.until(t, "cat /var/lib/rowel/controller-tls/*", "BEGIN CERTIFICATE")
}
