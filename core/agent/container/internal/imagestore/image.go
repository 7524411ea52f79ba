// Package imagestore finds the container image that a job names, and pulls it into the user's cache if it is in a
// registry. It runs as the job's user, never in the agent or a shim. It mounts nothing.
package imagestore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/rowelhq/rowel/core/agent/container/containerenv"
	"github.com/rowelhq/rowel/core/internal/environ"
)

// Request names an image.
type Request struct {
	Name        string
	Dir         string   // for a relative path; empty: the working directory
	Scratch     string   // the job's temporary directory on this node
	Environment []string // the task's. Credentials, proxies and the default cache come from this process's own
	Settings    containerenv.Settings
	Progress    io.Writer // for the messages of a pull; nil: none

	Architecture string // empty: this node's
	Digest       string // if set, it replaces the tag of a name that is pulled
}

func (r Request) variable(name string) string { return environ.Get(r.Environment, name) }

// Image is a squashfs, if File is set, or a root directory.
type Image struct {
	// File contains the squashfs at Offset, and its Name is its absolute path. The cache keeps an image while any process
	// has this file open, so the process that serves the mount must inherit it.
	File   *os.File `json:"-"`
	Offset int64    // not 0 in a SIF file
	Digest string   // of an image in the cache
	Lease  string   // the file of Renew, for such an image

	Root   string
	Shared bool // Root is not the job's own copy, and must not be written to

	// From the OCI configuration of a layout or an archive. A squashfs has /etc/environment and /etc/rc instead.
	Env        []string `json:"Environment"`
	Workdir    string
	Entrypoint []string
	Cmd        []string
}

// Close releases this process's hold on the image.
func (i *Image) Close() error {
	if i.File == nil {
		return nil
	}
	return i.File.Close()
}

// Open returns the image of a request. An archive or OCI layout is unpacked in Scratch, once for all tasks of the job.
func Open(ctx context.Context, r Request) (*Image, error) {
	name, err := containerenv.ResolveImage(r.Name, r.Dir)
	if err != nil {
		return nil, err
	}
	if filepath.IsAbs(name) {
		return openPath(name, r)
	}
	parsed, err := parseReference(name)
	if err != nil {
		return nil, err
	}
	if r.Digest != "" {
		parsed.tag, parsed.digest = "", r.Digest
	}
	for _, dir := range r.Settings.ImageDirs {
		for _, file := range parsed.siteNames() {
			path := filepath.Join(dir, file)
			if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) && len(file) <= maxName {
				return openPath(path, r)
			}
		}
	}
	image, err := openPulled(ctx, r, parsed)
	if err != nil && !strings.ContainsAny(name, ":#@") {
		return nil, fmt.Errorf("no such file, and as %s: %w", parsed, err)
	}
	return image, err
}

func openPulled(ctx context.Context, r Request, name reference) (*Image, error) {
	p, err := newPuller(r, name)
	if err != nil {
		return nil, err
	}
	if p.cache, err = openCache(r.Settings); err != nil {
		return nil, err
	}
	var image *Image
	err = p.run(ctx, func(ctx context.Context) (err error) {
		image, err = p.forJob(ctx)
		return err
	})
	if err != nil && image != nil {
		return nil, errors.Join(err, image.Close())
	}
	return image, err
}

func openPath(name string, r Request) (*Image, error) {
	path, tag := splitTag(name)
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if info.IsDir() && !isLayout(path) {
		root, err := filepath.EvalSymlinks(path)
		return &Image{Root: root, Shared: true}, err
	}
	if info.Mode().IsRegular() {
		image, err := openSquashfs(path)
		if err == nil && tag != "" {
			return nil, errors.Join(fmt.Errorf("%s has no tags: remove :%s", path, tag), image.Close())
		}
		if !errors.Is(err, errOtherFormat) {
			return image, err
		}
	}
	return unpackOnce(name, r)
}

// openSquashfs opens a squashfs or SIF file. For any other file it returns errOtherFormat.
func openSquashfs(path string) (*Image, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	image := &Image{File: file}
	info, err := file.Stat()
	if err == nil {
		image.Offset, err = findSquashfs(io.NewSectionReader(file, 0, info.Size()))
	}
	if err != nil {
		_ = file.Close()
		return nil, err
	}
	return image, nil
}
