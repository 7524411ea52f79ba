package container

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	specs "github.com/opencontainers/runtime-spec/specs-go"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/container/containerenv"
	"github.com/rowelhq/rowel/core/agent/internal/containerlink"
	"github.com/rowelhq/rowel/core/internal/localsock"
)

// plan is what a step wants of its container. Steps with equal plans can use the same instance.
type plan struct {
	root
	Dir     string // the runtime creates it, so it is only ever the image's own
	Script  string
	Mounts  []specs.Mount // without those that take time to find
	Sources [][2]uint64   // the device and inode of each, which change when it is replaced
	Unshare []string
	RDMA    string // the visible devices

	home bool
	gpus *specs.Spec
}

func (p *plan) key() string {
	return containerlink.Hash(fmt.Sprint(p.root, p.Dir, p.Script, p.Sources, p.Unshare, p.RDMA), fmt.Sprintf("%+v", p.Mounts),
		fmt.Sprintf("%+v %+v", p.gpus.Mounts, p.gpus.Hooks))
}

// planOf returns what every container has of its node, and what the image and the task ask for.
func (k *keeper) planOf(t *task, s *step, r root) (p *plan, err error) {
	p = &plan{root: r, Dir: "/", Script: "/tmp/" + scriptName, home: t.wants(Home, k.Settings.MountHome)}
	if s.dir == path.Join("/", k.root.config.workdir) {
		p.Dir = s.dir
	}
	p.Unshare = slices.Compact(slices.Sorted(slices.Values(slices.Concat(t.unshare, k.Settings.Unshare))))
	if p.RDMA = t.variables[rdmaVariable]; p.RDMA == "" {
		p.RDMA = s.image[rdmaVariable]
	}
	if p.gpus, err = k.gpus.edits(t, s.driver); err != nil {
		return nil, err
	}
	p.Mounts = slices.Concat(resolverMounts(), nodeMounts(p.Unshare), jobMounts(t))
	if home := t.variables["HOME"]; p.home && filepath.IsAbs(home) {
		m := containerenv.Mount{Source: home, Target: home}
		if t.options[Home] == "" { // a site's default must not stop the jobs of users without a home
			m.Flags = []string{"nofail"}
		}
		if err = p.add(t, m); err == nil && s.asRoot && k.Settings.RootHome {
			m.Target = "/root"
			err = p.add(t, m)
		}
		if err != nil {
			return nil, fmt.Errorf("home directory: %w", err)
		}
	}
	for _, m := range k.root.config.mounts(t.variables, r.Path) {
		if name, inImage := strings.CutPrefix(m.Source, r.Path+"/"); inImage { // a volume
			if name, err = resolve(r.Path, name); err == nil {
				m.Source = r.Path + name
				_ = os.MkdirAll(m.Source, 0o755) // add reports it
			}
		}
		if err := errors.Join(err, p.add(t, m)); err != nil {
			return nil, fmt.Errorf("the image's /etc/fstab: %w", err)
		}
	}
	for _, m := range t.mounts {
		if err := p.add(t, m); err != nil {
			return nil, fmt.Errorf("--container-mounts: %w", err)
		}
	}
	if t.Script && p.sourceAt("/tmp") != t.tmp {
		p.Script = "/" + scriptName
		p.Mounts = append(p.Mounts, bind(filepath.Join(t.tmp, scriptName), p.Script, "ro"))
	}
	for _, m := range p.Mounts {
		if info := new(unix.Stat_t); m.Type == "bind" && unix.Stat(m.Source, info) == nil {
			p.Sources = append(p.Sources, [2]uint64{info.Dev, info.Ino})
		}
	}
	return p, nil
}

