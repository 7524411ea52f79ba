//go:build install

package systemd

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/test/testenv"
)

var (
	rootArchive = flag.String("root", "", "the archive that testdata/debian.sh builds")
	debFile     = flag.String("deb", "", "the package to test; rowel-slurm must be beside it")
)

const (
	// rootID is the host's ID of a machine's root, which so has no rights to the host's files, devices or kernel settings.
	rootID      = 1 << 30
	hangTimeout = 2 * time.Minute
)

var systemPath = []string{"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	must(t, err)
	return string(text)
}

func eventually(t *testing.T, try func() error) {
	t.Helper()
	deadline := time.Now().Add(hangTimeout)
	for err := try(); err != nil; err = try() {
		if time.Now().After(deadline) {
			t.Fatalf("timed out: %v", err)
		}
		time.Sleep(time.Second / 2)
	}
}

// inUserNamespace returns a script that runs as the root of a new user namespace, and ends with the test binary.
func inUserNamespace(dir, script string, args ...string) *exec.Cmd {
	ids := []syscall.SysProcIDMap{{HostID: rootID, Size: 1 << 16}}
	cmd := exec.Command("/bin/sh", append([]string{"-ec", script, "sh"}, args...)...)
	cmd.Dir, cmd.Env, cmd.Stderr = dir, systemPath, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags: syscall.CLONE_NEWUSER, UidMappings: ids, GidMappings: ids, GidMappingsEnableSetgroups: true,
		Credential: &syscall.Credential{}, Setsid: true, Pdeathsig: syscall.SIGKILL,
	}
	return cmd
}

// unpackDebian returns a directory for machines, with their shared root file system.
func unpackDebian(t *testing.T) string { return unpackRoot(t, *rootArchive) }

func unpackRoot(t *testing.T, path string) string {
	testenv.Root(t, "create namespaces")
	if path == "" {
		testenv.Missing(t, "a root file system and a package: run make test-systemd test-journeys")
	}
	dir, err := os.MkdirTemp("", "rowel-systemd-")
	must(t, err)
	t.Cleanup(func() { must(t, os.RemoveAll(dir)) })
	must(t, os.Chown(dir, rootID, rootID))
	archive, err := os.Open(path)
	must(t, err)
	defer archive.Close()
	unpack := inUserNamespace(dir, `mkdir debian && cd debian && tar -x --numeric-owner --exclude='./dev/*'
		: >etc/machine-id
		: >etc/resolv.conf
		cd etc/systemd/system
		rm -f *.wants/*.timer *.wants/postfix* *.wants/getty* *.wants/slurm* *.wants/munge* *.wants/mariadb*`)
	unpack.Stdin = archive
	must(t, unpack.Run())
	return dir
}

// machine is a Debian system in its own namespaces. It has no network but loopback, unless it is plugged into another.
type machine struct {
	name, dir string
	cgroup    string // the root of its cgroup namespace
	init      *exec.Cmd
	exited    chan struct{}
}

// newMachine boots a machine that has the user ada.
func newMachine(t *testing.T, dir, name string) *machine {
	m := &machine{name: name, dir: filepath.Join(dir, name)}
	must(t, os.Mkdir(m.dir, 0o755))
	must(t, os.Chown(m.dir, rootID, rootID))
	t.Cleanup(func() { m.powerOff(t) })
	m.boot(t)
	m.write(t, "/etc/hosts", "127.0.0.1 localhost\n")
	m.sh(t, "useradd --create-home --shell /bin/bash ada")
	return m
}

func (m *machine) boot(t *testing.T) {
	var err error
	m.cgroup, err = os.MkdirTemp(ownCgroup(t), "rowel-systemd-")
	must(t, err)
	for _, name := range []string{".", "cgroup.procs", "cgroup.threads", "cgroup.subtree_control"} {
		must(t, os.Chown(filepath.Join(m.cgroup, name), rootID, rootID))
	}
	must(t, os.Chmod(m.cgroup, 0o755))
	cgroup, err := os.Open(m.cgroup)
	must(t, err)
	defer cgroup.Close()
	cmd, exited := inUserNamespace(m.dir, readFile(t, "testdata/boot.sh"), m.name), make(chan struct{})
	cmd.SysProcAttr.UseCgroupFD, cmd.SysProcAttr.CgroupFD = true, int(cgroup.Fd())
	cmd.SysProcAttr.Cloneflags |= syscall.CLONE_NEWPID | syscall.CLONE_NEWNS | syscall.CLONE_NEWNET |
		syscall.CLONE_NEWUTS | syscall.CLONE_NEWIPC | syscall.CLONE_NEWCGROUP
	started := make(chan error)
	go func() {
		runtime.LockOSThread() // Pdeathsig is tied to the thread
		defer close(exited)
		started <- cmd.Start()
		_ = cmd.Wait() // it always ends by a signal
	}()
	m.init, m.exited = cmd, exited
	must(t, <-started)
	m.until(t, "systemctl is-active basic.target")
}

// ownCgroup returns the test's directory in the cgroup v2 hierarchy.
func ownCgroup(t *testing.T) string {
	mount := regexp.MustCompile(`(?m)^\S+ (\S+) cgroup2 `).FindStringSubmatch(readFile(t, "/proc/mounts"))
	path := regexp.MustCompile(`(?m)^0::(.*)`).FindStringSubmatch(readFile(t, "/proc/self/cgroup"))
	if mount == nil || path == nil {
		testenv.Missing(t, "cgroup v2")
	}
	return filepath.Join(mount[1], path[1])
}

