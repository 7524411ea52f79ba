package plugin

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"sync"
	"time"
)

const (
	// recentUse covers the time between the compilation of a module and the log entry that installs it.
	recentUse = 15 * time.Second
	// sharedCacheLife is how long code stays in a cache that is a symbolic link, which other processes may use. Age is
	// measured up to the directory's last change, so that one process with a wrong clock cannot empty the cache.
	sharedCacheLife = 7 * 24 * time.Hour
)

var codeName = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(` + SharedCodePrefix + `)?[0-9a-f]{64}$`)
})

// PruneCache deletes the machine code of every module whose SHA-256 keep rejects, and returns the number deleted. It
// keeps the code that loaded scripts share, and code that was loaded in the last few seconds.
func (h *Host) PruneCache(keep func(sha256 string) bool) (deleted int, err error) {
	if h.cacheDir == "" {
		return 0, nil
	}
	link, linkErr := os.Lstat(h.cacheDir)
	dir, err := os.Stat(h.cacheDir)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err := cmp.Or(linkErr, err); err != nil {
		return 0, err
	}
	isShared := link.Mode()&fs.ModeSymlink != 0
	entries, err := os.ReadDir(h.cacheDir)
	for _, entry := range entries {
		name := entry.Name()
		if !codeName().MatchString(name) || keep(name) || h.shared.needs(name) {
			continue
		}
		info, infoErr := entry.Info()
		if infoErr != nil {
			continue // already deleted
		}
		if isShared && dir.ModTime().Sub(info.ModTime()) < sharedCacheLife {
			continue
		}
		if failed := os.RemoveAll(filepath.Join(h.cacheDir, name)); failed != nil {
			err = errors.Join(err, failed)
			continue
		}
		deleted++
	}
	removeAbandonedBuilds(h.cacheDir)
	return deleted, err
}