func nodeMounts(unshare []string) []specs.Mount {
	mounts := []specs.Mount{bind("/proc", "/proc"), bind("/sys", "/sys", "ro"), bind("/dev", "/dev")}
	if slices.Contains(unshare, "net") {
		mounts[1] = special("sysfs", "/sys", "ro", "nosuid", "nodev", "noexec")
	}
	if slices.Contains(unshare, "ipc") {
		for _, m := range []specs.Mount{special("tmpfs", "/dev/shm", "mode=1777"), special("mqueue", "/dev/mqueue")} {
			if _, err := os.Stat(m.Destination); err == nil {
				mounts = append(mounts, m)
			}
		}
	}
	return mounts
}

// jobMounts returns the job's private directories, its temporary directory and the agent's socket.
func jobMounts(t *task) (mounts []specs.Mount) {
	for _, dir := range t.privateDirs {
		if !within(dir, "/dev") { // see nodeMounts
			mounts = append(mounts, bind(dir, dir))
		}
	}
	targets := []string{t.tmpInside()}
	if targets[0] != t.tmp && !strings.HasPrefix(t.tmp, "/tmp/") { // PMIx names files by their paths on the node; see also linkTmp
		targets = append(targets, t.tmp)
	}
	for _, target := range targets { // neither "du /tmp" nor "rm -r /tmp" may reach the containers themselves
		mounts = append(mounts, specs.Mount{Type: "bind", Source: t.tmp, Destination: target, Options: []string{"bind"}},
			special("tmpfs", containerlink.Dir(target), "ro"))
	}
	if record := t.variables[localsock.RecordVariable]; record != "" {
		// The directory, because a restarted agent replaces the socket.
		dir := filepath.Dir(localsock.OfRecord(record))
		if _, err := os.Stat(dir); err == nil {
			mounts = append(mounts, bind(dir, localsock.RunDir))
		}
	}
	return mounts
}

// linkTmp makes the node's path of a temporary directory below /tmp valid in the container, for a task with PMIx
// or X11.
func linkTmp(t *task) {
	if t.tmpInside() == t.tmp {
		return
	}
	below, found := strings.CutPrefix(t.tmp, "/tmp/")
	if _, pmix := t.variables["PMIX_RANK"]; found && (pmix || within(t.variables["XAUTHORITY"], t.tmp)) {
		link := filepath.Join(t.tmp, below)
		_ = os.MkdirAll(filepath.Dir(link), 0o700)
		_ = os.Symlink(strings.Repeat("../", strings.Count(below, "/"))+".", link) // another task may have
	}
}

// add adds a mount of the user's or the image's.
func (p *plan) add(t *task, m containerenv.Mount) error {
	target := path.Join("/", m.Target)
	options := slices.DeleteFunc(slices.Clone(m.Flags), func(flag string) bool {
		return strings.HasPrefix(flag, "x-") || slices.Contains([]string{"bind", "rbind", "defaults", "auto", "nofail", "silent", "loud"}, flag)
	})
	added, optional := special("tmpfs", target, options...), slices.Contains(m.Flags, "nofail")
	switch {
	case m.Source == "umount" && p.sourceAt(target) == "" && !optional:
		return fmt.Errorf("cannot unmount %s: it is none of the container's mounts; cover it with tmpfs:%[1]s", target)
	case m.Source != "umount" && m.Source != "tmpfs":
		added = bind(t.onNode(m.Source), target, options...)
		if _, err := os.Stat(added.Source); err != nil && optional {
			return nil
		} else if errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("source path does not exist: %s", added.Source)
		} else if err != nil {
			return err
		}
	}
	// runc fails on a mount that a later one hides, and a mount point would be created for nothing.
	p.Mounts = slices.DeleteFunc(p.Mounts, func(other specs.Mount) bool { return within(other.Destination, target) })
	if m.Source != "umount" {
		p.Mounts = append(p.Mounts, added)
	}
	return nil
}

// sourceAt returns what is mounted at a path, or "".
func (p *plan) sourceAt(target string) string {
	for _, m := range slices.Backward(p.Mounts) {
		if m.Destination == target {
			return m.Source
		}
	}
	return ""
}

