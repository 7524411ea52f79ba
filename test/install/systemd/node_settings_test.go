//go:build install

package systemd

import (
	"strings"
	"testing"
)

// TestComputeNodeSettings follows "Compute nodes" in deployment.md. Its parts run in order.
func TestComputeNodeSettings(t *testing.T) {
	m := newMachine(t, unpackDebian(t), "n001")
	m.copyPackages(t)
	m.write(t, "bin/rowel_0_s390x.deb", "a release has a package for each architecture")
	m.sh(t, "systemctl start systemd-logind\n"+removesIPC, "b true")
	m.sh(t, "cd bin\n"+block(t, "deployment.md", " ./rowel-slurm_"))
	m.until(t, removesIPC, "b false")
	m.write(t, "/etc/hosts", "127.0.0.1 localhost n001\n")
	if out := m.output(t, "rowel init prod --controllers n001 --nodes n001 --without-checks"); strings.Contains(out, "warning") {
		t.Errorf("with the package's defaults:\n%s", out)
	}
	for _, part := range []struct {
		name string
		run  func(*testing.T, *machine)
	}{
		{"early reload", earlyReload},
		{"late and failed mounts", lateAndFailedMounts},
		{"shutdown", shutdownBeforeMounts},
		{"purge", purgeWithSSH},
	} {
		t.Run(part.name, func(t *testing.T) {
			defer m.logOnFailure(t)
			part.run(t, m)
		})
	}
}

const (
	removesIPC = "busctl get-property org.freedesktop.login1 /org/freedesktop/login1 org.freedesktop.login1.Manager RemoveIPC"
	agentLog   = "journalctl --output cat _SYSTEMD_INVOCATION_ID=$(systemctl show --property InvocationID --value rowel-agent)"
	agentPID   = "systemctl show --property MainPID --value rowel-agent"
)

func (m *machine) reboot(t *testing.T) {
	_, _ = m.run("systemctl reboot", "") // the shutdown may kill it
	m.awaitReboot(t)
}

func earlyReload(t *testing.T, m *machine) {
	for range 3 {
		m.sh(t, "systemctl restart rowel-agent; systemctl kill --kill-who=main --signal=HUP rowel-agent; cd /tmp; srun true")
	}
}

func lateAndFailedMounts(t *testing.T, m *machine) {
	m.write(t, "/etc/systemd/system/late.service",
		"[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/sh -c 'until [ -e /run/ready ]; do sleep 0.1; done'\n"+
			"[Unit]\nDefaultDependencies=no\n")
	m.write(t, "/etc/fstab", `tmpfs /late tmpfs _netdev,nofail,x-systemd.requires=late.service 0 0
tmpfs /optional nosuchfs _netdev,nofail 0 0
tmpfs /required nosuchfs _netdev 0 0
`)
	m.reboot(t)
	m.until(t, agentLog, `units=["late.mount", "required.mount"]`)
	m.sh(t, "touch /run/ready")
	m.until(t, agentLog, `units=["required.mount"]`)
	m.sh(t, "test ! -e /run/rowel/agent.sock; mount -t tmpfs tmpfs /required")
	m.sh(t, "cd /tmp; srun mountpoint /late")

	m.sh(t, agentPID+" >pid; systemctl stop required.mount late.mount; "+agentPID+" | cmp - pid")
	m.sh(t, "systemctl restart rowel-agent; cd /tmp; srun true")
}

func shutdownBeforeMounts(t *testing.T, m *machine) {
	m.write(t, "/etc/systemd/system/hangs.service", "[Service]\nType=oneshot\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=multi-user.target\n")
	m.write(t, "/etc/fstab", "tmpfs /local tmpfs nofail 0 0\ntmpfs /remote tmpfs _netdev,nofail 0 0\n")
	m.sh(t, "systemctl enable hangs")
	m.reboot(t)
	m.until(t, "systemctl is-active rowel-shutdown && ! systemctl is-active multi-user.target")

	m.program(t, "/usr/local/bin/checkpoint", `trap 'sleep 3; cat /local/state /remote/state /manual/state >/root/saved; exit' TERM
		touch /root/started
		sleep infinity & wait`)
	m.sh(t, `mkdir /manual; mount -t tmpfs tmpfs /manual
		for name in local remote manual; do echo $name >/$name/state; done
		sbatch --no-requeue /usr/local/bin/checkpoint`)
	m.until(t, "test -e started")
	m.sh(t, "systemctl disable hangs")
	m.reboot(t)
	m.sh(t, "cat saved", "local\nremote\nmanual\n")
}

func purgeWithSSH(t *testing.T, m *machine) {
	m.until(t, "systemctl is-active rowel-agent")
	m.sh(t, "dpkg --purge rowel-slurm; echo '@include rowel-ssh' >>/etc/pam.d/sshd")
	m.fails(t, 1, "dpkg --purge rowel", "/etc/pam.d/sshd includes rowel-ssh")
	m.sh(t, "test -e /etc/pam.d/rowel-ssh; systemctl is-active rowel-agent")
	m.sh(t, "sed -i.saved /rowel-ssh/d /etc/pam.d/sshd; dpkg --purge rowel")
	m.until(t, removesIPC, "b true")
}
