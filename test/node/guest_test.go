//go:build node

package node

import (
	"crypto/sha256"
	"fmt"
	"io"
	"net"
	"os"
	"regexp"
	"strings"

	"github.com/rowelhq/rowel/test/testenv"
)

// testdata/machines.sh chooses the first two.
const (
	monitorSocket       = "/run/monitor"
	consoleLog          = "/run/console.log"
	uncompressedPackage = "/run/rowel.deb"
)

// agentSettings go into the block "agent". The guest has one CPU, and the timeouts are short to keep the tests so.
const agentSettings = `cpus = 16
kill_wait = "5s"
unkillable_timeout = "5s"
tmp_dir = "/scratch"
`

// inGuest runs a script as root on n1.
func inGuest(script string) (string, error) {
	out, err := testenv.RunInGuest("n1", script, 2*hangTimeout)
	return strings.TrimSpace(out), err
}

// awaitBoot returns when systemd has started every unit.
func awaitBoot() error {
	return poll(bootTimeout, func() error {
		_, err := inGuest("systemctl is-system-running --wait | grep -E 'running|degraded'")
		return err
	})
}

// pressReset restarts the guest without a shutdown.
func pressReset() error {
	conn, err := net.Dial("unix", monitorSocket)
	if err != nil {
		return err
	}
	defer conn.Close()
	if _, err := fmt.Fprintln(conn, "system_reset"); err != nil {
		return err
	}
	if err := conn.(*net.UnixConn).CloseWrite(); err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, conn)
	return err
}

// installPackage leaves the package in the guest as /root/rowel.deb.
func installPackage() error {
	deb, err := os.ReadFile(uncompressedPackage)
	if err != nil {
		return err
	}
	installed := fmt.Sprintf("/root/installed-%x", sha256.Sum256(deb))
	if _, err := inGuest("test -e " + installed); err == nil {
		return nil
	}

	listener, err := net.Listen("tcp", "ctl:0")
	if err != nil {
		return err
	}
	defer listener.Close()
	go func() {
		if conn, err := listener.Accept(); err == nil {
			_, _ = conn.Write(deb) // dpkg refuses a truncated package
			_ = conn.Close()
		}
	}()
	_, err = inGuest(fmt.Sprintf(`rm -f /root/installed-*
		bash -c 'cat </dev/tcp/ctl/%d' >/root/rowel.deb
		dpkg --force-confold -i /root/rowel.deb
		test -e /usr/bin/srun || rowel slurm-links /usr/bin
		systemctl try-restart rowel-agent
		touch %s
		sync`, listener.Addr().(*net.TCPAddr).Port, installed))
	return err
}

// joinCluster also makes n1 a login node, so that jobs can run srun there.
func joinCluster() error {
	if _, err := inGuest("test -e /root/joined.hcl"); err == nil {
		return nil
	}
	const allowLogins = `{ rowel export; echo 'rights { login_nodes = "n1" }'; } >spec.hcl; rowel apply --yes spec.hcl`
	if _, err := root.run("sh", "-ec", allowLogins); err != nil {
		return err
	}
	out, err := root.run("rowel", "join-token", "agent", "n1")
	if err != nil {
		return err
	}
	token := regexp.MustCompile(`rowel_\S+`).FindString(out)
	_, err = inGuest(fmt.Sprintf(`install -d -m 1777 /scratch /local
		cat >/root/agent.hcl <<'END'
%sEND
		sed -i '/^agent {/r /root/agent.hcl' /etc/rowel/config.hcl
		echo %s | rowel join ctl:6817 --as node
		cp /etc/rowel/config.hcl /root/joined.hcl
		sync`, agentSettings, token))
	return err
}
