package imagestore

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
)

// Cached is an image in a cache.
type Cached struct {
	Names        []string // that stood for it when they were last pulled
	Digest       string
	Architecture string
	Path         string
	Size         int64
	LastUsed     time.Time
	InUse        bool
}

// files returns the names in the cache that have an extension, without it.
func (c *cache) files(extension string) (stems []string) {
	entries, _ := os.ReadDir(c.dir) // what is not listed is not removed
	for _, entry := range entries {
		if stem, has := strings.CutSuffix(entry.Name(), extension); has {
			stems = append(stems, stem)
		}
	}
	return stems
}

func splitKey(key string) (digest, architecture string, valid bool) {
	hex, architecture, _ := strings.Cut(key, "-")
	return "sha256:" + hex, architecture, isDigest("sha256:" + hex)
}

// list returns the images, the least recently used first. The caller has the cache's lock.
func (c *cache) list() (images []Cached) {
	names := map[string][]string{}
	for _, stem := range c.files(".name") {
		r := readName(c.path(stem, ".name"))
		key := keyOf(r.Digest, r.Architecture)
		names[key] = append(names[key], r.Name)
	}
	for _, key := range c.files(".sqsh") {
		digest, architecture, valid := splitKey(key)
		info, err := os.Stat(c.path(key, ".sqsh"))
		if err != nil || !valid {
			continue
		}
		slices.Sort(names[key])
		image := Cached{
			Names: names[key], Digest: digest, Architecture: architecture, Path: c.path(key, ".sqsh"), Size: info.Size(),
			LastUsed: info.ModTime(),
		}
		if used, err := os.Stat(c.path(key, ".lock")); err == nil {
			image.LastUsed = used.ModTime()
		}
		file, err := tryLock(image.Path, os.O_RDWR, unix.LOCK_EX)
		if image.InUse = errors.Is(err, errLocked); err == nil {
			_ = file.Close()
		}
		images = append(images, image)
	}
	slices.SortFunc(images, func(a, b Cached) int { return cmp.Or(a.LastUsed.Compare(b.LastUsed), cmp.Compare(a.Path, b.Path)) })
	return images
}

// remove deletes an image with its names, or returns errLocked if it is in use. The caller has the cache's lock.
func (c *cache) remove(image Cached) error {
	file, err := tryLock(image.Path, os.O_RDWR, unix.LOCK_EX)
	if err != nil {
		return err
	}
	defer file.Close()
	if err := os.Remove(image.Path); err != nil {
		return err
	}
	for _, name := range image.Names {
		_ = os.Remove(c.namePath(name, image.Architecture)) // a name without an image is ignored
	}
	c.sweepKey(keyOf(image.Digest, image.Architecture))
	return nil
}

// evict removes the least recently used images until they add up to a size. It removes none if the unused ones do not.
func (c *cache) evict(images []Cached, size int64) (enough bool) {
	var unused int64
	for _, image := range images {
		if !image.InUse {
			unused += image.Size
		}
	}
	if unused < size {
		return false
	}
	for _, image := range images {
		if size > 0 && c.remove(image) == nil {
			size -= image.Size
		}
	}
	return size <= 0
}

// evictFor makes room within the limit for an image. The caller has the cache's lock.
func (c *cache) evictFor(size int64) error {
	images := c.list()
	var total, inUse int64
	for _, image := range images {
		if total += image.Size; image.InUse {
			inUse += image.Size
		}
	}
	if c.limit > 0 && !c.evict(images, total+size-c.limit) {
		return c.fullError(size, inUse)
	}
	return nil
}

func (c *cache) fullError(size, inUse int64) error {
	if size > c.limit {
		return core.Errorf(core.Exhausted, "image cache full: the image needs at least %s, and the limit is %s; "+
			"raise containers.cache_size, or write a file with rowel image pull -o", formatSize(size), formatSize(c.limit))
	}
	return core.Errorf(core.Exhausted, "image cache full: the image needs %s, and running jobs use %s of %s; "+
		"wait for them, or raise containers.cache_size", formatSize(size), formatSize(inUse), formatSize(c.limit))
}

// makeRoom frees the disk for a download and the image that it becomes, which is about as large.
func (c *cache) makeRoom(ctx context.Context, d disk, download int64) error {
	if c.limit > 0 && download > 2*c.limit { // no need to try
		return c.fullError(download/2, 0)
	}
	return c.locked(ctx, func() error {
		if lack := d.lack(2 * download); lack > 0 && !c.evict(c.list(), lack) {
			return d.check(2 * download)
		}
		return nil
	})
}

// sweep removes what killed pulls have left.
func (c *cache) sweep() {
	for _, key := range slices.Concat(c.files(".lock"), c.files(".partial")) {
		if _, _, valid := splitKey(key); valid {
			c.sweepKey(key)
		}
	}
	orphans, _ := filepath.Glob(filepath.Join(c.dir, partialPattern))
	for _, path := range orphans {
		if info, err := os.Lstat(path); err == nil && time.Since(info.ModTime()) > 24*time.Hour {
			_ = os.RemoveAll(path) // the next sweep tries again
		}
	}
}

func (c *cache) sweepKey(key string) {
	if lock, err := tryExclusive(c.path(key, ".lock")); err == nil {
		c.release(key, lock)
	}
}

// release ends a pull. Without an image, nothing of it stays.
func (c *cache) release(key string, lock *os.File) {
	_ = os.RemoveAll(c.path(key, ".partial")) // the next sweep tries again
	if _, err := os.Stat(c.path(key, ".sqsh")); errors.Is(err, fs.ErrNotExist) {
		_ = os.Remove(lock.Name())
	}
	_ = lock.Close()
}
