package imagestore

import (
	"archive/tar"
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	layers "github.com/moby/go-archive"
)

// unpack applies a tar archive, plain or compressed, as an OCI layer to a directory. Nothing in the archive reaches
// beyond that directory.
func unpack(archive io.Reader, dir string) error {
	plain, err := decompress(archive)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	filtered, filter := io.Pipe()
	defer filtered.Close()
	go func() { filter.CloseWithError(makeUnprivileged(filter, plain)) }()
	if _, err = layers.UnpackLayer(dir, filtered, &layers.TarOptions{NoLchown: true}); err == nil {
		_, err = io.Copy(io.Discard, filtered) // for an error that follows the last entry
	}
	if err != nil {
		return fmt.Errorf("unpack: %w", err)
	}
	return nil
}

func decompress(archive io.Reader) (io.Reader, error) {
	buffered := bufio.NewReaderSize(archive, 256<<10)
	magic, err := buffered.Peek(4)
	switch {
	case err != nil:
		return nil, fmt.Errorf("not a tar archive: %w", err)
	case bytes.HasPrefix(magic, []byte{0x1f, 0x8b}):
		return gzip.NewReader(buffered)
	case bytes.Equal(magic, []byte{0x28, 0xb5, 0x2f, 0xfd}):
		return zstd.NewReader(buffered, zstd.WithDecoderConcurrency(1)) // which starts no goroutine
	}
	return buffered, nil
}

// makeUnprivileged copies a tar archive in a form that any user can unpack, read, change and remove: without devices,
// set-ID bits and extended attributes, and with access for the owner.
func makeUnprivileged(to io.Writer, from io.Reader) error {
	in, out := tar.NewReader(from), tar.NewWriter(to)
	for {
		h, err := in.Next()
		if errors.Is(err, io.EOF) {
			if _, err := io.Copy(io.Discard, from); err != nil { // a checksum may follow the archive's end
				return err
			}
			return out.Close()
		}
		if err != nil {
			return err
		}
		entry := &tar.Header{
			Typeflag: h.Typeflag, Name: h.Name, Linkname: h.Linkname, Mode: h.Mode&0o777 | 0o400,
			ModTime: h.ModTime, Format: tar.FormatPAX,
		}
		switch h.Typeflag {
		case tar.TypeReg, tar.TypeGNUSparse:
			entry.Typeflag, entry.Size = tar.TypeReg, h.Size
		case tar.TypeDir:
			entry.Mode |= 0o700
		case tar.TypeSymlink, tar.TypeLink:
		default:
			continue
		}
		if err := out.WriteHeader(entry); err != nil {
			return err
		}
		if _, err := io.CopyN(out, in, entry.Size); err != nil {
			return err
		}
	}
}
