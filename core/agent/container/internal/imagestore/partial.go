package imagestore

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
)

// partialPattern names unfinished files where they cannot do without a name.
const partialPattern = ".rowel-*.partial"

// partialFile is a file that appears at its path only when it is complete. Until then it has no name, if the file
// system allows that.
type partialFile struct {
	*os.File
	temporary string // its name before the rename
	unnamed   bool
}

// createPartial creates the file in a directory of the file system on which it will appear.
func createPartial(dir string, mode fs.FileMode) (*partialFile, error) {
	p := &partialFile{temporary: filepath.Join(dir, strings.Replace(partialPattern, "*", rand.Text()[:10], 1)), unnamed: true}
	var err error
	if p.File, err = os.OpenFile(dir, unix.O_TMPFILE|os.O_RDWR, mode); err != nil {
		p.unnamed = false
		p.File, err = os.OpenFile(p.temporary, os.O_CREATE|os.O_EXCL|os.O_RDWR, mode)
	}
	if err != nil {
		return nil, fmt.Errorf("create a file in %s: %w", dir, errors.Unwrap(err))
	}
	return p, nil
}

// link gives the file a name, unless that exists.
func (p *partialFile) link(path string) error {
	return unix.Linkat(unix.AT_FDCWD, fmt.Sprint("/proc/self/fd/", p.Fd()), unix.AT_FDCWD, path, unix.AT_SYMLINK_FOLLOW)
}

// publish renames the file, which the caller has synced.
func (p *partialFile) publish(path string) error {
	if p.unnamed {
		if err := p.link(p.temporary); err != nil {
			return fmt.Errorf("create %s: %w", path, err)
		}
	}
	return os.Rename(p.temporary, path)
}

// discard closes the file, and removes it unless it was published.
func (p *partialFile) discard() {
	_ = p.Close()
	_ = os.Remove(p.temporary)
}

// replaceFile has write fill a new file, which then takes the place of path.
func replaceFile(path string, mode fs.FileMode, write func(*os.File) error) error {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return core.Errorf(core.Invalid, "%s is not a regular file: name a file to write", path)
	}
	p, err := createPartial(filepath.Dir(path), mode)
	if err != nil {
		return err
	}
	defer p.discard()
	if err := write(p.File); err != nil {
		return err
	}
	if err := p.Sync(); err != nil {
		return err
	}
	return p.publish(path)
}
