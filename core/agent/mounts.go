package agent

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/shim"
	"github.com/rowelhq/rowel/core/wire"
)

// Mounts configures each job's mount namespace. With the zero value, jobs have the agent's.
type Mounts struct {
	PrivateDirs []PrivateDir
	BaseDir     string   // holds the private directories that are on disk; %h is the host name, %n the node's; empty: TmpDir
	Keep        []string // paths within private directories that stay the node's

	IMEXChannels uint32 // the driver's number of them; 0: jobs get none of their own
}

// PrivateDir is a directory of which each job has its own, empty instance.
type PrivateDir struct {
	Path                  string
	Tmpfs                 bool
	Size                  string // of a tmpfs, as mount takes it; empty: half of the memory
	NoExec, NoSUID, NoDev bool
}

// tryMounts prepares the jobs' mounts, and checks that this process can make them.
func (a *Agent) tryMounts() error {
	cfg := a.cfg.Mounts
	host, _ := os.Hostname() // it is always set on Linux
	host, _, _ = strings.Cut(host, ".")
	mounts := &wire.Mounts{
		BaseDir: cmp.Or(strings.NewReplacer("%h", host, "%n", a.cfg.NodeName).Replace(cfg.BaseDir), a.tmpDir),
		Keep:    append(a.pathsOfJobs(), cfg.Keep...),
	}
	for _, dir := range cfg.PrivateDirs {
		mounts.Dirs = append(mounts.Dirs, &wire.PrivateDir{
			Path: dir.Path, Tmpfs: dir.Tmpfs, Size: dir.Size, NoExec: dir.NoExec, NoSuid: dir.NoSUID, NoDev: dir.NoDev,
		})
	}
	var keys []string
	if len(mounts.Dirs) > 0 {
		keys = append(keys, "agent.private_dirs")
	}
	if a.shares.imexMajor != 0 {
		mounts.ImexMajor, mounts.ImexChannels = a.shares.imexMajor, cfg.IMEXChannels
		keys = append(keys, "agent.imex_channels")
	}
	if keys == nil {
		return nil
	}
	if err := os.MkdirAll(mounts.BaseDir, 0o755); err != nil {
		return core.Errorf(core.Invalid, "cannot create agent.private_base_dir: %w", err)
	}
	if err := shim.TryMounts(mounts); err != nil {
		return core.Errorf(core.Invalid, "cannot provide %s: %w; the agent must run as root with CAP_SYS_ADMIN, and private "+
			"directories must exist", strings.Join(keys, " and "), err)
	}
	if table, err := os.ReadFile("/proc/self/mountinfo"); err == nil && !rootPropagates(string(table)) {
		a.lacks = append(a.lacks, `running jobs do not see new mounts, such as those of autofs: run "mount --make-rshared /"`)
	}
	a.mounts = mounts
	return nil
}

// pathsOfJobs returns the paths of the node that Rowel itself needs within a job. Commands are links to this program,
// which starts rowel-lite from its own directory.
func (a *Agent) pathsOfJobs() []string {
	paths := []string{a.spool.Dir(), a.cfg.Hooks.TaskProlog, a.cfg.Hooks.TaskEpilog}
	if program, err := os.Executable(); err == nil {
		paths = append(paths, filepath.Dir(program), program)
	}
	if settings := a.cfg.Containers; settings != nil {
		paths = append(paths, settings.CacheDir, settings.DataDir)
	}
	return slices.DeleteFunc(paths, func(path string) bool { return path == "" })
}

// rootPropagates reports whether mounts below / reach the copies of a namespace with this mountinfo.
func rootPropagates(table string) (propagates bool) {
	for line := range strings.Lines(table) {
		mount, _, _ := strings.Cut(line, " - ")
		if fields := strings.Fields(mount); len(fields) > 4 && fields[4] == "/" {
			propagates = strings.Contains(mount, " shared:") || strings.Contains(mount, " master:")
		}
	}
	return propagates
}

// inspectIMEX finds the major number of the IMEX channels' devices.
func (m *machine) inspectIMEX(channels uint32) error {
	if channels == 0 {
		return nil
	}
	for line := range strings.Lines(m.files.Read("proc/devices")) {
		if fields := strings.Fields(line); len(fields) == 2 && fields[1] == "nvidia-caps-imex-channels" {
			major, _ := strconv.ParseUint(fields[0], 10, 12) // 0 is reported below
			m.imexMajor = uint32(major)
		}
	}
	if m.imexMajor == 0 {
		m.lacks = append(m.lacks, "jobs get no IMEX channel: /proc/devices lacks nvidia-caps-imex-channels; load NVIDIA's "+
			"driver before the agent starts, or remove agent.imex_channels")
		return nil
	}
	for line := range strings.Lines(m.files.Read("proc/driver/nvidia/params")) {
		var available uint32
		if _, err := fmt.Sscanf(line, "ImexChannelCount: %d", &available); err == nil && available < channels {
			return core.Errorf(core.Invalid, "agent.imex_channels is %d, but the driver has %d: lower it on all nodes, or raise "+
				"NVreg_ImexChannelCount", channels, available)
		}
	}
	return nil
}
