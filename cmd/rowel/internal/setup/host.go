package setup

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/setup/recovery"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/config"
)

// Host is the operating system of a machine. The set-up changes it only through Disk and Services.
type Host struct {
	Root     string // the directory that contains etc
	Owner    int    // the UID of the controller's unit
	Disk     Disk
	Services Services // nil: the machine's daemons are not the packaged units

	config string // the configuration file; empty: the package's
}

// Disk changes files. Each call is atomic.
type Disk interface {
	Replace(path string, contents []byte, mode os.FileMode, owner command.Owner) error
	Mkdir(path string, mode os.FileMode) error
	Chmod(path string, mode os.FileMode) error
	Chown(path string, owner command.Owner) error
	Rename(from, to string) error
	Remove(path string) error
}

// Services is the service manager.
type Services interface {
	// Control takes the arguments of systemctl.
	Control(ctx context.Context, args ...string) error
	// Log returns the last lines of a unit's log, if there are any.
	Log(ctx context.Context, unit string) string
}

// ThisHost returns the machine that the command runs on. It requires root, systemd and the package.
func ThisHost() (*Host, error) {
	if os.Geteuid() != 0 {
		return nil, core.Refuse(core.Denied, "permission_denied", "run this command as root")
	}
	account, err := client.PatientAccounts().User("rowel")
	if err != nil || !exists("/run/systemd/system") {
		return nil, core.Errorf(core.Conflict, "this command requires systemd and the rowel package: see docs/deployment.md")
	}
	return &Host{Root: "/", Owner: int(account.UID), Disk: localDisk{}, Services: systemd{}}, nil
}

// HostOf is ThisHost for the daemons that have a configuration file, which may run without systemd and the package.
func HostOf(configFile string) (*Host, error) {
	path, err := filepath.Abs(configFile)
	if err != nil {
		return nil, err
	}
	loaded, err := config.Load(path)
	if err != nil {
		return nil, &command.ExitError{Code: core.ExitBadConfig, Err: err}
	}
	if packaged, err := ThisHost(); err == nil && path == packaged.configFile() {
		return packaged, nil
	}
	host := &Host{Root: "/", Owner: os.Geteuid(), Disk: localDisk{}, config: path}
	var data syscall.Stat_t
	if syscall.Stat(filepath.Join(loaded.DataDir, "raft"), &data) == nil {
		host.Owner = int(data.Uid)
	}
	return host, nil
}

func (h *Host) configFile() string { return cmp.Or(h.config, h.etc(configName)) }

// etc returns a path in the directory of the configuration.
func (h *Host) etc(names ...string) string {
	if h.config != "" {
		return filepath.Join(filepath.Dir(h.config), filepath.Join(names...))
	}
	return filepath.Join(h.Root, recovery.Dir, filepath.Join(names...))
}

type localDisk struct{}

func (localDisk) Replace(path string, contents []byte, mode os.FileMode, owner command.Owner) error {
	return command.ReplaceOwnedFile(path, contents, mode, owner)
}

func (localDisk) Chown(path string, owner command.Owner) error {
	return os.Chown(path, owner.UID, owner.GID)
}

// Mkdir gives the directory its name last, because the umask has a part in its first mode.
func (localDisk) Mkdir(path string, mode os.FileMode) error {
	unnamed := filepath.Join(filepath.Dir(path), "."+filepath.Base(path)+".new")
	if err := os.MkdirAll(unnamed, mode); err != nil {
		return err
	}
	if err := os.Chmod(unnamed, mode); err != nil {
		return err
	}
	return os.Rename(unnamed, path)
}

func (localDisk) Chmod(path string, mode os.FileMode) error { return os.Chmod(path, mode) }
func (localDisk) Rename(from, to string) error              { return os.Rename(from, to) }
func (localDisk) Remove(path string) error                  { return os.Remove(path) }

type systemd struct{}

func (systemd) Control(ctx context.Context, args ...string) error {
	if out, err := exec.CommandContext(ctx, "systemctl", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("systemctl %s: %v: %s", strings.Join(args, " "), err, strings.TrimSpace(string(out)))
	}
	return nil
}

func (systemd) Log(ctx context.Context, unit string) string {
	log, _ := exec.CommandContext(ctx, "journalctl", "-q", "-u", unit, "-n", "6", "-o", "cat").Output()
	return string(log)
}
