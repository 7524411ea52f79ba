package imagestore

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"math"
	"os"
	"path/filepath"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"golang.org/x/sync/errgroup"

	"github.com/rowelhq/rowel/core"
)

const parallelLayers = 4

// blob is a layer at its source.
type blob struct {
	size int64 // 0: unknown
	copy func(ctx context.Context, to io.Writer) error
}

// build converts an image to squashfs. Its temporary files have no names, so even SIGKILL leaves none.
type build struct {
	disk         disk   // for the temporary files
	unpackDir    string // where a directory can be made, for a mksquashfs that reads no archive
	architecture string
	maxUnpacked  int64
	makeRoom     func(d disk, download int64) error // is called before the layers are fetched
	status       *status

	files []*os.File
	image *flattened
}

func (b *build) tempFile() (*os.File, error) {
	file, err := createPartial(b.disk.dir, 0o600)
	if err != nil {
		return nil, err
	}
	b.files = append(b.files, file.File)
	if file.unnamed {
		return file.File, nil
	}
	return file.File, os.Remove(file.temporary)
}

func (b *build) close() {
	for _, file := range b.files {
		_ = file.Close()
	}
	b.files = nil
}

func fromStart(file *os.File) io.Reader { return io.NewSectionReader(file, 0, math.MaxInt64) }

// load fetches the layers and flattens them.
func (b *build) load(ctx context.Context, config *v1.ConfigFile, blobs []blob) error {
	if system := cmp.Or(config.OS, "linux"); system != "linux" || !runsOn(cmp.Or(config.Architecture, b.architecture), b.architecture) {
		return core.Errorf(core.Invalid, "wrong architecture: the image is for %.40q, not for linux/%s",
			system+"/"+config.Architecture, b.architecture)
	}
	var total int64
	for _, blob := range blobs {
		total += blob.size
	}
	if err := b.makeRoom(b.disk, total); err != nil {
		return err
	}
	own, err := enrootFiles(config.Config)
	if err != nil {
		return err
	}
	b.status.begin("downloading", total)
	layers, err := b.fetchLayers(ctx, append(blobs, blob{copy: func(_ context.Context, to io.Writer) error {
		_, err := io.Copy(to, bytes.NewReader(own))
		return err
	}}))
	if err != nil {
		return err
	}
	if b.image, err = flatten(layers, config.Config.WorkingDir); err != nil {
		return core.Errorf(core.Invalid, "invalid image: %w", err)
	}
	return nil
}

func (b *build) fetchLayers(ctx context.Context, blobs []blob) ([]layer, error) {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(parallelLayers)
	layers, limit := make([]layer, len(blobs)), &budget{maxBytes: b.maxUnpacked}
	for n, blob := range blobs {
		file, err := b.tempFile()
		group.Go(func() error {
			if err != nil {
				return err
			}
			layers[n].open = func() io.Reader { return fromStart(file) }
			layers[n].entries, err = b.fetchLayer(ctx, n, blob, file, limit)
			return err
		})
	}
	return layers, group.Wait()
}

// fetchLayer lists a layer while it is copied to a file. A failed download explains a broken archive, so it counts first.
func (b *build) fetchLayer(ctx context.Context, n int, from blob, file *os.File, limit *budget) ([]*entry, error) {
	arrived, pipe := io.Pipe()
	copied := make(chan error, 1)
	go func() {
		err := from.copy(ctx, io.MultiWriter(file, pipe, b.status))
		pipe.CloseWithError(err)
		copied <- err
	}()
	entries, err := readEntries(contextReader(ctx, arrived), limit)
	if errors.Is(err, errTooLarge) {
		arrived.CloseWithError(core.Errorf(core.Invalid, "%w", err))
	}
	_, _ = io.Copy(io.Discard, arrived) // its error is that of the copy
	if failed := <-copied; failed != nil {
		return nil, failed
	}
	switch {
	case errors.Is(err, errTooLarge):
		return nil, core.Errorf(core.Invalid, "%w", err)
	case err != nil:
		return nil, core.Errorf(core.Invalid, "corrupt image: layer %d is truncated or not a tar archive: %w", n+1, err)
	}
	return entries, nil
}

// write makes the squashfs of what load has fetched.
func (b *build) write(ctx context.Context, m *mksquashfs, to *os.File) error {
	b.status.begin("converting", b.image.bytes+b.image.files*512)
	archive, pipe := io.Pipe()
	written := make(chan error, 1)
	go func() {
		buffered := bufio.NewWriterSize(io.MultiWriter(pipe, b.status), 256<<10)
		err := cmp.Or(b.image.writeTar(ctx, buffered), buffered.Flush())
		pipe.CloseWithError(err)
		written <- err
	}()
	var err error
	if m.has("-tar") {
		err = m.run(ctx, archive, "-", to, "-tar", "-root-mode", "755")
	} else {
		err = b.writeUnpacked(ctx, m, archive, to)
	}
	_ = archive.Close()
	if failed := <-written; failed != nil && !errors.Is(failed, io.ErrClosedPipe) {
		return failed
	}
	return err
}

// writeUnpacked is for squashfs-tools before 4.5.
func (b *build) writeUnpacked(ctx context.Context, m *mksquashfs, archive io.Reader, to *os.File) error {
	if err := diskOf(b.unpackDir).check(b.image.bytes + b.image.files*4096); err != nil {
		return err
	}
	dir, err := os.MkdirTemp(b.unpackDir, partialPattern)
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	root := filepath.Join(dir, "root")
	if err := unpack(archive, root); err != nil {
		return err
	}
	if err := os.Chmod(root, 0o755); err != nil {
		return err
	}
	return m.run(ctx, nil, root, to)
}
