package container

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/container/containerenv"
	"github.com/rowelhq/rowel/core/agent/container/internal/imagestore"
	"github.com/rowelhq/rowel/core/agent/internal/containerlink"
	"github.com/rowelhq/rowel/core/internal/flock"
)

// stored is a named container that outlives its job: its writable layer, and which image belongs below that. A nil
// one stands for a container that ends with its job.
type stored struct {
	dir    string
	id     string                                  // NODE/NAME
	lock   *os.File                                // the keeper inherits it
	record struct{ Image, Version, Digest string } // Digest is that of a pulled image; 0.4.0 recorded none
}

// storedDir returns the directory with the user's stored containers of all nodes.
func storedDir(settings containerenv.Settings) string {
	return filepath.Join(settings.DataDir, fmt.Sprint("rowel-containers-", os.Getuid()))
}

// openStored locks the task's stored container, which need not exist yet.
func openStored(t *task, settings containerenv.Settings) (*stored, error) {
	if t.name == "" || settings.Scope != "global" {
		return nil, nil
	}
	own := storedDir(settings)
	if err := os.Mkdir(own, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, fmt.Errorf("directory for named containers: %w; containers.data_dir needs mode 1777", err)
	}
	info, err := os.Lstat(own)
	if err != nil || !info.IsDir() || int(info.Sys().(*syscall.Stat_t).Uid) != os.Getuid() {
		return nil, fmt.Errorf("directory for named containers: %s is not yours; have it removed", own)
	}
	id := filepath.Join(cmp.Or(t.variables["ROWEL_NODENAME"], "node"), t.name)
	s := &stored{dir: filepath.Join(own, id), id: id}
	if err := os.MkdirAll(s.dir, 0o700); err != nil {
		return nil, fmt.Errorf("directory for named containers: %w", err)
	}
	if s.lock, err = os.OpenFile(filepath.Join(s.dir, "lock"), os.O_CREATE|os.O_RDWR, 0o600); err != nil {
		return nil, fmt.Errorf("directory for named containers: %w", err)
	}
	if err := flock.Exclusive(s.lock, time.Second); err != nil { // the previous job's keeper may be exiting
		s.close()
		if !errors.Is(err, unix.EWOULDBLOCK) {
			return nil, fmt.Errorf("lock %s: %w", s.lock.Name(), err)
		} else if t.options[Image] == "" || t.nameFlag == "create" {
			return nil, fmt.Errorf("container %q is in use by another job on this node: wait for it, or use another name", t.name)
		}
		fmt.Fprintf(os.Stderr, "rowel: container %q is in use by another job on this node, so this job gets its own\n", t.name)
		return nil, nil
	}
	if text, err := os.ReadFile(s.recordPath()); err == nil && json.Unmarshal(text, &s.record) == nil && t.nameFlag == "create" {
		s.close()
		return nil, exists(t.name)
	}
	return s, nil
}

func exists(name string) error {
	return fmt.Errorf("container %q already exists on this node: remove :create to use it", name)
}

func (s *stored) recordPath() string { return filepath.Join(s.dir, "layer", "image.json") }

func (s *stored) lockFile() *os.File {
	if s == nil {
		return nil
	}
	return s.lock
}

func (s *stored) close() {
	if s != nil {
		_ = s.lock.Close()
	}
}

// attach gives a keeper the stored layer and its image. Only a new container gets the requested image.
func (s *stored) attach(ctx context.Context, c *keeperConfig, r imagestore.Request) error {
	if s == nil {
		return c.openImage(ctx, r)
	}
	c.Layer = filepath.Dir(s.recordPath())
	_ = unix.Rmdir(c.Layer) // a task that was killed may have left it empty
	_, err := os.Lstat(c.Layer)
	c.NewLayer = errors.Is(err, fs.ErrNotExist)
	if c.NewLayer {
		err = c.openImage(ctx, r)
	} else {
		err = s.reopenImage(ctx, c, r)
	}
	if err != nil {
		return err
	}
	before := s.record
	s.record.Image, s.record.Version, s.record.Digest = c.ImageName, versionOf(c.Image, c.ImageName), c.Image.Digest
	if s.record != before {
		if err := errors.Join(os.MkdirAll(c.Layer, 0o700), imagestore.WriteJSON(s.recordPath(), s.record)); err != nil {
			return errors.Join(fmt.Errorf("record the image of container %q in %s: %w", c.Name, s.dir, err), c.Image.Close())
		}
	}
	if c.KeepFile, err = c.Image.Keep(s.id); err != nil { // such as over quota, which must not stop the container
		fmt.Fprintf(os.Stderr, "rowel: warning: the cache may evict the image of container %q: %v\n", c.Name, err)
	}
	return nil
}

