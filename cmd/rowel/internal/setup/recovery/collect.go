package recovery

import (
	"archive/tar"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// UnitsName is the directory in a backup's configuration that has the drop-ins of systemd units. A rebuild installs them.
const UnitsName = "saved-drop-ins"

// savedUnits are those whose drop-ins can have the database's password, and the backups' destination and schedule.
var savedUnits = []string{"rowel-controller.service", "rowel-backup.service", "rowel-backup.timer"}

// UnitsDir returns where the drop-ins are on the machine of a configuration directory.
func UnitsDir(dir string) string { return filepath.Join(dir, "..", "systemd", "system") }

// collector reads the files for one backup.
type collector struct {
	dir   string
	files []File
	size  int64
}

// Collect returns the files and directories of a controller's configuration directory, the drop-ins of its units, and the
// shared settings unless they are empty. A link counts as the file that it names. One to a directory is followed if the
// configuration names a file in it.
func Collect(dir, settings string) ([]File, error) {
	c := &collector{dir: dir}
	if settings != "" {
		c.files = append(c.files, File{Path: SettingsName, Mode: 0o600, Owner: "root", Group: "root", Contents: []byte(settings)})
	}
	for _, unit := range savedUnits {
		dropIns, _ := filepath.Glob(filepath.Join(UnitsDir(dir), unit+".d", "*.conf")) // the pattern is valid
		for _, path := range dropIns {
			if err := c.addFile(path, filepath.Join(UnitsName, unit+".d", filepath.Base(path))); err != nil {
				return nil, fmt.Errorf("include %s: %w", path, err)
			}
		}
	}
	err := c.addFile(filepath.Join(dir, ConfigName), ConfigName) // first, since it says which links to follow
	if err == nil {
		err = c.addDirectory(".", namedFiles(dir, c.files))
	}
	if err != nil {
		return nil, fmt.Errorf("include %s: %w", dir, err)
	}
	return c.files, nil
}

func (c *collector) addDirectory(relative string, named []namedFile) error {
	path := filepath.Join(c.dir, relative)
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	if err := c.add(path, relative, info, nil); err != nil {
		return err
	}
	entries, err := os.ReadDir(path)
	for i := 0; i < len(entries) && err == nil; i++ {
		name := filepath.Join(relative, entries[i].Name())
		child := filepath.Join(c.dir, name)
		hasNamedFile := slices.ContainsFunc(named, func(file namedFile) bool { return strings.HasPrefix(file.Path, child+"/") })
		switch {
		case name == FormerName || name == UnitsName || has(c.files, name):
		case entries[i].IsDir() || (hasNamedFile && isDirectory(child)):
			err = c.addDirectory(name, named)
		default:
			err = c.addFile(child, name)
		}
	}
	return err
}

func isDirectory(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// addFile skips what is no regular file, such as a broken link.
func (c *collector) addFile(path, name string) error {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() {
		return nil
	}
	c.size += info.Size()
	if c.size > maxBytes {
		return core.Errorf(core.Invalid, "%s has more than %d MiB: move %s elsewhere", c.dir, maxBytes>>20, name)
	}
	contents, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) { // a temporary file has been renamed
		return nil
	}
	if err != nil {
		return err
	}
	return c.add(path, name, info, contents)
}

func (c *collector) add(path, name string, info fs.FileInfo, contents []byte) error {
	file := describe(info)
	file.Path, file.Contents = name, contents
	if link, err := os.Lstat(path); err == nil && link.Mode()&fs.ModeSymlink != 0 {
		if err := file.restrictLike(path); err != nil {
			return err
		}
	}
	c.files = append(c.files, file)
	return nil
}

func describe(info fs.FileInfo) File {
	file := File{Mode: info.Mode()}
	if header, err := tar.FileInfoHeader(info, ""); err == nil { // it fails only for a socket
		file.Owner, file.Group = header.Uname, header.Gname
	}
	return file
}

// restrictLike gives the copy of a link's target no more readers than the directories above that target admit.
func (f *File) restrictLike(link string) error {
	target, err := filepath.EvalSymlinks(link)
	for path := filepath.Dir(target); err == nil && path != filepath.Dir(path); path = filepath.Dir(path) {
		var info fs.FileInfo
		if info, err = os.Stat(path); err == nil {
			f.restrictBy(describe(info))
		}
	}
	return err
}

func (f *File) restrictBy(dir File) {
	const groupSearches, othersSearch, groupBits, otherBits = 0o010, 0o001, 0o070, 0o007
	if dir.Mode&othersSearch != 0 {
		return
	}
	public := f.Mode & otherBits
	f.Mode &^= otherBits
	switch {
	case dir.Mode&groupSearches != 0 && public != 0:
		f.Group, f.Mode = dir.Group, f.Mode&^groupBits|public<<3
	case dir.Mode&groupSearches != 0 && f.Group == dir.Group:
	case public != 0: // of those who could read it, only the directory's owner is left
		f.Owner, f.Mode = dir.Owner, f.Mode&^groupBits
	default:
		f.Mode &^= groupBits
	}
}

// SkippedLinks returns the links to directories that Collect has not followed.
func SkippedLinks(dir string, files []File) (paths []string) {
	for _, parent := range files {
		if !parent.Mode.IsDir() {
			continue
		}
		entries, _ := os.ReadDir(filepath.Join(dir, parent.Path)) // Collect has just read it
		for _, entry := range entries {
			name := filepath.Join(parent.Path, entry.Name())
			if path := filepath.Join(dir, name); entry.Type() == fs.ModeSymlink && isDirectory(path) && !has(files, name) {
				paths = append(paths, path)
			}
		}
	}
	return paths
}

func has(files []File, relative string) bool {
	return slices.ContainsFunc(files, func(file File) bool { return file.Path == relative })
}
