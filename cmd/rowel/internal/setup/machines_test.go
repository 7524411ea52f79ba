package setup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/setup/recovery"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

var errPlanted = errors.New("planted failure")

// outage says how the chosen step of a command fails.
type outage int

const (
	stepFails outage = iota // it has no effect, and the command handles its error
	killed                  // it takes effect, and nothing after it does
)

// testHost is a directory with the real daemons, as children of the test. It counts the steps that change it.
type testHost struct {
	t         *testing.T
	root      string
	name      string
	addresses []string // of the API, Raft and the agent

	enabled map[string]bool
	daemons map[string]*daemon

	steps  []string
	failAt int // the number of a step, from 1; 0: none
	outage outage
}

type daemon struct {
	process *os.Process
	exited  chan struct{}
	files   string // the configuration and the certificate that it has started with
}

const testConfig = `name     = %q
data_dir = "%[2]s/data"
api { listen = %[5]q }
raft {
  listen             = %[3]q
  heartbeat_timeout  = "100ms"
  election_timeout   = "100ms"
  stabilization_time = "200ms"
}
probes {
  enabled = false
}
metrics {
  enabled = false
}
agent {
  spool_dir      = "%[2]s/spool"
  socket         = "%[2]s/agent.sock"
  listen         = %[4]q
  control_groups = "off"
}
`

func newTestHost(t *testing.T, name string) *testHost {
	root, err := os.MkdirTemp("", "host") // short enough for a socket
	must(t, err)
	addresses, err := testenv.FreeAddresses(3)
	must(t, err)
	h := &testHost{t: t, root: root, name: name, addresses: addresses, enabled: map[string]bool{}, daemons: map[string]*daemon{}}
	t.Cleanup(func() {
		h.stop(agentUnit, syscall.SIGKILL)
		h.stop(controllerUnit, syscall.SIGTERM)
		must(t, os.RemoveAll(root))
	})
	h.install()
	return h
}

