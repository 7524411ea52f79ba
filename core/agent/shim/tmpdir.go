package shim

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/spool"
)

// tmpDirPrefix begins the name of an attempt's temporary directory. The name has 14 bytes for any job, because programs
// create sockets below it: Ray's leave 39 bytes for the path, of which the default parent takes 25.
func tmpDirPrefix(attempt spool.Attempt) string {
	sum := sha256.Sum256([]byte(attempt.String()))
	return base32.StdEncoding.EncodeToString(sum[:5])
}

// makeTmpDir makes an attempt's temporary directory, which only its user can enter.
func makeTmpDir(parent string, attempt spool.Attempt, owner *syscall.Credential) (dir string, err error) {
	for range 100 { // other users may be able to create names in the parent
		dir = filepath.Join(cmp.Or(parent, os.TempDir()), tmpDirPrefix(attempt)+rand.Text()[:6])
		if err = os.Mkdir(dir, 0o700); !errors.Is(err, fs.ErrExist) {
			break
		}
	}
	if err != nil {
		return "", fmt.Errorf("temporary directory: %w", err)
	}
	if owner != nil {
		if err := os.Chown(dir, int(owner.Uid), int(owner.Gid)); err != nil {
			return "", errors.Join(fmt.Errorf("temporary directory: %w", err), os.Remove(dir))
		}
	}
	return dir, nil
}

// removeTmpDirs removes those of an attempt whose shim is dead.
func removeTmpDirs(parent string, attempt spool.Attempt) error {
	left, err := filepath.Glob(filepath.Join(parent, tmpDirPrefix(attempt)+"??????"))
	older, _ := filepath.Glob(filepath.Join(parent, "rowel-"+attempt.String()+"-*")) // up to 0.4.0; err covers the parent
	for _, dir := range append(left, older...) {
		err = errors.Join(err, removeTree(dir))
	}
	return err
}

// removeTree removes a directory whatever the job has done to the rights in it.
func removeTree(dir string) error {
	if unix.Rmdir(dir) == nil { // most jobs leave it empty
		return nil
	}
	err := os.RemoveAll(dir)
	if !errors.Is(err, fs.ErrPermission) || os.Geteuid() == 0 {
		return err // root may do all already, and must not follow a link by its name
	}
	_ = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() {
			_ = os.Chmod(path, 0o700) // what stays locked, RemoveAll tells
		}
		return nil
	})
	return os.RemoveAll(dir)
}
