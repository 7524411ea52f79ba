package imagestore

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/container/containerenv"
)

// cache is one user's directory of pulled images, which nodes may share. Its locks may not reach other nodes, so files
// appear atomically, and each pull has its own temporary ones. KEY is DIGEST-ARCHITECTURE.
//
//	KEY.sqsh     an image; its users hold a shared lock
//	KEY.lock     locked during its pull, and has the pull's status; modified at each use
//	KEY.lease    see Renew
//	HASH.name    the key that a name had when it was last pulled
//	HASH.keep    the key of a named container's image, which is not removed
//	cache.lock   locked to add or remove images
//	jobs/        see pin
type cache struct {
	dir   string
	limit int64 // 0: none
}

// openCache creates the user's cache if it is missing.
func openCache(settings containerenv.Settings) (*cache, error) {
	uid := strconv.Itoa(os.Geteuid())
	var candidates []string
	if settings.CacheDir != "" {
		candidates = []string{filepath.Join(settings.CacheDir, uid)}
	} else {
		if own, err := os.UserCacheDir(); err == nil && filepath.IsAbs(own) && ownsNearest(filepath.Join(own, "rowel")) {
			candidates = []string{filepath.Join(own, "rowel", "images")}
		}
		candidates = append(candidates, "/var/tmp/rowel-images-"+uid)
	}
	var problems []error
	for _, dir := range candidates {
		c := &cache{dir: dir, limit: settings.CacheSize}
		err := c.prepare()
		if err == nil {
			return c, nil
		}
		problems = append(problems, err)
	}
	return nil, fmt.Errorf("image cache unusable: %w; set containers.cache_dir to a directory with mode 1777", errors.Join(problems...))
}

// ownsNearest reports whether the nearest part of a path that exists is the user's. Under sudo, HOME may be another's.
func ownsNearest(path string) bool {
	for ; ; path = filepath.Dir(path) {
		if info, err := os.Stat(path); err == nil || path == "/" {
			return err == nil && trusted(info)
		}
	}
}

func owner(info fs.FileInfo) int { return int(info.Sys().(*syscall.Stat_t).Uid) }

func trusted(info fs.FileInfo) bool { return owner(info) == os.Geteuid() || owner(info) == 0 }

func (c *cache) prepare() error {
	if err := os.MkdirAll(c.dir, 0o700); err != nil {
		return err
	}
	info, err := os.Lstat(c.dir)
	if err == nil && info.Mode()&fs.ModeSymlink != 0 && trusted(info) {
		info, err = os.Stat(c.dir)
	}
	if err != nil {
		return err
	}
	if owner(info) != os.Geteuid() {
		return fmt.Errorf("%s belongs to user %d", c.dir, owner(info))
	}
	if parent, err := os.Stat(filepath.Dir(c.dir)); err == nil && parent.Mode()&(fs.ModeSticky|0o002) == 0o002 {
		return fmt.Errorf("any user can replace %s", c.dir)
	}
	if info.Mode()&0o077 != 0 {
		if err := os.Chmod(c.dir, 0o700); err != nil {
			return err
		}
	}
	probe, err := tryLock(c.path("cache", ".lock"), os.O_CREATE|os.O_RDWR, unix.LOCK_SH)
	if errors.Is(err, errLocked) {
		return nil
	}
	if err != nil {
		return err
	}
	return probe.Close()
}

func (c *cache) path(key, extension string) string { return filepath.Join(c.dir, key+extension) }

func keyOf(digest, architecture string) string {
	return strings.TrimPrefix(digest, "sha256:") + "-" + architecture
}

func hashOf(parts ...string) string {
	return fmt.Sprintf("%x", sha256.Sum256([]byte(strings.Join(parts, "\x00"))))[:32]
}