func within(name, dir string) bool { return name == dir || strings.HasPrefix(name, dir+"/") }

// specOf describes an instance to the runtime, and makes sure that all can be mounted. The keeper's user namespace is
// also the container's.
func (k *keeper) specOf(p *plan, bundle string) (spec *specs.Spec, err error) {
	spec = &specs.Spec{
		Version: "1.0.0",
		Root:    &specs.Root{Path: p.Path, Readonly: !p.Writable},
		Process: &specs.Process{Args: []string{"/proc/self/exe"}, Cwd: p.Dir, NoNewPrivileges: true}, // it exists, and never runs
		Linux: &specs.Linux{
			Namespaces:        []specs.LinuxNamespace{{Type: specs.MountNamespace}},
			RootfsPropagation: "rslave", // crun's default cuts off all of the node's mounts before it binds any
		},
	}
	for _, name := range p.Unshare {
		kind := specs.LinuxNamespaceType(strings.Replace(name, "net", "network", 1))
		spec.Linux.Namespaces = append(spec.Linux.Namespaces, specs.LinuxNamespace{Type: kind})
	}
	var etc []specs.Mount
	if p.Shared {
		if etc, err = identityMounts(p.Path, bundle, k.Identity); err != nil {
			return nil, fmt.Errorf("files in the container's /etc: %w", err)
		}
	}
	devices, err := rdmaMounts("/", p.RDMA, bundle)
	if err != nil {
		return nil, err
	}
	spec.Mounts = slices.Concat(p.runMounts(), etc, rdmaProviders("/", p.Path), p.gpus.Mounts, p.Mounts, devices)
	for n := range spec.Mounts {
		m := &spec.Mounts[n]
		if m.Destination, err = resolve(p.Path, m.Destination); err != nil {
			return nil, err
		}
		m.Options = withPropagation(withLockedFlags(m))
	}
	spec.Hooks = p.gpus.Hooks
	if p.Shared {
		spec.Mounts = slices.Insert(spec.Mounts, 0, timeZoneMounts(p.Path)...)
		if err := useSkeleton(spec, filepath.Join(bundle, "root")); err != nil {
			return nil, fmt.Errorf("mount points for image %s: %w", p.Path, err)
		}
	}
	wrapHooks(spec, filepath.Join(bundle, "output"))
	return spec, nil
}

// withLockedFlags returns a mount's options with those of its source that a user namespace cannot remove.
func withLockedFlags(m *specs.Mount) []string {
	var source unix.Statfs_t
	if m.Type != "bind" || len(m.Options) < 2 || unix.Statfs(m.Source, &source) != nil {
		return m.Options
	}
	options := slices.Clone(m.Options)
	for _, locked := range []struct {
		bit  int64
		name string
	}{{unix.ST_RDONLY, "ro"}, {unix.ST_NOSUID, "nosuid"}, {unix.ST_NODEV, "nodev"}, {unix.ST_NOEXEC, "noexec"}} {
		if int64(source.Flags)&locked.bit != 0 {
			options = append(options, locked.name)
		}
	}
	return options
}

// withPropagation lets the node's later mounts, such as those of autofs, appear below a recursive bind mount that names
// no propagation type. Newer versions of crun make such a mount private.
func withPropagation(options []string) []string {
	isPropagation := func(option string) bool {
		return slices.Contains([]string{"private", "slave", "shared", "unbindable"}, strings.TrimPrefix(option, "r"))
	}
	if !slices.Contains(options, "rbind") || slices.ContainsFunc(options, isPropagation) {
		return options
	}
	return append(slices.Clone(options), "rslave")
}

func bind(source, target string, options ...string) specs.Mount {
	return specs.Mount{Type: "bind", Source: source, Destination: target, Options: append([]string{"rbind"}, options...)}
}

// special returns the mount of a file system without a source.
func special(kind, target string, options ...string) specs.Mount {
	return specs.Mount{Type: kind, Source: kind, Destination: target, Options: options}
}
