//go:build install

package systemd

import (
	"strings"
	"testing"
)

// TestComputeNodeSettings follows "Compute nodes" in deployment.md.
func TestComputeNodeSettings(t *testing.T) {
	m := newMachine(t, unpackDebian(t), "n001")
	defer m.logOnFailure(t)
	m.copyPackages(t)
	m.write(t, "bin/rowel_0_s390x.deb", "a release has a package for each architecture")
	m.sh(t, "cd bin\n"+block(t, "deployment.md", " ./rowel-slurm_"))
	m.write(t, "/etc/hosts", "127.0.0.1 localhost n001\n")
	m.write(t, "/etc/fstab", "tmpfs /scratch tmpfs _netdev 0 0\n")
	m.sh(t, "systemctl daemon-reload")

	const initialize = "rowel init prod --controllers n001 --nodes n001"
	m.sh(t, initialize, "RequiresMountsFor=/scratch\n", "RemoveIPC=no\n")

	m.write(t, "/etc/systemd/system/rowel-agent.service.d/mounts.conf", block(t, "deployment.md", "RequiresMountsFor="))
	m.write(t, "/etc/systemd/logind.conf.d/rowel.conf", block(t, "deployment.md", "RemoveIPC=no"))
	m.sh(t, "systemctl daemon-reload")
	if out := m.output(t, initialize); strings.Contains(out, "warning") {
		t.Errorf("with both drop-ins:\n%s", out)
	}

	m.write(t, "/etc/fstab", "tmpfs /scratch nosuchfs _netdev 0 0\n")
	m.sh(t, "systemctl stop rowel-agent scratch.mount; systemctl daemon-reload")
	m.fails(t, 1, "systemctl start rowel-agent", "dependency")
}
