package imagestore

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"sync/atomic"
	"time"
)

// layer is an archive that is read twice: for its entries while it arrives, and for the files that remain visible.
type layer struct {
	open    func() io.Reader
	entries []*entry
}

// budget bounds what the layers of an image unpack to. They are read concurrently.
type budget struct {
	maxBytes     int64
	bytes, files atomic.Int64
}

var errTooLarge = errors.New("image too large")

func (b *budget) take(h *tar.Header) error {
	if h.Size > b.maxBytes || b.bytes.Add(max(h.Size, 0)) > b.maxBytes {
		return fmt.Errorf("%w: it unpacks to more than %s; raise containers.cache_size", errTooLarge, formatSize(b.maxBytes))
	}
	if b.files.Add(int64(1+(len(h.Name)+len(h.Linkname))/maxName)) > maxFiles { // long names take more memory
		return fmt.Errorf("%w: it has more than %d files", errTooLarge, maxFiles)
	}
	return nil
}

// readEntries lists an archive. The owner gets access to every file, as in makeUnprivileged.
func readEntries(archive io.Reader, limit *budget) (entries []*entry, _ error) {
	plain, err := decompress(archive)
	if errors.Is(err, io.EOF) { // an empty layer
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	for files := tar.NewReader(plain); ; {
		h, err := files.Next()
		if err == io.EOF {
			return entries, nil
		}
		if err == nil {
			err = limit.take(h)
		}
		if err != nil {
			return nil, err
		}
		e := &entry{
			name: h.Name, link: h.Linkname, kind: h.Typeflag, mode: h.Mode&0o777 | 0o400,
			mtime: min(max(h.ModTime.Unix(), 0), math.MaxInt32),
		}
		switch h.Typeflag {
		case tar.TypeReg, tar.TypeGNUSparse:
			e.kind, e.size = tar.TypeReg, h.Size
		case tar.TypeDir:
			e.mode |= 0o700
		case tar.TypeXGlobalHeader:
			e.name = "."
		}
		entries = append(entries, e)
	}
}

// flattened is the image that a stack of layers makes.
type flattened struct {
	layers []layer
	root   *node
	bytes  int64 // in its files
	files  int64
}

// flatten applies the layers, and creates a directory if they do not.
func flatten(layers []layer, workdir string) (*flattened, error) {
	t := newTree()
	for n, l := range layers {
		if err := t.apply(l.entries); err != nil {
			return nil, fmt.Errorf("layer %d: %w", n+1, err)
		}
	}
	if _, err := t.directory(workdir, true); err != nil {
		return nil, fmt.Errorf("working directory %.200q: %w", workdir, err)
	}
	f := &flattened{layers: layers, root: t.root}
	return f, t.root.walk("", func(name string, e *entry) error {
		if f.files++; e.kind == tar.TypeReg {
			if e.paths = append(e.paths, name); len(e.paths) == 1 {
				f.bytes += e.size
			}
		}
		return nil
	})
}

// writeTar writes one archive in which each name is unique and follows its directory. Devices are left out.
func (f *flattened) writeTar(ctx context.Context, to io.Writer) error {
	out := tar.NewWriter(to)
	err := f.root.walk("", func(name string, e *entry) error {
		switch e.kind {
		case tar.TypeDir:
			return out.WriteHeader(e.header(tar.TypeDir, name+"/", ""))
		case tar.TypeSymlink:
			return out.WriteHeader(e.header(tar.TypeSymlink, name, e.link))
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, l := range f.layers {
		if err := l.writeFiles(ctx, out); err != nil {
			return err
		}
	}
	return out.Close()
}

func (l layer) writeFiles(ctx context.Context, out *tar.Writer) error {
	if !slices.ContainsFunc(l.entries, func(e *entry) bool { return len(e.paths) > 0 }) {
		return nil
	}
	plain, err := decompress(contextReader(ctx, l.open()))
	if err != nil {
		return err
	}
	in, buffer := tar.NewReader(plain), make([]byte, 256<<10)
	for _, e := range l.entries {
		if _, err := in.Next(); err != nil {
			return err
		}
		if len(e.paths) == 0 {
			continue
		}
		if err := out.WriteHeader(e.header(tar.TypeReg, e.paths[0], "")); err != nil {
			return err
		}
		if _, err := io.CopyBuffer(out, in, buffer); err != nil {
			return err
		}
		for _, name := range e.paths[1:] {
			if err := out.WriteHeader(e.header(tar.TypeLink, name, e.paths[0])); err != nil {
				return err
			}
		}
	}
	return nil
}

func (e *entry) header(kind byte, name, link string) *tar.Header {
	h := &tar.Header{Typeflag: kind, Name: name, Linkname: link, Mode: e.mode, ModTime: time.Unix(e.mtime, 0), Format: tar.FormatGNU}
	if kind == tar.TypeReg {
		h.Size = e.size
	}
	return h
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

// contextReader fails once ctx is done.
func contextReader(ctx context.Context, from io.Reader) io.Reader {
	return readerFunc(func(p []byte) (int, error) {
		if ctx.Err() != nil {
			return 0, context.Cause(ctx)
		}
		return from.Read(p)
	})
}
