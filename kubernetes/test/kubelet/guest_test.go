//go:build kubelet

package kubelet

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/rowelhq/rowel/test/testenv"
)

// These addresses exist only in the test's network namespace. The files in testdata/guest repeat them.
const (
	hostAddress  = "10.0.2.2"
	guestAddress = "10.0.2.15"
	podRange     = "10.244.0.0/24"
	serviceRange = "10.96.0.0/24"
	apiService   = "10.96.0.1"
)

// cheapKernel turns off the kernel's hardening, accounting and precise timers, which are slow to emulate.
const cheapKernel = "mitigations=off init_on_alloc=0 hardened_usercopy=off randomize_kstack_offset=off apparmor=0 audit=0 psi=0 " +
	"cgroup.memory=nokmem,nosocket preempt=none highres=off nohz=off nowatchdog noxsave ipv6.disable=1"

// createNetwork connects the empty network namespace that run.sh has created to the guest.
func (c *cluster) createNetwork() {
	interfaces, err := net.Interfaces()
	c.check(err)
	for _, device := range interfaces {
		if device.Flags&net.FlagUp != 0 {
			c.t.Fatalf("interface %s is up: this test needs an empty network namespace; run `make test-kubelet`", device.Name)
		}
	}
	for _, command := range []string{
		"link set lo up",
		"tuntap add tap0 mode tap",
		"address add " + hostAddress + "/24 dev tap0",
		"link set tap0 up",
		"route add " + podRange + " via " + guestAddress,
		"route add " + serviceRange + " via " + guestAddress,
	} {
		c.run("ip", strings.Fields(command)...)
	}
}

// boot starts the guest under software emulation.
func (c *cluster) boot() {
	files := os.Getenv("ROWEL_TEST_GUEST")
	c.start("guest", exec.Command("qemu-system-x86_64",
		"-nodefaults", "-display", "none", "-serial", "stdio", "-no-reboot",
		"-accel", "tcg", "-smp", "1", "-m", "3G", // on a busy machine, two virtual CPUs spin waiting for each other
		"-cpu", "max,erms=off,fsrm=off,la57=off,pku=off,smap=off", // these features are slow to emulate
		"-kernel", filepath.Join(files, "kernel"),
		"-append", "root=/dev/nvme0n1 rootwait rw init=/guest/init console=ttyS0 quiet panic=-1 "+
			cheapKernel,
		"-drive", "if=none,id=disk,format=raw,cache=unsafe,file="+filepath.Join(files, "disk"),
		"-device", "nvme,drive=disk,serial=root",
		"-netdev", "tap,id=net,ifname=tap0,script=no,downscript=no", "-device", "virtio-net-pci,netdev=net,romfile="))
}

// startNode imports the images, and starts the kubelet and kube-proxy.
func (c *cluster) startNode(kubeconfig []byte) {
	c.until("the guest has booted", func() bool {
		_, err := tryShell("test -S /run/containerd/containerd.sock")
		return err == nil
	})
	c.shell(`for image in /images/*; do ctr --connect-timeout 5m -n k8s.io images import $image; done`)
	c.shell(fmt.Sprintf("cat >/guest/kubeconfig <<'END'\n%s\nEND", kubeconfig))
	// With the default of one dead container, a garbage collection during a restart discards the last exit code.
	c.shell(`kubelet --config /guest/kubelet.yaml --kubeconfig /guest/kubeconfig --housekeeping-interval 1m \
			--maximum-dead-containers-per-container 3 >/var/log/kubelet.log 2>&1 &
		kube-proxy --kubeconfig /guest/kubeconfig --cluster-cidr ` + podRange + ` >/var/log/kube-proxy.log 2>&1 &`)
	c.until("the node is ready", func() bool {
		return c.get("nodes", `{.items[*].status.conditions[?(@.type=="Ready")].status}`) == "True"
	})
}

// shell runs a script as root in the guest, and returns its output.
func (c *cluster) shell(script string) string {
	c.t.Helper()
	out, err := tryShell(script)
	c.check(err)
	return out
}

func tryShell(script string) (string, error) {
	return testenv.RunInGuest(guestAddress, script, timeout)
}
