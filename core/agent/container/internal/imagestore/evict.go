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
	Containers   []string // the named containers that keep it, as NODE/NAME
}

func (i Cached) needed() bool { return i.InUse || len(i.Containers) > 0 }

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

// namesIn returns the sorted names in the records with an extension, by key.
func (c *cache) namesIn(extension string) map[string][]string {
	names := map[string][]string{}
	for _, stem := range c.files(extension) {
		r := readName(c.path(stem, extension))
		key := keyOf(r.Digest, r.Architecture)
		names[key] = append(names[key], r.Name)
		slices.Sort(names[key])
	}
	return names
}

// list returns the images, the least recently used first. The caller has the cache's lock.
func (c *cache) list() (images []Cached) {
	names, containers := c.namesIn(".name"), c.namesIn(".keep")
	for _, key := range c.files(".sqsh") {
		digest, architecture, valid := splitKey(key)
		info, err := os.Stat(c.path(key, ".sqsh"))
		if err != nil || !valid {
			continue
		}
		image := Cached{
			Names: names[key], Digest: digest, Architecture: architecture, Path: c.path(key, ".sqsh"), Size: info.Size(),
			LastUsed: info.ModTime(), Containers: containers[key],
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
func (c *cache) remove(ctx context.Context, image Cached) error {
	key := keyOf(image.Digest, image.Architecture)
	if image.needed() || isRenewed(ctx, c.path(key, ".lease")) {
		return errLocked
	}
	file, err := tryLock(image.Path, os.O_RDWR, unix.LOCK_EX)
	if err == nil {
		defer file.Close()
		err = os.Remove(image.Path)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // another node may have been first
		return err
	}
	_ = os.Remove(c.path(key, ".lease")) // an old one has no effect
	for _, name := range image.Names {
		_ = os.Remove(c.namePath(name, image.Architecture)) // a name without an image is ignored
	}
	c.sweepKey(key)
	return nil
}

// evict removes the least recently used images until they add up to a size. It removes none if the unused ones do not.
func (c *cache) evict(ctx context.Context, images []Cached, size int64) (enough bool) {
	var unused int64
	for _, image := range images {
		if !image.needed() {
			unused += image.Size
		}
	}
	if unused < size {
		return false
	}
	for _, image := range images {
		if size > 0 && c.remove(ctx, image) == nil {
			size -= image.Size
		}
	}
	return size <= 0
}

// evictFor makes room within the limit for an image. The caller has the cache's lock.
func (c *cache) evictFor(ctx context.Context, key string, size int64) error {
	images := slices.DeleteFunc(c.list(), func(i Cached) bool { return i.Path == c.path(key, ".sqsh") })
	var total, inUse int64
	for _, image := range images {
		if total += image.Size; image.needed() {
			inUse += image.Size
		}
	}
	if c.limit > 0 && !c.evict(ctx, images, total+size-c.limit) {
		return c.fullError(size, inUse)
	}
	return nil
}

func (c *cache) fullError(size, inUse int64) error {
	if size > c.limit {
		return core.Errorf(core.Exhausted, "image cache full: the image needs at least %s, and the limit is %s; "+
			"raise containers.cache_size, or write a file with rowel image pull -o", formatSize(size), formatSize(c.limit))
	}
	return core.Errorf(core.Exhausted, "image cache full: the image needs %s, and running jobs and named containers use %s of %s; "+
		"wait for the jobs, remove containers with rowel image remove --container, or raise containers.cache_size",
		formatSize(size), formatSize(inUse), formatSize(c.limit))
}

// makeRoom frees the disk for a download and the image that it becomes, which is about as large.
func (c *cache) makeRoom(ctx context.Context, d disk, download int64) error {
	if c.limit > 0 && download > 2*c.limit { // no need to try
		return c.fullError(download/2, 0)
	}
	return c.locked(ctx, func() error {
		if lack := d.lack(2 * download); lack > 0 && !c.evict(ctx, c.list(), lack) {
			return d.check(2 * download)
		}
		return nil
	})
}

// sweep removes what killed pulls have left. Only its age shows that no node is still writing a file.
func (c *cache) sweep() {
	for _, key := range c.files(".lock") {
		if _, _, valid := splitKey(key); valid {
			c.sweepKey(key)
		}
	}
	orphans, _ := filepath.Glob(c.path("*", ".partial")) // 0.4.0 also made directories KEY.partial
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
	if _, err := os.Stat(c.path(key, ".sqsh")); errors.Is(err, fs.ErrNotExist) {
		_ = os.Remove(lock.Name())
	}
	_ = lock.Close()
}