// reopenImage opens the image that the layer was made on, by its recorded name or else by the requested one. A layer is
// valid above no other.
func (s *stored) reopenImage(ctx context.Context, c *keeperConfig, r imagestore.Request) error {
	requested, _ := containerenv.ResolveImage(r.Name, r.Dir) // empty if there is none
	r.Digest, r.Dir = s.digest(ctx, r.Settings), os.DevNull  // both names are resolved
	if s.record.Image == "" {
		return fmt.Errorf("container %q cannot start: %s is missing or corrupt; "+removalRemedy, c.Name, s.recordPath())
	}
	var err error
	for _, r.Name = range slices.Compact([]string{s.record.Image, cmp.Or(requested, s.record.Image)}) {
		if failed := c.openImage(ctx, r); failed != nil {
			err = cmp.Or(err, failed)
			continue
		}
		if versionOf(c.Image, r.Name) == s.record.Version || r.Digest != "" && c.Image.Digest == r.Digest {
			if requested != "" && requested != r.Name {
				fmt.Fprintf(os.Stderr, "rowel: ignoring --container-image: container %q exists, with image %s\n", c.Name, r.Name)
			}
			return nil
		}
		_ = c.Image.Close()
		err = cmp.Or(err, fmt.Errorf("container image %s has changed", r.Name))
	}
	return fmt.Errorf("container %q cannot start without its original image: %w; its files are kept in %s; "+
		"give a copy of that image with --container-image, or "+removalRemedy, c.Name, err, c.Layer)
}

const removalRemedy = "remove the container with: srun -w NODE rowel image remove --container %[1]q"

// digest returns that of the container's image, if it was pulled. Without a record of it, the cache or the name may tell.
func (s *stored) digest(ctx context.Context, settings containerenv.Settings) string {
	if s.record.Digest != "" || filepath.IsAbs(s.record.Image) {
		return s.record.Digest
	}
	cached, _ := imagestore.List(ctx, settings) // opening the image reports an unusable cache
	for _, entry := range cached {
		if file, err := os.Open(entry.Path); err == nil {
			defer file.Close()
			if versionOf(&imagestore.Image{File: file}, "") == s.record.Version {
				return entry.Digest
			}
		}
	}
	return regexp.MustCompile(`sha256:[0-9a-f]{64}$`).FindString(s.record.Image)
}

// versionOf identifies the content of an image. It differs with each conversion of a pulled one.
func versionOf(image *imagestore.Image, name string) string {
	switch {
	case image.File != nil:
		superblock := make([]byte, superblockBytes)        // it has the time of creation and the sizes of all parts
		_, _ = image.File.ReadAt(superblock, image.Offset) // an image that cannot be read matches no other, and is not mounted
		return containerlink.Hash(string(superblock))
	case image.Shared:
		return name
	}
	return filepath.Base(filepath.Dir(image.Root)) // the key of an unpacked archive
}

// RemoveNamed deletes one of the user's named containers on the node of this process's job, and lets the cache evict its
// image. It refuses a container that is running, or that another job uses.
func RemoveNamed(settings containerenv.Settings, name string) error {
	if parsed, _, err := containerenv.ParseName(name); err != nil || parsed != name {
		return core.Errorf(core.Invalid, "invalid container name %.80q: give the name alone, without a path or flag", name)
	}
	if conn, err := containerlink.Dial(os.Getenv("SLURM_TMPDIR"), containerlink.NameKey(name)); err == nil {
		layer := jobContainers()[name]
		if _, err := containerlink.Join(conn, containerlink.Request{Exit: true}, os.Stderr); !errors.Is(err, containerlink.ErrGone) {
			return core.Errorf(core.Conflict, "remove container %q: %w", name, err)
		} else if layer == "" {
			return nil
		}
	}
	settings.Scope = "global" // the site may have changed it since
	s, err := openStored(&task{name: name, variables: variablesOf(os.Environ())}, settings)
	if err != nil {
		return err
	}
	defer s.close()
	_, missing := os.Lstat(filepath.Dir(s.recordPath()))
	// The record goes first, so that a partly removed layer is never used. Root of a namespace can empty read-only directories.
	remove := exec.Command(findProgram("rm"), "-rf", "--", s.recordPath(), filepath.Dir(s.recordPath()))
	remove.SysProcAttr = userNamespace(0, 0)
	if output, err := remove.CombinedOutput(); err != nil {
		return fmt.Errorf("remove container %q: %w: %.300s", name, err, oneLine(output))
	}
	err = errors.Join(imagestore.Release(settings, s.id), os.RemoveAll(s.dir))
	if err == nil && missing != nil {
		return core.Errorf(core.NotFound, "container %q not found in %s", name, filepath.Dir(s.dir))
	}
	return err
}
