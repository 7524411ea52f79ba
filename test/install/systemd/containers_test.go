//go:build install

package systemd

import "testing"

// containers runs a named container as an ordinary user under each runtime. The image is mounted if the host's
// /dev/fuse is open to everybody, and otherwise unpacked.
func containers(t *testing.T, m *machine) {
	m.sh(t, asUser(`mkdir -p image/bin image/etc && cp /bin/busybox image/bin/sh && mksquashfs image image.sqsh -all-root -quiet`))
	m.program(t, "/usr/local/bin/container-job", `set -e
		srun --container-image ./image.sqsh --container-name a --container-remap-root /bin/sh -c 'echo "made by $(id -un)" >/etc/marker'
		srun --container-name a --no-container-remap-root --container-mount-home --container-save saved.sqsh \
			/bin/sh -c 'echo "used by $(id -un)" >>/etc/marker; test -e ~/image.sqsh'
		[ -w /dev/fuse ] && helpers='rowel-keeper squashfuse_ll' || helpers=rowel-keeper
		for name in $helpers; do cmp "/proc/$(pgrep -x $name)/cgroup" /proc/self/cgroup; done`)
	for _, runtime := range []string{"crun", "runc"} {
		m.sh(t, asUser(`sbatch --wait -o container.txt /usr/local/bin/container-job || { cat container.txt; exit 1; }
			srun --container-image ./saved.sqsh /bin/sh -c 'cat /etc/marker'`), "made by root", "used by ada")
		m.until(t, "test -z \"$(pgrep -u ada 'keeper|fuse')\"")
		m.sh(t, "rm $(command -v "+runtime+")")
	}
}