// install gives a host without a configuration one that keeps its files and addresses apart from this machine's.
func (h *testHost) install() {
	if exists(h.path(configName)) {
		return
	}
	text := fmt.Appendf(nil, testConfig, h.name, h.root, h.addresses[1], h.addresses[2], h.addresses[0])
	must(h.t, os.MkdirAll(h.path(""), 0o755))
	must(h.t, os.WriteFile(h.path(configName), text, 0o644))
	testguest.LinkCodeCache(h.t, filepath.Join(h.root, "data", "cache"))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (h *testHost) path(name string) string { return (&Host{Root: h.root}).etc(name) }

// machine returns the host as a new command finds it.
func (h *testHost) machine(roles ...string) *Machine {
	h.steps = nil
	host := &Host{Root: h.root, Owner: controllersUID, Disk: h, Services: h}
	return &Machine{Host: host, Roles: roles, Warn: func(string) {}}
}

func (h *testHost) step(name string, do func() error) error {
	h.steps = append(h.steps, strings.ReplaceAll(name, h.root, ""))
	isChosen := len(h.steps) == h.failAt
	isDead := h.outage == killed && h.failAt > 0 && len(h.steps) > h.failAt
	if isDead || (isChosen && h.outage == stepFails) {
		return errPlanted
	}
	if err := do(); err != nil || !isChosen {
		return err
	}
	return errPlanted
}

func (h *testHost) Replace(path string, contents []byte, mode os.FileMode, owner command.Owner) error {
	return h.step("write "+path, func() error {
		if err := (localDisk{}).Replace(path, contents, mode, command.Creator); err != nil {
			return err
		}
		return os.Chmod(path, mode|markOf(owner))
	})
}

func (h *testHost) Mkdir(path string, mode os.FileMode) error {
	return h.step("mkdir "+path, func() error { return localDisk{}.Mkdir(path, mode) })
}

func (h *testHost) Chmod(path string, mode os.FileMode) error {
	return h.step("chmod "+path, func() error { return localDisk{}.Chmod(path, mode) })
}

// markOf lets the test do without root: the files of the controller's user get the sticky bit.
func markOf(owner command.Owner) os.FileMode {
	if owner.UID == controllersUID {
		return os.ModeSticky
	}
	return 0
}

const controllersUID = 54321

func (h *testHost) Chown(path string, owner command.Owner) error {
	return h.step("chown "+path, func() error {
		info, err := os.Stat(path)
		if err != nil {
			return err
		}
		return os.Chmod(path, info.Mode().Perm()|markOf(owner))
	})
}

func (h *testHost) Rename(from, to string) error {
	return h.step("move "+from, func() error { return localDisk{}.Rename(from, to) })
}

func (h *testHost) Remove(path string) error {
	return h.step("remove "+path, func() error { return localDisk{}.Remove(path) })
}

func (h *testHost) Control(_ context.Context, args ...string) error {
	units := slices.DeleteFunc(slices.Clone(args[1:]), func(word string) bool { return word[0] == '-' })
	switch args[0] {
	case "is-active":
		return holds(h.runs(units[0]))
	case "is-failed":
		return holds(h.daemons[units[0]] != nil && !h.runs(units[0]))
	case "reset-failed":
		return nil
	}
	return h.step(strings.Join(args, " "), func() error {
		for _, unit := range units {
			if args[0] == "enable" || args[0] == "disable" {
				h.enabled[unit] = args[0] == "enable"
			}
			if args[0] == "restart" {
				h.stop(unit, syscall.SIGTERM)
			}
			if args[0] == "enable" || args[0] == "start" || args[0] == "restart" {
				h.start(unit)
			} else {
				h.stop(unit, syscall.SIGTERM)
			}
		}
		return nil
	})
}

func holds(condition bool) error {
	if !condition {
		return errors.New("exit status 3")
	}
	return nil
}

func (h *testHost) Log(_ context.Context, unit string) string {
	log, _ := os.ReadFile(filepath.Join(h.root, unit+".log"))
	return string(log)
}

func (h *testHost) runs(unit string) bool {
	if h.daemons[unit] == nil {
		return false
	}
	select {
	case <-h.daemons[unit].exited:
		return false
	default:
		return true
	}
}

func (h *testHost) start(unit string) {
	if (unit != controllerUnit && unit != agentUnit) || h.runs(unit) {
		return
	}
	log, err := os.Create(filepath.Join(h.root, unit+".log"))
	must(h.t, err)
	defer log.Close()
	cmd := exec.Command(testenv.Binary(h.t), strings.TrimPrefix(unit, "rowel-"), "--config", h.path(configName))
	cmd.Stderr, cmd.SysProcAttr = log, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	d := &daemon{exited: make(chan struct{}), files: h.daemonFiles()}
	must(h.t, cmd.Start())
	d.process, h.daemons[unit] = cmd.Process, d
	go func() {
		_ = cmd.Wait()
		close(d.exited)
	}()
}

func (h *testHost) stop(unit string, signal syscall.Signal) {
	if d := h.daemons[unit]; d != nil {
		_ = d.process.Signal(signal)
		<-d.exited
		delete(h.daemons, unit)
	}
}

func (h *testHost) daemonFiles() string {
	configuration, _ := os.ReadFile(h.path(configName))
	certificate, _ := os.ReadFile(h.path("tls/own.pem"))
	return string(configuration) + string(certificate)
}

// state describes the files and the units, without what is random. others are the hosts whose addresses it may have.
func (h *testHost) state(others ...*testHost) (lines []string) {
	var variable []string
	for _, host := range append(others, h) {
		variable = append(variable, host.root, "ROOT")
		for i, address := range host.addresses {
			variable = append(variable, address, fmt.Sprintf("%s-%d", host.name, i))
		}
	}
	must(h.t, filepath.WalkDir(h.path(""), func(path string, entry fs.DirEntry, err error) error {
		must(h.t, err)
		if entry.Name() == recovery.FormerName { // its directories are named by the time
			return fs.SkipDir
		}
		info, err := entry.Info()
		must(h.t, err)
		lines = append(lines, fmt.Sprint(strings.TrimPrefix(path, h.root), " ", info.Mode()))
		if filepath.Ext(path) == ".hcl" {
			text, err := os.ReadFile(path)
			must(h.t, err)
			lines = append(lines, strings.Split(strings.NewReplacer(variable...).Replace(string(text)), "\n")...)
		}
		return nil
	}))
	files := pki.Files{CA: h.path("tls/ca.pem"), Cert: h.path("tls/own.pem"), Key: h.path("tls/own.key"), State: h.t.TempDir()}
	_, err := pki.Open(files, "", h.name, pki.Controller, pki.Agent)
	lines = append(lines, fmt.Sprint("valid certificate: ", err == nil))
	for _, unit := range []string{controllerUnit, agentUnit} {
		isCurrent := h.runs(unit) && h.daemons[unit].files == h.daemonFiles()
		lines = append(lines, fmt.Sprintf("%s: enabled %t, runs with the present files %t", unit, h.enabled[unit], isCurrent))
	}
	return lines
}
