package plugin

import (
	"embed"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// publicFiles is a directory as a guest sees it: the granted, world-readable files and directories below it. An agent
// runs as root, and with /proc would otherwise give a guest the memory and the environment of every process.
type publicFiles struct {
	dir    string
	grants *grants
	fuel   *fuelMeter
	deny   func(reason string)
}

// Open implements fs.FS.
func (f publicFiles) Open(name string) (fs.File, error) {
	f.fuel.check()
	full := path.Join(f.dir, name)
	file, err := f.open(full)
	var reason denial
	switch {
	case err == nil:
		return &publicFile{file: file, fuel: f.fuel}, nil
	case name == ".":
		return embed.FS{}.Open(name) // an empty directory: WASI requires every mount point to exist
	case errors.As(err, &reason):
		f.deny(printable(shorten(full)) + " " + reason.Error())
		return nil, &fs.PathError{Op: "open", Path: name, Err: unix.EACCES}
	}
	return nil, err
}

// denial is the reason for refusing a path.
type denial string

const (
	errNotGranted denial = "is not granted"
	errEscapes    denial = "is behind a symlink that leaves the granted paths: grant its target too"
	errPrivate    denial = "is not a world-readable file or directory: read it with a command"
)

func (d denial) Error() string { return string(d) }

// open opens a path if both it and the target of its symlinks are granted.
func (f publicFiles) open(name string) (*os.File, error) {
	paths := f.grants.paths
	from := slices.IndexFunc(paths, func(g grantedPath) bool { return within(g.name, name) })
	if from < 0 {
		return nil, errNotGranted
	}
	target, err := filepath.EvalSymlinks(name)
	if failed := new(fs.PathError); errors.As(err, &failed) {
		target = failed.Path // the guest must not learn whether a file outside its grants exists
	}
	// Only the kernel makes links in sysfs, so they may lead anywhere within it.
	to := from
	staysInSysfs := within(sysfs, paths[from].target) && within(sysfs, target)
	if !staysInSysfs {
		to = slices.IndexFunc(paths, func(g grantedPath) bool { return within(g.target, target) })
	}
	if to < 0 {
		return nil, errEscapes
	}
	if err != nil {
		return nil, err
	}
	return paths[to].open(target)
}

// open opens a resolved path if it is world-readable. The root confines a link that appears meanwhile.
func (g grantedPath) open(target string) (*os.File, error) {
	name, err := filepath.Rel(g.root.Name(), target)
	if err != nil {
		return nil, err
	}
	info, err := g.root.Lstat(name)
	if err != nil {
		return nil, err
	}
	const readable, searchable = 0o004, 0o001
	isSpecial := !info.IsDir() && !info.Mode().IsRegular()
	isUnreadable := name != "." && info.Mode()&readable == 0
	if isSpecial || isUnreadable {
		return nil, errPrivate
	}
	for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
		parent, err := g.root.Lstat(dir)
		if err != nil || !parent.IsDir() {
			return nil, errPrivate
		}
		containsGrant := within(path.Join(g.root.Name(), dir), g.target)
		if parent.Mode()&searchable == 0 && !containsGrant {
			return nil, errPrivate
		}
	}
	// O_NONBLOCK, in case a pipe has replaced the file.
	file, err := g.root.OpenFile(name, os.O_RDONLY|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	if opened, err := file.Stat(); err != nil || opened.Mode() != info.Mode() {
		_ = file.Close() // nothing was read
		return nil, errPrivate
	}
	return file, nil
}

// publicFile is a read-only file.
type publicFile struct {
	file *os.File
	fuel *fuelMeter
}

// longestRead is the time limit of one read. Some files of /proc block until an event happens.
const longestRead = 100 * time.Millisecond

// Stat implements fs.File.
func (f *publicFile) Stat() (fs.FileInfo, error) { return f.file.Stat() }

// Read implements fs.File.
func (f *publicFile) Read(p []byte) (int, error) {
	f.fuel.check()
	_ = f.file.SetReadDeadline(time.Now().Add(longestRead)) // regular files support no deadline
	return f.file.Read(p[:min(len(p), 1<<20)])
}

// ReadDir implements fs.ReadDirFile.
func (f *publicFile) ReadDir(n int) ([]fs.DirEntry, error) {
	f.fuel.check()
	return f.file.ReadDir(n)
}

// Close implements fs.File.
func (f *publicFile) Close() error { return f.file.Close() }
