package e2e

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/test/network"
	"github.com/rowelhq/rowel/test/testenv"
)

// The users of a sharedMachine.
const (
	uidOfController = 1990
	uidOfOwner      = 1991 // has a running job
	uidOfOther      = 1992
)

const sharedMachineUsers = `root:x:0:0::/:/bin/sh
rowel:x:1990:1990::/:/bin/sh
jobowner:x:1991:1991::/:/bin/sh
other:x:1992:1992::/:/bin/sh
`

// jobSecret is in the name, script, environment and output of every job.
const jobSecret = "hunter2"

// TestListenersGiveAnotherUserNothingPrivate lists the sockets of a machine on which a step runs, and tries each as
// another user. A new listener needs a probe in listenerProbes, and a row in docs/security.md.
func TestListenersGiveAnotherUserNothingPrivate(t *testing.T) {
	t.Parallel()
	t.Run("package", func(t *testing.T) {
		t.Parallel()
		m := newSharedMachine(t, uidOfController)
		text, err := os.ReadFile("../../deploy/package/config.hcl")
		if err != nil {
			t.Fatal(err)
		}
		m.mounts.run(func() error { return os.WriteFile("/run/config.hcl", text, 0o644) })
		m.start(uidOfController, "controller", "--config", "/run/config.hcl")
		m.start(0, "agent", "--config", "/run/config.hcl").awaitLogged("node registered")
		m.start(uidOfController, "web", "--config", "/run/config.hcl").awaitLogged("serving the console")
		m.probeListeners()
	})
	t.Run("dev", func(t *testing.T) {
		t.Parallel()
		m := newSharedMachine(t, 0)
		m.start(0, "dev", "--data", "/var/lib/rowel").awaitLogged("is running")
		m.probeListeners()
	})
}

// sharedMachine has its own network, users, /run and /var/lib, so that the daemons can use their default addresses.
type sharedMachine struct {
	t          *testing.T
	mounts     *mountNamespace
	controller int // its UID
}

func newSharedMachine(t *testing.T, controller int) *sharedMachine {
	testenv.Program(t, "ss", "iproute2")
	m := &sharedMachine{t: t, mounts: newMountNamespace(t, network.New(t, 1).Hosts[0]), controller: controller}
	m.mustRun(0, "sh", "-ec", `mount -t tmpfs -o mode=755 tmpfs /run
		mount -t tmpfs -o mode=755 tmpfs /var/lib
		install -d -m 1777 /run/tmp
		install -d -o "$3" /var/lib/rowel
		install -D "$1" /run/bin/rowel
		printf %s "$2" >/run/passwd
		mount --bind /run/passwd /etc/passwd`, "sh", rowel, sharedMachineUsers, strconv.Itoa(controller))
	return m
}

func credentialOf(uid int) *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uint32(uid), Gid: uint32(uid)}}
}

// start runs a daemon until the test ends.
func (m *sharedMachine) start(uid int, args ...string) *process {
	p := &process{t: m.t, args: args, log: &logBuffer{}, attr: credentialOf(uid)}
	p.launcher = []string{"env", "--ignore-environment", "--chdir=/", "HOME=/run/tmp", "TMPDIR=/run/tmp", "/run/bin/rowel"}
	m.mounts.run(func() error {
		p.start()
		return nil
	})
	m.t.Cleanup(func() {
		p.kill()
		if m.t.Failed() {
			m.t.Logf("log of %s:\n%s", args[0], p.log.tail(30))
		}
	})
	return p
}

// run returns all that a user's command prints.
func (m *sharedMachine) run(uid int, argv ...string) (printed string, err error) {
	m.mounts.run(func() error {
		cmd := exec.Command("env", argv...)
		cmd.Dir, cmd.SysProcAttr = "/", credentialOf(uid)
		cmd.Env = []string{"PATH=/run/bin:/usr/bin:/bin:/usr/sbin:/sbin", "HOME=/run/tmp", "TMPDIR=/run/tmp"}
		var out []byte
		out, err = cmd.CombinedOutput()
		printed = string(out)
		return nil
	})
	return printed, err
}

func (m *sharedMachine) mustRun(uid int, argv ...string) string {
	m.t.Helper()
	printed, err := m.run(uid, argv...)
	if err != nil {
		m.t.Fatalf("%q: %v\n%s", argv, err, printed)
	}
	return printed
}

// asUser calls f on a thread that has a user's IDs, and that ends with it.
func (m *sharedMachine) asUser(uid int, f func()) {
	m.mounts.run(func() error {
		id := uintptr(uid)
		for _, call := range []uintptr{unix.SYS_SETRESGID, unix.SYS_SETRESUID} { // Go's own functions change every thread
			if _, _, errno := unix.RawSyscall(call, id, id, 0); errno != 0 {
				return errno
			}
		}
		f()
		return nil
	})
}

