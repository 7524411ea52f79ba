package mountns

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/wire"
)

// IMEXDir has the device files of NVIDIA's IMEX channels. CUDA uses the lowest channel that it finds there.
const IMEXDir = "/dev/nvidia-caps-imex-channels"

// Plan describes a namespace.
type Plan struct {
	Dirs  []*wire.PrivateDir // none is within another
	Store string             // a directory that New creates for the Dirs on disk, and that the caller removes
	Keep  []string           // paths that stay the node's, also within Dirs; missing ones and symbolic links are skipped

	IMEXMajor   uint32 // 0: IMEXDir stays the node's
	IMEXChannel uint32
}

// New creates a namespace. It requires CAP_SYS_ADMIN.
func New(plan Plan) (*Namespace, error) {
	n := &Namespace{}
	err := onSpareThread(func() (err error) {
		if err := unix.Unshare(unix.CLONE_NEWNS); err != nil {
			return fmt.Errorf("create mount namespace: %w", err)
		}
		unix.Umask(0) // of this thread only
		if err := stopPropagation(); err != nil {
			return err
		}
		if err := n.mountDirs(plan); err != nil {
			return err
		}
		if plan.IMEXMajor != 0 {
			n.targets = append(n.targets, IMEXDir)
			if err := mountChannel(plan.IMEXMajor, plan.IMEXChannel); err != nil {
				return err
			}
		}
		n.file, err = os.Open("/proc/thread-self/ns/mnt")
		return err
	})
	if err != nil {
		return nil, err
	}
	return n, nil
}

// Hides reports whether a path of the node is within a private directory, and returns that.
func (n *Namespace) Hides(path string) (dir string, hidden bool) {
	if n == nil {
		return "", false
	}
	for _, dir := range n.targets {
		if within(filepath.Clean(path), dir) {
			return dir, true
		}
	}
	return "", false
}

func within(path, dir string) bool { return path == dir || strings.HasPrefix(path, dir+"/") }

// mountDirs opens all sources before the first mount, which may hide them. No process of the job runs yet, so its user
// has no influence on a path.
func (n *Namespace) mountDirs(plan Plan) error {
	for _, dir := range plan.Dirs {
		target, err := filepath.EvalSymlinks(dir.GetPath())
		if err != nil {
			return err
		}
		if slices.ContainsFunc(n.targets, func(other string) bool { return within(target, other) || within(other, target) }) {
			return fmt.Errorf("%s overlaps another private directory through a symbolic link", dir.GetPath())
		}
		n.targets = append(n.targets, target)
	}
	kept, err := n.openKept(plan)
	defer closeAll(kept)
	if err != nil {
		return err
	}
	var store *os.File
	if slices.ContainsFunc(plan.Dirs, func(dir *wire.PrivateDir) bool { return !dir.GetTmpfs() }) {
		if err := os.Mkdir(plan.Store, 0o700); err != nil {
			return err
		}
		if store, err = os.OpenFile(plan.Store, unix.O_PATH|unix.O_NOFOLLOW|unix.O_DIRECTORY, 0); err != nil {
			return err
		}
		defer store.Close()
	}
	for i, dir := range plan.Dirs {
		if dir.GetTmpfs() {
			err = mountTmpfs(dir, n.targets[i])
		} else {
			err = mountOnDisk(dir, pathOf(store)+"/"+strconv.Itoa(i), n.targets[i])
		}
		if err != nil {
			return err
		}
	}
	for _, source := range kept {
		if err := mountKept(source); err != nil {
			return fmt.Errorf("keep %s: %w", source.Name(), err)
		}
	}
	return nil
}

// openKept opens those of the paths that a private directory would hide, each under the name that it is to have.
func (n *Namespace) openKept(plan Plan) (kept []*os.File, _ error) {
	var names []string
	for _, path := range plan.Keep {
		for i, dir := range plan.Dirs {
			for _, alias := range []string{dir.GetPath(), n.targets[i]} {
				if below, found := strings.CutPrefix(filepath.Clean(path), alias+"/"); found {
					names = append(names, filepath.Join(n.targets[i], below))
				}
			}
		}
	}
	slices.Sort(names) // a directory before its contents
	for _, name := range names {
		if slices.ContainsFunc(kept, func(f *os.File) bool { return within(name, f.Name()) }) {
			continue
		}
		switch file, err := openWithoutLinks(name); {
		case err == nil:
			kept = append(kept, file)
		case !errors.Is(err, unix.ENOENT) && !errors.Is(err, unix.ENOTDIR):
			return kept, err
		}
	}
	return kept, nil
}

