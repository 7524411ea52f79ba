package guestbuild

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

const (
	workPrefix = "rowel-build-"
	maxWorkAge = 24 * time.Hour // after which a work directory is that of a killed process
	maxEntries = 64
)

// entryName names a cached module. The name holds the checksum, so that one rename publishes both and needs no lock.
func entryName(key, goVersion string, module []byte) string {
	return key + "_" + goVersion + entrySuffix(module)
}

func entrySuffix(module []byte) string { return fmt.Sprintf("_%x.wasm", sha256.Sum256(module)) }

// readCache returns an intact cached module, or nil. An empty Go version matches any.
func readCache(dirs []string, key, goVersion string) []byte {
	prefix := key + "_"
	if goVersion != "" {
		prefix += goVersion + "_"
	}
	for _, dir := range dirs {
		if !isPrivate(dir) {
			continue
		}
		entries, _ := os.ReadDir(dir) // an unreadable cache is an empty one
		for _, entry := range entries {
			if !strings.HasPrefix(entry.Name(), prefix) {
				continue
			}
			module, err := os.ReadFile(filepath.Join(dir, entry.Name()))
			if err == nil && strings.HasSuffix(entry.Name(), entrySuffix(module)) {
				return module
			}
		}
	}
	return nil
}

// isPrivate reports whether dir is a directory of this user in which no other user can place a module.
func isPrivate(dir string) bool {
	info, err := os.Lstat(dir)
	if err != nil || !info.IsDir() || info.Mode().Perm()&0o022 != 0 {
		return false
	}
	return int(info.Sys().(*syscall.Stat_t).Uid) == os.Geteuid()
}

// makeWorkDir creates a directory for one build inside the first usable cache. If there is none, a temporary
// directory serves as both. The paths are absolute.
func makeWorkDir(caches []string) (work, cache string, err error) {
	for _, dir := range caches {
		dir, err := filepath.Abs(dir)
		if err != nil || os.MkdirAll(dir, 0o700) != nil || !isPrivate(dir) {
			continue
		}
		if work, err := os.MkdirTemp(dir, workPrefix); err == nil {
			return work, dir, nil
		}
	}
	if work, err = os.MkdirTemp("", workPrefix); err != nil {
		return "", "", fmt.Errorf("no writable build directory (%w): set XDG_CACHE_HOME or TMPDIR to one", err)
	}
	work, err = filepath.Abs(work)
	return work, work, err
}

// pruneCache removes abandoned work directories and all but the newest modules, as far as it can.
func pruneCache(dir string) {
	var modules []os.FileInfo
	entries, _ := os.ReadDir(dir)
	for _, entry := range entries {
		switch info, err := entry.Info(); {
		case err != nil:
		case strings.HasSuffix(entry.Name(), ".wasm"):
			modules = append(modules, info)
		case strings.HasPrefix(entry.Name(), workPrefix) && time.Since(info.ModTime()) > maxWorkAge:
			_ = os.RemoveAll(filepath.Join(dir, entry.Name()))
		}
	}
	slices.SortFunc(modules, func(a, b os.FileInfo) int { return b.ModTime().Compare(a.ModTime()) })
	for _, old := range modules[min(len(modules), maxEntries):] {
		_ = os.Remove(filepath.Join(dir, old.Name()))
	}
}