// submitSecretJobs hides all jobs from other users, starts job 1 with a step, and queues job 2 for root.
func (m *sharedMachine) submitSecretJobs() {
	m.mustRun(0, "sh", "-ec", `rowel export >/run/spec.hcl
		echo 'rights { others_jobs = "hidden" }' >>/run/spec.hcl
		rowel apply --yes /run/spec.hcl`)
	submit := []string{"SECRET=" + jobSecret, "rowel", "submit", "--job-name", jobSecret, "--output=/run/tmp/output", "--wrap"}
	script := "umask 077; echo " + jobSecret + "; rowel srun sh -c 'touch /run/tmp/started; exec sleep 600'"
	m.mustRun(uidOfOwner, "install", "-m", "600", "/dev/null", "/run/tmp/output")
	m.mustRun(uidOfOwner, append(slices.Clip(submit), script)...)
	m.mustRun(0, append(slices.Clip(submit), script, "--hold")...)
	m.t.Cleanup(func() {
		m.mustRun(0, "rowel", "cancel", "1", "2")
		eventually(m.t, hangTimeout, "the job has ended", func() bool { return m.mustRun(0, "rowel", "squeue", "--noheader") == "" })
	})
	eventually(m.t, hangTimeout, "the step runs", func() bool {
		_, err := m.run(0, "test", "-e", "/run/tmp/started")
		return err == nil
	})
}

func (m *sharedMachine) probeListeners() {
	m.submitSecretJobs()
	probes, found := listenerProbes(m), m.listeners()
	for _, l := range found {
		at := slices.IndexFunc(probes, func(p listenerProbe) bool {
			return regexp.MustCompile("^" + p.pattern + "$").MatchString(l.String())
		})
		if at < 0 {
			m.t.Errorf("unknown listener %s: give it a probe, and list it in docs/security.md", l)
			continue
		}
		if err := probes[at].try(l); err != nil {
			m.t.Errorf("%s (%s): %v", probes[at].name, l, err)
		}
	}
	if !slices.ContainsFunc(found, func(l listener) bool { return strings.HasPrefix(l.address, "@rowel-steps-") }) {
		m.t.Errorf("the listeners lack those of the job: %v", found)
	}
	if files, _ := m.run(uidOfOther, "grep", "-rls", "-D", "skip", jobSecret, "/var/lib", "/run/tmp"); files != "" {
		m.t.Errorf("another user reads a job's secret in:\n%s", files)
	}
	if queue := m.mustRun(0, "rowel", "squeue", "--noheader", "--sort=i", "--format=%T"); queue != "RUNNING\nPENDING\n" {
		m.t.Errorf("afterwards the queue is:\n%s", queue)
	}
}

// listener is a socket to which a process can connect or send.
type listener struct {
	network, address string // as for net.Dial
	uid              string // of a TCP or UDP socket
	unread           bool   // of a datagram socket
}

func (l listener) String() string {
	return strings.TrimSpace(l.network + " " + l.address + " " + l.uid)
}

// listeners returns all of the machine. The kernel knows most socket files by a temporary name, so they are searched for.
func (m *sharedMachine) listeners() (all []listener) {
	networks := map[string]string{"u_str": "unix", "u_seq": "unixpacket", "u_dgr": "unixgram"}
	withFile := 0
	for line := range strings.Lines(m.mustRun(0, "ss", "--no-header", "--listening", "--numeric", "--extended", "--query=tcp,udp,unix")) {
		fields := strings.Fields(line)
		l := listener{network: fields[0], address: fields[4], unread: fields[2] != "0"}
		switch name, isUnix := networks[l.network]; {
		case !isUnix:
			l.uid = "uid:0" // ss leaves it out
			if at := slices.IndexFunc(fields, func(field string) bool { return strings.HasPrefix(field, "uid:") }); at >= 0 {
				l.uid = fields[at]
			}
			all = append(all, l)
		case strings.HasPrefix(l.address, "@"):
			l.network = name
			all = append(all, l)
		case l.address != "*": // without an address it is unreachable
			withFile++
		}
	}
	files := m.socketFiles()
	if len(files) != withFile {
		m.t.Errorf("%d sockets listen on a file, but only these were found: %v", withFile, files)
	}
	return append(all, files...)
}

func (m *sharedMachine) socketFiles() (files []listener) {
	m.mounts.run(func() error {
		for _, dir := range []string{"/run", "/var/lib"} {
			_ = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error { // temporary files come and go
				if err == nil && entry.Type() == fs.ModeSocket {
					files = append(files, listener{network: "unix", address: path})
				}
				return nil
			})
		}
		return nil
	})
	return files
}
