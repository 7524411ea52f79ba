package imagestore

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
)

// refName is the annotation by which a layout names its images.
const refName = "org.opencontainers.image.ref.name"

// unpackPath unpacks an archive or a layout to root. An image of a layout that has several is named behind a colon.
func unpackPath(name, root string) (*Image, error) {
	path, tag := splitTag(name)
	if isLayout(path) {
		return unpackLayout(path, tag, root)
	}
	archive, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer archive.Close()
	if err := unpack(archive, root); err != nil {
		if errors.Is(err, tar.ErrHeader) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF) {
			err = fmt.Errorf("truncated, corrupt, or not a squashfs, SIF or tar file: %w", err)
		}
		return nil, err
	}
	if isLayout(root) {
		return unpackLayout(root, tag, root+".image")
	}
	if _, err := os.Stat(filepath.Join(root, "manifest.json")); err == nil { // of docker save
		i, err := tarball.ImageFromPath(path, nil)
		if err != nil {
			return nil, err
		}
		return unpackImage(i, root+".image")
	}
	return &Image{Root: root}, nil
}

// splitTag cuts PATH:TAG, unless a file has that whole name.
func splitTag(name string) (path, tag string) {
	if at := strings.LastIndexByte(name, ':'); at > 0 {
		if _, err := os.Lstat(name); err != nil {
			return name[:at], name[at+1:]
		}
	}
	return name, ""
}

func isLayout(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, "oci-layout"))
	return err == nil
}

func unpackLayout(dir, tag, root string) (*Image, error) {
	index, err := layout.ImageIndexFromPath(dir)
	if err != nil {
		return nil, err
	}
	found, err := choose(index, tag)
	if err != nil {
		return nil, err
	}
	return unpackImage(found, root)
}

// choose returns the one image of an index that has the tag, if one is asked for, and is for
// machines like this one.
func choose(index v1.ImageIndex, tag string) (v1.Image, error) {
	manifest, err := index.IndexManifest()
	if err != nil {
		return nil, err
	}
	var fit []v1.Descriptor
	var names []string
	for _, d := range manifest.Manifests {
		if name := d.Annotations[refName]; name != "" {
			names = append(names, name)
		}
		if (tag == "" || d.Annotations[refName] == tag) && (d.Platform == nil || d.Platform.OS == "linux" && d.Platform.Architecture == runtime.GOARCH) {
			fit = append(fit, d)
		}
	}
	switch {
	case len(fit) == 0:
		return nil, fmt.Errorf("image %q not found for linux/%s; available: %q", tag, runtime.GOARCH, names)
	case len(fit) > 1:
		return nil, fmt.Errorf("it contains %d images: append :TAG with one of %q", len(fit), names)
	case fit[0].MediaType.IsIndex():
		inner, err := index.ImageIndex(fit[0].Digest)
		if err != nil {
			return nil, err
		}
		return choose(inner, "")
	}
	return index.Image(fit[0].Digest)
}

func unpackImage(from v1.Image, root string) (*Image, error) {
	config, err := from.ConfigFile()
	if err != nil {
		return nil, err
	}
	layers, err := from.Layers()
	if err != nil {
		return nil, err
	}
	for _, layer := range layers {
		if err := unpackLayer(layer, root); err != nil {
			return nil, err
		}
	}
	c := config.Config
	return &Image{Root: root, Env: c.Env, Workdir: c.WorkingDir, Entrypoint: c.Entrypoint, Cmd: c.Cmd}, nil
}

func unpackLayer(layer v1.Layer, root string) error {
	files, err := layer.Uncompressed()
	if err != nil {
		return err
	}
	defer files.Close()
	return unpack(files, root)
}
