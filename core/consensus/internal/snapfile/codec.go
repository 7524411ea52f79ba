package snapfile

import (
	"bufio"
	"compress/flate"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
)

// A format 2 snapshot consists of the header, the DEFLATE-compressed state, and the SHA-256 of both. A format 1
// snapshot consists of the header and the uncompressed state.

// SnapshotReader reads the state from a snapshot of any format. It returns io.EOF only after verifying the
// checksum, so callers must read to the end before using the state.
type SnapshotReader struct {
	Header SnapshotHeader

	body       io.Reader       // the uncompressed state
	compressed *bufio.Reader   // input of body; nil in format 1
	checked    *checksumReader // nil in format 1
}

// NewReader reads a snapshot's header. Its errors, and those of Read, wrap datadir.ErrCorrupt if the snapshot is
// corrupt.
func NewReader(r io.Reader) (*SnapshotReader, error) {
	in := bufio.NewReaderSize(r, 64<<10)
	sum := sha256.New()
	header, err := readHeader(io.TeeReader(in, sum))
	if err != nil {
		return nil, err
	}
	if header.Format == 1 {
		return &SnapshotReader{Header: header, body: in}, nil
	}
	checked := &checksumReader{in: in, sum: sum}
	compressed := bufio.NewReaderSize(checked, 32<<10) // flate reads one byte at a time
	return &SnapshotReader{Header: header, body: flate.NewReader(compressed), compressed: compressed, checked: checked}, nil
}

// Read implements io.Reader.
func (s *SnapshotReader) Read(b []byte) (int, error) {
	n, err := s.body.Read(b)
	var damaged flate.CorruptInputError
	switch {
	case err == nil || s.checked == nil:
		return n, err
	case err == io.EOF:
		if _, err := s.compressed.ReadByte(); err == nil {
			return n, fmt.Errorf("snapshot: %w: trailing data after the state", datadir.ErrCorrupt)
		} else if err != io.EOF {
			return n, err
		}
		return n, io.EOF
	case s.checked.err != nil && s.checked.err != io.EOF:
		return n, s.checked.err
	case errors.As(err, &damaged), errors.Is(err, io.ErrUnexpectedEOF):
		return n, fmt.Errorf("snapshot: %w: %w", datadir.ErrCorrupt, err)
	}
	return n, err
}

// SHA256 returns the snapshot's checksum, or nil in format 1. It is valid once Read has returned io.EOF.
func (s *SnapshotReader) SHA256() []byte {
	if s.checked == nil {
		return nil
	}
	return s.checked.sum.Sum(nil)
}

// checksumReader reads its input except for the trailing SHA-256, which it verifies.
type checksumReader struct {
	in  *bufio.Reader
	sum hash.Hash
	err error // sticky; io.EOF if the checksum matched
}

func (s *checksumReader) Read(b []byte) (int, error) {
	if s.err != nil || len(b) == 0 {
		return 0, s.err
	}
	window, err := s.in.Peek(s.in.Size())
	if err != nil && err != io.EOF {
		s.err = err
		return 0, s.err
	}
	n := min(len(b), len(window)-sha256.Size)
	if n > 0 {
		copy(b, window[:n])
		s.sum.Write(window[:n]) // a hash never fails
		_, _ = s.in.Discard(n)  // cannot fail after Peek
		return n, nil
	}
	s.err = io.EOF
	if n < 0 {
		s.err = fmt.Errorf("snapshot: %w: %w", datadir.ErrCorrupt, io.ErrUnexpectedEOF)
	} else if string(window) != string(s.sum.Sum(nil)) {
		s.err = fmt.Errorf("snapshot: %w: SHA-256 mismatch", datadir.ErrCorrupt)
	}
	return 0, s.err
}

// Write writes a snapshot in the current format. It ignores header.Format.
func Write(w io.Writer, header SnapshotHeader, state io.WriterTo) error {
	encoded, err := header.encode()
	if err != nil {
		return err
	}
	buffered, sum := bufio.NewWriterSize(w, 1<<20), sha256.New()
	out := io.MultiWriter(buffered, sum)
	_, _ = out.Write(encoded)                        // buffered keeps its first error
	body, _ := flate.NewWriter(out, flate.BestSpeed) // the level is valid
	if _, err := state.WriteTo(body); err != nil {
		return err
	}
	if err := body.Close(); err != nil {
		return err
	}
	_, _ = buffered.Write(sum.Sum(nil))
	return buffered.Flush()
}
