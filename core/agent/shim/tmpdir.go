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

// tmpDirName returns the name of the attempt's temporary directory. It is the same on all nodes of the job and of its other
// components, so a path that the script expands holds on each.
func (j *job) tmpDirName() string {
	return shortHash(fmt.Sprint(j.leaderID(), j.info.Attempt, j.info.Spec.UID, j.info.SubmittedAt.UnixNano()))[:tmpNameBytes]
}

// tmpNameBytes is small, because programs create sockets below the directory: Ray's leave 39 bytes for its path.
const tmpNameBytes = 14

func shortHash(text string) string {
	sum := sha256.Sum256([]byte(text))
	return base32.StdEncoding.EncodeToString(sum[:10])
}

// createTmpDir frees space first if the spool, which may hold the directory, is full.
func (j *job) createTmpDir(acc account) (dir string, err error) {
	create := func() (err error) {
		dir, err = makeTmpDir(j.order.GetTmpDir(), j.tmpDirName(), acc.credential)
		return err
	}
	err = create()
	if spool.IsFull(err) && j.spool.Holds(j.order.GetTmpDir()) {
		err = j.spool.WithRoom(create)
	}
	return dir, err
}

// makeTmpDir makes an attempt's temporary directory, which only its user can enter. If nodes share the parent, the first
// gets the name, and each other a random one.
func makeTmpDir(parent, name string, owner *syscall.Credential) (string, error) {
	parent = cmp.Or(parent, os.TempDir())
	dir := filepath.Join(parent, name)
	err := makeOwnDir(dir, owner)
	if !errors.Is(err, fs.ErrExist) {
		return dir, err
	}
	other := filepath.Join(parent, rand.Text()[:tmpNameBytes])
	if err := makeOwnDir(other, owner); err != nil {
		return "", err
	}
	if !belongsToAnother(dir, owner) {
		return other, nil
	}
	// Another user has seen the name on another node. The job must not write there, and no race can undo an exchange.
	if unix.Renameat2(unix.AT_FDCWD, other, unix.AT_FDCWD, dir, unix.RENAME_EXCHANGE) != nil {
		return other, nil
	}
	return dir, nil
}

func makeOwnDir(dir string, owner *syscall.Credential) error {
	if err := os.Mkdir(dir, 0o700); err != nil {
		return fmt.Errorf("temporary directory: %w", err)
	}
	if owner != nil {
		if err := os.Lchown(dir, int(owner.Uid), int(owner.Gid)); err != nil {
			return errors.Join(fmt.Errorf("temporary directory: %w", err), os.Remove(dir))
		}
	}
	return nil
}

// belongsToAnother reports whether a file belongs neither to the job's user nor to the user that agents run as.
func belongsToAnother(path string, owner *syscall.Credential) bool {
	var info unix.Stat_t
	if unix.Lstat(path, &info) != nil || int(info.Uid) == os.Geteuid() {
		return false
	}
	return owner == nil || info.Uid != owner.Uid
}

// tmpDirNote returns the path of a link to an attempt's temporary directory, for the cleanup after a dead shim.
func tmpDirNote(s *spool.Spool, attempt spool.Attempt) string {
	return filepath.Join(s.TmpDir(), attempt.String())
}

func removeTmpDir(dir, note string) error {
	if err := removeTree(dir); err != nil {
		return err
	}
	_ = unix.Unlink(note) // it may not have been written
	return nil
}

// removeLostTmpDirs removes the directory of an attempt whose shim is dead. parent is the configured one.
func removeLostTmpDirs(s *spool.Spool, parent string, attempt spool.Attempt) (err error) {
	note := tmpDirNote(s, attempt)
	if dir, missing := os.Readlink(note); missing == nil {
		return removeTmpDir(dir, note)
	}
	// Shims up to 0.5.0 have left no note, and their default parent was in the spool.
	for _, parent := range []string{parent, s.TmpDir()} {
		for _, pattern := range []string{shortHash(attempt.String())[:8] + "??????", "rowel-" + attempt.String() + "-*"} {
			left, invalid := filepath.Glob(filepath.Join(parent, pattern))
			err = errors.Join(err, invalid)
			for _, dir := range left {
				err = errors.Join(err, removeTree(dir))
			}
		}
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
