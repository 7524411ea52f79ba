// Package imagestore finds the container image that a job names, and pulls it into the user's cache if it is in a
// registry. It runs as the job's user, never in the agent or a shim. It mounts nothing.
package imagestore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/rowelhq/rowel/core/agent/container/containerenv"
)

// Request names an image.
type Request struct {
	Name        string
	Dir         string   // for a relative path; empty: the working directory
	Scratch     string   // the job's temporary directory on this node
	Environment []string // the job's: for credentials, proxies and the default cache directory
	Settings    containerenv.Settings
	Progress    io.Writer // for the messages of a pull; nil: none

	// Prepare, if set, is called once for an archive that was unpacked, before any process gets its root.
	Prepare func(root string) error
}

// Image is a squashfs, if File is set, or a root directory.
type Image struct {
	// File contains the squashfs at Offset, and its Name is its absolute path. The cache keeps an image while any process
	// has this file open, so the process that serves the mount must inherit it.
	File   *os.File `json:"-"`
	Offset int64    // not 0 in a SIF file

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
func Open(_ context.Context, r Request) (*Image, error) {
	name, err := containerenv.ResolveImage(r.Name, r.Dir)
	if err != nil {
		return nil, err
	}
	if !filepath.IsAbs(name) {
		return nil, errors.New("no such file or directory")
	}
	return openPath(name, r)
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
