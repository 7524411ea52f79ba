package imagestore

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/container/containerenv"
)

// Pull gets the present image of a name. It adds it to the cache, or writes it to the file output if that is not empty.
func Pull(ctx context.Context, r Request, output string) (pulled Cached, _ error) {
	name, err := parseName(r.Name)
	if err != nil {
		return pulled, err
	}
	p, err := newPuller(r, name)
	if err != nil {
		return pulled, err
	}
	if p.cache, err = openCache(r.Settings); err != nil && output == "" {
		return pulled, err
	}
	pulled = Cached{Names: []string{name.String()}, Architecture: p.architecture}
	err = p.run(ctx, func(ctx context.Context) (err error) {
		if pulled.Digest, err = p.resolve(ctx); err != nil {
			return err
		}
		if output != "" {
			if pulled.Path, err = filepath.Abs(output); err != nil {
				return err
			}
			return replaceFile(pulled.Path, 0o666, func(file *os.File) error {
				return p.intoFile(ctx, pulled.Digest, file, filepath.Dir(pulled.Path))
			})
		}
		image, err := p.intoCache(ctx, pulled.Digest)
		if err != nil {
			return err
		}
		pulled.Path = image.File.Name()
		return image.Close()
	})
	if err != nil {
		return pulled, err
	}
	info, err := os.Stat(pulled.Path)
	if err == nil {
		pulled.Size = info.Size()
	}
	return pulled, err
}

// FileName returns the name that enroot gives the file of an imported image.
func FileName(text string) (string, error) {
	r, err := parseName(text)
	name := strings.NewReplacer("/", "+", ":", "+").Replace(r.repository)
	if r.registry == dockerHub {
		name = strings.TrimPrefix(name, "library+")
	}
	if r.digest != "" || strings.HasSuffix(text, ":"+r.tag) {
		name += "+" + r.tag + r.digest
	}
	return name + ".sqsh", err
}

// parseName reads a name that must not be a path.
func parseName(text string) (reference, error) {
	resolved, err := containerenv.ResolveImage(text, os.DevNull) // no file exists there
	if err != nil {
		return reference{}, core.Errorf(core.Invalid, "%w", err)
	}
	if filepath.IsAbs(resolved) {
		return reference{}, core.Errorf(core.Invalid, "%.200q is a path: only images of registries are pulled and cached", text)
	}
	return parseReference(text)
}

// intoFile copies an image from the cache, or else pulls it past the cache, which may be smaller.
func (p *puller) intoFile(ctx context.Context, digest string, file *os.File, dir string) error {
	if p.cache != nil {
		if image := p.hold(digest); image != nil {
			defer image.Close()
			_, err := io.Copy(file, contextReader(ctx, image.File))
			return err
		}
	}
	b := &build{disk: diskOf(dir), makeRoom: func(d disk, download int64) error { return d.check(2 * download) }}
	return p.convert(ctx, digest, b, file, func(string) error { return nil })
}

// List returns the images in the user's cache, the most recently used first.
func List(ctx context.Context, settings containerenv.Settings) (images []Cached, _ error) {
	c, err := openCache(settings)
	if err != nil {
		return nil, err
	}
	c.sweep()
	err = c.locked(ctx, func() error {
		images = c.list()
		return nil
	})
	slices.Reverse(images)
	return images, err
}

// Remove deletes images from the user's cache: those with a name, a digest or its first 12 digits, or without a name
// all. An image that is in use stays, which is an error only if it was named.
func Remove(ctx context.Context, settings containerenv.Settings, name string) (removed []Cached, _ error) {
	c, err := openCache(settings)
	if err != nil {
		return nil, err
	}
	selects, err := selector(name)
	if err != nil {
		return nil, err
	}
	c.sweep()
	err = c.locked(ctx, func() error {
		images := slices.DeleteFunc(c.list(), func(image Cached) bool { return !selects(image) })
		if len(images) == 0 && name != "" {
			return core.Errorf(core.NotFound, "image %s not found in %s: see rowel image list", name, c.dir)
		}
		for _, image := range images {
			switch err := c.remove(ctx, image); {
			case err == nil:
				removed = append(removed, image)
			case !errors.Is(err, errLocked):
				return err
			case name != "" && len(image.Containers) > 0:
				return core.Errorf(core.Conflict, "image %s is in use by the named containers %s: remove them first, "+
					"with srun -w NODE rowel image remove --container NAME", name, strings.Join(image.Containers, ", "))
			case name != "":
				return core.Errorf(core.Conflict, "image %s is in use: remove it after its jobs have ended", name)
			}
		}
		return nil
	})
	return removed, err
}

func selector(name string) (func(Cached) bool, error) {
	if name == "" || matches(`(sha256:)?[0-9a-f]{12,64}`, name) {
		return func(image Cached) bool {
			return strings.HasPrefix(image.Digest, "sha256:"+strings.TrimPrefix(name, "sha256:"))
		}, nil
	}
	r, err := parseName(name)
	return func(image Cached) bool { return image.Digest == r.digest || slices.Contains(image.Names, r.String()) }, err
}
