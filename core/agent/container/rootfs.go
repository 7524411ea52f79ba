package container

import (
	"cmp"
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

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/container/containerenv"
)

// rootfs is a keeper's image with its writable layer. The keeper's mutex guards it.
type rootfs struct {
	*keeperConfig
	dir      string
	lifetime <-chan struct{} // closed when the keeper exits

	lower   string // the image's files; empty: not mounted yet
	layered string // the image with the layer; empty: not mounted yet
	version string // of the image file when it was mounted; empty: it is not
	config  *imageConfig

	mounts      []string
	servers     []*fuseServer
	mountPoints []string // that the runtime has created
	adapted     bool
}

func newRootfs(ctx context.Context, c *keeperConfig, dir string) *rootfs {
	return &rootfs{keeperConfig: c, dir: dir, lifetime: ctx.Done(), lower: c.Image.Root}
}

// root is the directory with a container's files.
type root struct {
	Path     string
	Shared   bool // it is not the job's own, and must not be written to
	Writable bool
}

// open returns the root for a task. An archive that was unpacked for the job is written to directly, unless the
// container has a name. A directory gets a layer only when it is to be written to.
func (r *rootfs) open(ctx context.Context, t *task) (_ root, err error) {
	if r.overwritten() {
		return root{}, errOverwritten
	}
	for _, server := range r.servers {
		if server.exited() {
			return root{}, fmt.Errorf("%s has exited, perhaps out of memory: use another container name", server.name)
		}
	}
	if r.lower == "" {
		if r.lower, err = r.openSquashfs(ctx, t); err != nil {
			return root{}, err
		}
	}
	writable := t.wants(containerenv.Writable, *cmp.Or(r.Settings.Writable, new(!r.Image.Shared)))
	opened := root{Path: r.lower, Shared: r.Image.Shared, Writable: writable}
	if r.layered == "" && (r.Image.File != nil || r.Image.Shared && writable || r.Layer != "" && !r.NewLayer ||
		!r.Image.Shared && r.Name != "") {
		if t.Quick {
			return root{}, errSlow
		}
		if r.layered, err = r.addLayer(ctx, t); err != nil {
			return root{}, err
		}
	}
	if r.layered != "" {
		opened.Path, opened.Shared = r.layered, false
	}
	if r.config == nil {
		if r.config, err = readImageConfig(r.Image, opened.Path); err != nil {
			return root{}, err
		}
	}
	if !opened.Shared && !r.adapted {
		err = adapt(opened.Path, r.Identity)
		r.adapted = err == nil
	}
	return opened, err
}

// addLayer returns a writable view of the image: an overlay if the node can mount one, or else a copy.
func (r *rootfs) addLayer(ctx context.Context, t *task) (string, error) {
	layer := filepath.Join(r.dir, "layer") // the keeper's working directory has it, so that options need no quoting
	if r.Layer != "" {
		_ = os.Symlink(r.Layer, layer) // the next step fails if it is missing
	} else if err := os.MkdirAll(layer, 0o700); err != nil {
		return "", err
	}
	copied := filepath.Join(layer, "copy")
	if _, err := os.Stat(copied); err == nil {
		return filepath.EvalSymlinks(copied)
	}
	merged := filepath.Join(r.dir, "root")
	why := errors.New("its files belong to another user")
	if !r.Image.Shared || isOurs(r.lower) {
		if why = r.mountOverlay(ctx, merged); why == nil {
			return merged, nil
		}
	}
	if ctx.Err() != nil {
		return "", ctx.Err()
	}
	fmt.Fprintf(t.notes, "rowel: copying image %s, because it cannot have an overlay: %v\n", r.ImageName, why)
	partial := copied + ".partial"
	_ = os.RemoveAll(partial) // of a job that was killed
	output, err := exec.CommandContext(ctx, findProgram("cp"), "-RP", "--preserve=mode,timestamps,links", "--reflink=auto",
		r.lower+"/.", partial).CombinedOutput()
	if err != nil {
		return "", errors.Join(fmt.Errorf("copy: %w: %.300s", err, oneLine(output)), os.RemoveAll(partial))
	}
	if err := os.Rename(partial, copied); err != nil {
		return "", err
	}
	return filepath.EvalSymlinks(copied)
}

// isOurs reports whether a file has the only owner and group that an overlay in this namespace can copy.
func isOurs(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Sys().(*syscall.Stat_t).Uid == 0 && info.Sys().(*syscall.Stat_t).Gid == 0
}

func (r *rootfs) mountOverlay(ctx context.Context, target string) error {
	_ = os.Remove("lower")
	err := errors.Join(os.Symlink(r.lower, "lower"), os.RemoveAll("layer/work"), os.MkdirAll("layer/work", 0o700),
		os.MkdirAll("layer/upper", 0o755), os.MkdirAll(target, 0o755))
	if err != nil {
		return err
	}
	const layers = "lowerdir=lower/.,upperdir=layer/upper,workdir=layer/work"
	kernel := func() error {
		// Without volatile, the unmount would wait until the node has written all data of that file system.
		if err := unix.Mount("overlay", target, "overlay", 0, layers+",userxattr,volatile,xino=off,index=off"); err != nil {
			return fmt.Errorf("mount overlay: %w", err)
		}
		r.mounts = append(r.mounts, target)
		return nil
	}
	fuse := func() error { return r.mountFUSE(ctx, fuseOverlay, nil, "-o", layers, target) }
	if unix.Setxattr("layer/work", "user.rowel", nil, 0) != nil { // the kernel's could not replace a directory
		kernel, fuse = fuse, kernel
	}
	first := kernel()
	if first == nil {
		return nil
	}
	if err := fuse(); err != nil {
		return fmt.Errorf("%w; %w", first, err)
	}
	return nil
}

const fuseOverlay = "fuse-overlayfs"

func (r *rootfs) hasFUSELayer() bool {
	return slices.ContainsFunc(r.servers, func(s *fuseServer) bool { return s.name == fuseOverlay })
}

// emptyMountPoints returns the files that exist only because something was mounted on them, and the job's directory.
func (r *rootfs) emptyMountPoints(root string) []string {
	return slices.DeleteFunc(slices.Clone(r.mountPoints), func(name string) bool {
		info, err := os.Lstat(root + name)
		return err != nil || name != r.Tmp && (!info.Mode().IsRegular() || info.Size() > 0)
	})
}

// unmount removes the mounts, and ends their FUSE processes.
func (r *rootfs) unmount() (err error) {
	for _, path := range slices.Backward(r.mounts) {
		if failed := unix.Unmount(path, unix.MNT_DETACH); failed != nil && failed != unix.EINVAL {
			err = &fs.PathError{Op: "unmount", Path: path, Err: failed}
		}
	}
	for _, server := range r.servers {
		<-server.done
	}
	return err
}

func oneLine(output []byte) string {
	return strings.Join(strings.Fields(strings.ToValidUTF8(string(output), "")), " ")
}