// hold returns an image if the cache has it intact, or nil.
func (c *cache) hold(key string) *Image {
	if dir, err := os.Open(c.dir); err == nil { // NFS then forgets that a name was missing
		_ = dir.Close()
	}
	file, err := tryLock(c.path(key, ".sqsh"), os.O_RDONLY, unix.LOCK_SH)
	if err != nil {
		return nil
	}
	info, err := file.Stat()
	if err != nil || owner(info) != os.Geteuid() || checkSuperblock(io.NewSectionReader(file, 0, info.Size())) != nil {
		_ = file.Close()
		return nil
	}
	// Touching the image itself would make the other NFS clients drop their cached pages.
	_ = os.Chtimes(c.path(key, ".lock"), time.Time{}, time.Now()) // only the order of eviction depends on it
	digest, _, _ := splitKey(key)
	return &Image{File: file, Digest: digest, Lease: c.path(key, ".lease")}
}

// locked runs a change of the set of images.
func (c *cache) locked(ctx context.Context, change func() error) error {
	deadline := time.Now().Add(5 * time.Minute)
	lock, err := awaitLock(ctx, c.path("cache", ".lock"), func() bool { return time.Now().After(deadline) })
	if err != nil {
		return err
	}
	if lock == nil {
		return core.Errorf(core.Unavailable, "image cache %s stays locked by another process of yours: end or resume it", c.dir)
	}
	defer lock.Close()
	return change()
}

// add publishes an image and holds it.
func (c *cache) add(ctx context.Context, key string, file *partialFile) (image *Image, _ error) {
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	err = c.locked(ctx, func() error {
		if image = c.hold(key); image != nil { // of a pull that was suspended
			return nil
		}
		if err := c.evictFor(ctx, key, info.Size()); err != nil {
			return err
		}
		_ = file.link(c.path(key, ".sqsh"))                // unlike a rename, it leaves an image that another node has just added
		_ = os.WriteFile(c.path(key, ".lock"), nil, 0o600) // for the order of eviction; another node may have swept it
		if image = c.hold(key); image != nil {
			return nil
		}
		if err := file.publish(c.path(key, ".sqsh")); err != nil { // over a corrupt one, or without hard links
			return err
		}
		if image = c.hold(key); image == nil {
			return fmt.Errorf("cannot read the converted image in %s", c.dir)
		}
		return nil
	})
	return image, err
}

// nameRecord says which image a name stood for.
type nameRecord struct {
	Name         string `json:"name"`
	Digest       string `json:"digest"`
	Architecture string `json:"architecture"`
}

func (c *cache) namePath(name, architecture string) string {
	return c.path(hashOf(name, architecture), ".name")
}

// readName returns the zero value for a missing or broken record.
func readName(path string) (r nameRecord) {
	if text, err := os.ReadFile(path); err != nil || json.Unmarshal(text, &r) != nil || !isDigest(r.Digest) {
		return nameRecord{}
	}
	return r
}

// remember records a name. The image is usable without that, so errors are dropped.
func (c *cache) remember(r nameRecord) {
	if path := c.namePath(r.Name, r.Architecture); readName(path) != r {
		_ = WriteJSON(path, r)
	}
}

// WriteJSON replaces a private file atomically.
func WriteJSON(path string, value any) error {
	return replaceFile(path, 0o600, func(file *os.File) error { return json.NewEncoder(file).Encode(value) })
}

// Keep protects an image from removal for a named container, until Release or until the returned file is removed. It
// does nothing for an image outside the cache.
func (i *Image) Keep(container string) (path string, err error) {
	if i.Digest == "" {
		return "", nil
	}
	path = filepath.Join(filepath.Dir(i.File.Name()), hashOf(container)+".keep")
	if r := (nameRecord{container, i.Digest, runtime.GOARCH}); readName(path) != r {
		err = WriteJSON(path, r)
	}
	return path, err
}

// Release undoes Keep.
func Release(settings containerenv.Settings, container string) error {
	c, err := openCache(settings)
	if err != nil {
		return err
	}
	return os.RemoveAll(c.path(hashOf(container), ".keep"))
}

// maxUnpacked bounds the files of an image, against archives that expand without end.
func maxUnpacked(cacheSize int64) int64 { return max(10*cmp.Or(cacheSize, 1<<40), 1<<30) }
