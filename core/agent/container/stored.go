package container

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/container/containerenv"
	"github.com/rowelhq/rowel/core/agent/internal/containerlink"
	"github.com/rowelhq/rowel/core/internal/flock"
)

// stored is a named container that outlives its job: its writable layer, and which image belongs below that. A nil
// one stands for a container that ends with its job.
type stored struct {
	dir    string
	lock   *os.File // the keeper inherits it
	record struct{ Image, Version string }
}

// openStored locks the task's stored container, which need not exist yet.
func openStored(t *task, settings containerenv.Settings) (*stored, error) {
	if t.name == "" || settings.Scope != "global" {
		return nil, nil
	}
	own := filepath.Join(settings.DataDir, fmt.Sprint("rowel-containers-", os.Getuid()))
	if err := os.Mkdir(own, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, fmt.Errorf("directory for named containers: %w; containers.data_dir needs mode 1777", err)
	}
	info, err := os.Lstat(own)
	if err != nil || !info.IsDir() || int(info.Sys().(*syscall.Stat_t).Uid) != os.Getuid() {
		return nil, fmt.Errorf("directory for named containers: %s is not yours; have it removed", own)
	}
	s := &stored{dir: filepath.Join(own, cmp.Or(t.variables["ROWEL_NODENAME"], "node"), t.name)}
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

func (s *stored) imageName() string {
	if s == nil {
		return ""
	}
	return s.record.Image
}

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

// attach gives a keeper the stored layer. A layer is valid only above the image that it was made on.
func (s *stored) attach(t *task, c *keeperConfig) error {
	if s == nil {
		return nil
	}
	c.Layer = filepath.Dir(s.recordPath())
	version := c.ImageName
	if c.Image.File != nil {
		superblock := make([]byte, superblockBytes) // it has the time of creation and the sizes of all parts
		if _, err := c.Image.File.ReadAt(superblock, c.Image.Offset); err != nil {
			return err
		}
		version = containerlink.Hash(string(superblock))
	} else if !c.Image.Shared {
		version = filepath.Base(filepath.Dir(c.Image.Root)) // the key of an unpacked archive
	}
	switch {
	case s.record.Version == version:
		return nil
	case t.options[Image] == "":
		return fmt.Errorf("the image %s of container %q has changed: create the container again with --container-image",
			s.record.Image, t.name)
	case s.record.Image != "":
		fmt.Fprintf(os.Stderr, "rowel: container %q was made from another image, so it is created again\n", t.name)
	}
	s.record.Image, s.record.Version, c.NewLayer = c.ImageName, version, true
	text, err := json.Marshal(s.record)
	if err != nil {
		return err
	}
	remove := exec.Command(findProgram("rm"), "-rf", c.Layer) // as root of a namespace, for read-only directories
	remove.SysProcAttr = userNamespace(0, 0)
	if err := errors.Join(remove.Run(), os.Mkdir(c.Layer, 0o700), os.WriteFile(s.recordPath(), text, 0o600)); err != nil {
		return fmt.Errorf("create container %q in %s: %w", t.name, s.dir, err)
	}
	return nil
}
