package imagestore

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// unpackOnce returns the archive or layout at a path. The first container of a job on a node unpacks it in the job's
// temporary directory, while the others wait; all of them then share the files.
func unpackOnce(path string, r Request) (*Image, error) {
	dir := filepath.Join(r.Scratch, fmt.Sprintf(".image-%x", imageKey(path)))
	lock, err := os.OpenFile(dir+".lock", os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	defer lock.Close()
	for err = unix.EINTR; err == unix.EINTR; {
		err = unix.Flock(int(lock.Fd()), unix.LOCK_EX)
	}
	if err != nil {
		return nil, fmt.Errorf("lock %s: %w", lock.Name(), err)
	}
	record := filepath.Join(dir, "image.json")
	if text, err := os.ReadFile(record); err == nil {
		if i := new(Image); json.Unmarshal(text, i) == nil {
			return i, nil
		}
	} else if !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if err := os.RemoveAll(dir); err != nil { // left by a task that was killed while it unpacked
		return nil, err
	}
	i, err := unpackPath(path, filepath.Join(dir, "rootfs"))
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	text, err := json.Marshal(i)
	if err != nil {
		return nil, err
	}
	return i, os.WriteFile(record, text, 0o600)
}

// imageKey identifies an image. It changes when the job replaces the archive or the layout's index.
func imageKey(path string) []byte {
	key := sha256.New()
	fmt.Fprintln(key, path)
	file, _ := splitTag(path)
	if isLayout(file) {
		file = filepath.Join(file, "index.json")
	}
	if info, err := os.Stat(file); err == nil && !info.IsDir() {
		fmt.Fprintln(key, info.Size(), info.ModTime().UnixNano())
	}
	return key.Sum(nil)[:8]
}
