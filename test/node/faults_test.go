//go:build node

package node

import (
	"errors"
	"fmt"
)

// The files that fill the node's disk and the NFS server's.
const (
	localFiller = "/filler"
	homeFiller  = "/srv/filler"
)

// hangNFS drops the packets to the server of /home and /data.
func (n *node) hangNFS() {
	n.t.Helper()
	n.shell("nfs-server hang")
}

// restoreNFS returns when the client has noticed, which can take as long as the hang has lasted.
func (n *node) restoreNFS() {
	n.t.Helper()
	n.shell("nfs-server answer; stat -f /home")
}

// fillDisk leaves no block free on the file system of the filler.
func (n *node) fillDisk(filler string) {
	n.t.Helper()
	n.shell(fmt.Sprintf("sync; fallocate -l 10G %[1]s || true; cat /dev/zero >>%[1]s || true", filler))
}

// awaitBlocked waits until the user has a thread of that name in an uninterruptible sleep.
func (n *node) awaitBlocked(owner user, name string) {
	n.t.Helper()
	n.awaitShell(fmt.Sprintf("ps -L -u %s -o stat=,comm= | grep '^D.* %s$'", owner, name))
}

func beginReboot() {
	_, _ = inGuest("systemctl reboot") // the shell may end before it answers
}

// reboot shuts the node down in order, and returns after its boot.
func (n *node) reboot() {
	n.t.Helper()
	const readBootID = "cat /proc/sys/kernel/random/boot_id"
	before := n.shell(readBootID)
	beginReboot()
	n.check(poll(bootTimeout, func() error {
		id, err := inGuest(readBootID)
		if err == nil && id == before {
			return errors.New("n1 has not shut down")
		}
		return err
	}))
	n.check(awaitBoot())
}

// reset is a power cut, and returns after the boot.
func (n *node) reset() {
	n.t.Helper()
	n.check(pressReset())
	n.check(awaitBoot())
}