// powerOff ends all of the machine's processes, and removes its cgroups.
func (m *machine) powerOff(t *testing.T) {
	if m.init != nil && m.init.Process != nil {
		_ = m.init.Process.Kill() // it may have exited
		<-m.exited
	}
	var cgroups []string
	_ = filepath.WalkDir(m.cgroup, func(path string, entry fs.DirEntry, err error) error { // there may be none
		if err == nil && entry.IsDir() {
			cgroups = append(cgroups, path)
		}
		return err
	})
	for _, path := range slices.Backward(cgroups) {
		eventually(t, func() error { return os.Remove(path) })
	}
}

// awaitReboot stands in for the firmware: once the machine has shut down for a reboot, it boots it again.
func (m *machine) awaitReboot(t *testing.T) {
	t.Helper()
	select {
	case <-m.exited:
	case <-time.After(hangTimeout):
		t.Fatalf("%s did not shut down", m.name)
	}
	if m.init.ProcessState.Sys().(syscall.WaitStatus).Signal() != syscall.SIGHUP { // see reboot(2)
		t.Fatalf("%s did not reboot: %v", m.name, m.init.ProcessState)
	}
	m.powerOff(t)
	m.boot(t)
}

func (m *machine) pid() string { return strconv.Itoa(m.init.Process.Pid) }

// run runs a script as the machine's root, and returns its output.
func (m *machine) run(script, stdin string) (string, error) {
	cgroup, err := os.Open(filepath.Join(m.cgroup, "init.scope"))
	if err != nil {
		return "", err
	}
	defer cgroup.Close()
	ctx, cancel := context.WithTimeout(context.Background(), hangTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "nsenter", "--target", m.pid(), "--user", "--pid", "--mount", "--net", "--uts", "--ipc", "--cgroup",
		"/bin/bash", "-ec", "cd\n"+script)
	cmd.Env = append([]string{"HOME=/root", "USER=root"}, systemPath...)
	cmd.Stdin, cmd.WaitDelay = strings.NewReader(stdin), 10*time.Second
	cmd.SysProcAttr = &syscall.SysProcAttr{UseCgroupFD: true, CgroupFD: int(cgroup.Fd())}
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("on %s:\n%s\n%w:\n%s", m.name, script, err, out)
	}
	return string(out), err
}

// check runs a script, which must succeed and print all the wanted texts.
func (m *machine) check(script string, wanted ...string) error {
	out, err := m.run(script, "")
	for _, text := range wanted {
		if err == nil && !strings.Contains(out, text) {
			err = fmt.Errorf("on %s:\n%s\nwant %q in:\n%s", m.name, script, text, out)
		}
	}
	return err
}

func (m *machine) sh(t *testing.T, script string, wanted ...string) {
	t.Helper()
	must(t, m.check(script, wanted...))
}

// output returns the output of a script, which must succeed.
func (m *machine) output(t *testing.T, script string) string {
	t.Helper()
	out, err := m.run(script, "")
	must(t, err)
	return out
}

// fails runs a script, which must exit with the status and print all the wanted texts.
func (m *machine) fails(t *testing.T, status int, script string, wanted ...string) {
	t.Helper()
	m.sh(t, fmt.Sprintf("set +e\n(set -e\n%s\n)\necho \"exit status $?.\"", script), append(wanted, fmt.Sprintf("exit status %d.", status))...)
}

func (m *machine) until(t *testing.T, script string, wanted ...string) {
	t.Helper()
	eventually(t, func() error { return m.check(script, wanted...) })
}

func (m *machine) write(t *testing.T, path, content string) {
	t.Helper()
	_, err := m.run("install -D -m 644 /dev/null "+path+" && cat >"+path, content)
	must(t, err)
}

// program writes a shell script, which stands in for hardware or a site's own program.
func (m *machine) program(t *testing.T, path, script string) {
	t.Helper()
	m.write(t, path, "#!/bin/sh -e\n"+script+"\n")
	m.sh(t, "chmod 755 "+path)
}

// logOnFailure adds the end of the daemons' logs to a failed test.
func (m *machine) logOnFailure(t *testing.T) {
	if t.Failed() {
		out, _ := m.run("journalctl --no-pager --lines 12 --output cat --unit 'rowel-*' --unit 'slurm*'; rowel nodes; rowel queue; rowel plugin runs", "")
		t.Logf("%s:\n%s", m.name, out)
	}
}

// listen listens in the machine's network namespace.
func (m *machine) listen(t *testing.T, address string) (listener net.Listener) {
	namespace, err := os.Open("/proc/" + m.pid() + "/ns/net")
	must(t, err)
	defer namespace.Close()
	done := make(chan error)
	go func() {
		runtime.LockOSThread() // the thread ends with the goroutine
		err := unix.Setns(int(namespace.Fd()), unix.CLONE_NEWNET)
		if err == nil {
			listener, err = net.Listen("tcp", address)
		}
		done <- err
	}()
	must(t, <-done)
	return listener
}

// plug connects the machine to the bridge "switch" of another one.
func (m *machine) plug(t *testing.T, hub *machine, address string) {
	port := "port" + m.pid()
	out, err := exec.Command("nsenter", "--target", hub.pid(), "--net",
		"ip", "link", "add", port, "up", "master", "switch", "type", "veth", "peer", "eth0", "netns", m.pid()).CombinedOutput()
	if err != nil {
		t.Fatal(errors.Join(err, errors.New(string(out))))
	}
	// The same MAC address after a reboot keeps the others' ARP caches valid.
	mac := net.HardwareAddr(append([]byte{2, 0}, net.ParseIP(address).To4()...))
	m.sh(t, fmt.Sprintf("ip link set eth0 address %s up && ip address add %s/24 dev eth0", mac, address))
}
