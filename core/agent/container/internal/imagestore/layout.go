package container

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
)

// image is a root file system with what its maker says of it.
type image struct {
	Root        string
	Shared      bool // others may use the same files: they are not written to
	Environment []string
	Workdir     string
}

// refName is the annotation by which a layout names its images.
const refName = "org.opencontainers.image.ref.name"

// open finds out what a path holds, and unpacks it to root unless it is a root itself. An image of
// a layout that has several is named behind a colon.
func open(path, root string) (*image, error) {
	path, tag := splitTag(path)
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if info.IsDir() && !isLayout(path) {
		root, err := filepath.Abs(path)
		if err == nil {
			root, err = filepath.EvalSymlinks(root)
		}
		return &image{Root: root, Shared: true}, err
	}
	if info.IsDir() {
		return unpackLayout(path, tag, root)
	}
	archive, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer archive.Close()
	if err := unpack(archive, root); err != nil {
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
	return &image{Root: root}, nil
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

func unpackLayout(dir, tag, root string) (*image, error) {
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

func unpackImage(from v1.Image, root string) (*image, error) {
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
	return &image{Root: root, Environment: config.Config.Env, Workdir: config.Config.WorkingDir}, nil
}

func unpackLayer(layer v1.Layer, root string) error {
	files, err := layer.Uncompressed()
	if err != nil {
		return err
	}
	defer files.Close()
	return unpack(files, root)
}