// openWithoutLinks treats a symbolic link as missing. Any user can create one in the node's /tmp, and mounting its target
// would bypass the permissions of the directories above that.
func openWithoutLinks(path string) (*os.File, error) {
	const flags = unix.O_PATH | unix.O_NOFOLLOW | unix.O_CLOEXEC
	fd, err := unix.Open("/", flags, 0)
	for name := range strings.SplitSeq(path[1:], "/") {
		if err != nil {
			break
		}
		parent := fd
		fd, err = unix.Openat(parent, name, flags, 0)
		_ = unix.Close(parent)
	}
	if err != nil {
		return nil, &os.PathError{Op: "open", Path: path, Err: err}
	}
	file := os.NewFile(uintptr(fd), path)
	if info, err := file.Stat(); err != nil || info.Mode()&fs.ModeSymlink != 0 {
		_ = file.Close()
		return nil, &os.PathError{Op: "open", Path: path, Err: cmp.Or(err, error(unix.ENOENT))}
	}
	return file, nil
}

func closeAll(files []*os.File) {
	for _, file := range files {
		_ = file.Close() // nothing was written
	}
}

func pathOf(file *os.File) string { return "/proc/self/fd/" + strconv.Itoa(int(file.Fd())) }

func mountTmpfs(dir *wire.PrivateDir, target string) error {
	data := "mode=1777"
	if dir.GetSize() != "" {
		data += ",size=" + dir.GetSize()
	}
	return mount("tmpfs", target, "tmpfs", unix.MS_NOSUID|unix.MS_NODEV|flagsOf(dir), data)
}

// mountOnDisk mounts a new directory. Its mode is that of /tmp; the store above it keeps other jobs out.
func mountOnDisk(dir *wire.PrivateDir, source, target string) error {
	if err := os.Mkdir(source, fs.ModeSticky|0o777); err != nil {
		return err
	}
	if err := mount(source, target, "", unix.MS_BIND, ""); err != nil || flagsOf(dir) == 0 {
		return err
	}
	var disk unix.Statfs_t
	if err := unix.Statfs(target, &disk); err != nil {
		return &os.PathError{Op: "statfs", Path: target, Err: err}
	}
	inherited := uintptr(disk.Flags) & (unix.ST_NOSUID | unix.ST_NODEV | unix.ST_NOEXEC) // these equal the flags of mount
	return mount("", target, "", unix.MS_BIND|unix.MS_REMOUNT|inherited|flagsOf(dir), "")
}

func flagsOf(dir *wire.PrivateDir) (flags uintptr) {
	if dir.GetNoExec() {
		flags |= unix.MS_NOEXEC
	}
	if dir.GetNoSuid() {
		flags |= unix.MS_NOSUID
	}
	if dir.GetNoDev() {
		flags |= unix.MS_NODEV
	}
	return flags
}

func mountKept(source *os.File) error {
	info, err := source.Stat()
	if err != nil {
		return err
	}
	target := source.Name()
	if err := os.MkdirAll(filepath.Dir(target), 0o755); err != nil {
		return err
	}
	if info.IsDir() {
		err = os.Mkdir(target, 0o755)
	} else {
		err = os.WriteFile(target, nil, 0o644)
	}
	if err != nil {
		return err
	}
	return mount(pathOf(source), target, "", unix.MS_BIND|unix.MS_REC, "")
}

// mountChannel leaves one channel in IMEXDir. The directory is read-only, because the setuid nvidia-modprobe creates any
// channel that a user asks for.
func mountChannel(major, channel uint32) error {
	const flags = unix.MS_NOSUID | unix.MS_NOEXEC
	if err := os.MkdirAll(IMEXDir, 0o755); err != nil {
		return err
	}
	if err := mount("tmpfs", IMEXDir, "tmpfs", flags, "mode=755"); err != nil {
		return err
	}
	path := fmt.Sprintf("%s/channel%d", IMEXDir, channel)
	if err := unix.Mknod(path, unix.S_IFCHR|0o666, int(unix.Mkdev(major, channel))); err != nil {
		return &os.PathError{Op: "mknod", Path: path, Err: err}
	}
	return mount("", IMEXDir, "", unix.MS_REMOUNT|unix.MS_RDONLY|flags, "")
}
