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

// A snapshot of format 2 is its header, the machine's bytes compressed with DEFLATE, and
// the SHA-256 of everything before. Of format 1: the header and the machine's bytes.

// snapshotWriter writes a snapshot. Close completes it, and does not close what is below.
type snapshotWriter struct {
	out  io.Writer // what is below, and sum
	sum  hash.Hash
	body *flate.Writer
}

// newSnapshotWriter writes the header to w and returns where the machine's bytes go.
func newSnapshotWriter(w io.Writer, header SnapshotHeader) (*snapshotWriter, error) {
	s := &snapshotWriter{sum: sha256.New()}
	s.out = io.MultiWriter(w, s.sum)
	encoded, err := header.encode()
	if err != nil {
		return nil, err
	}
	if _, err := s.out.Write(encoded); err != nil {
		return nil, err
	}
	if s.body, err = flate.NewWriter(s.out, flate.BestSpeed); err != nil {
		return nil, err
	}
	return s, nil
}

func (s *snapshotWriter) Write(b []byte) (int, error) { return s.body.Write(b) }

func (s *snapshotWriter) Close() error {
	if err := s.body.Close(); err != nil {
		return err
	}
	_, err := s.out.Write(s.sum.Sum(nil))
	return err
}

// SnapshotReader reads the machine's bytes in a snapshot of any format. It answers
// io.EOF only once it has found the checksum to be right, so that who reads to the end
// before using anything uses nothing that is damaged.
type SnapshotReader struct {
	Header SnapshotHeader

	body   io.Reader     // the machine's bytes
	behind *bufio.Reader // what is behind them; nil in format 1
	sealed *sealedReader // nil in format 1
}

// OpenSnapshot reads the header of a snapshot. Errors, also those of Read, have
// ErrCorrupt in their chain if the bytes are not what was written.
func NewReader(r io.Reader) (*SnapshotReader, error) {
	in := bufio.NewReaderSize(r, 64<<10)
	sum := sha256.New()
	header, err := readSnapshotHeader(io.TeeReader(in, sum))
	if err != nil {
		return nil, err
	}
	if header.Format == 1 {
		return &SnapshotReader{Header: header, body: in}, nil
	}
	sealed := &sealedReader{in: in, sum: sum}
	behind := bufio.NewReaderSize(sealed, 32<<10) // flate reads a byte of it at a time
	return &SnapshotReader{Header: header, body: flate.NewReader(behind), behind: behind, sealed: sealed}, nil
}

func (s *SnapshotReader) Read(b []byte) (int, error) {
	n, err := s.body.Read(b)
	var damaged flate.CorruptInputError
	switch {
	case err == nil || s.sealed == nil:
		return n, err
	case err == io.EOF:
		if _, err := s.behind.ReadByte(); err == nil {
			return n, fmt.Errorf("snapshot: %w: bytes follow the state", datadir.ErrCorrupt)
		} else if err != io.EOF {
			return n, err
		}
		return n, io.EOF
	case s.sealed.err != nil && s.sealed.err != io.EOF:
		return n, s.sealed.err
	case errors.As(err, &damaged), errors.Is(err, io.ErrUnexpectedEOF):
		return n, fmt.Errorf("snapshot: %w: %w", datadir.ErrCorrupt, err)
	}
	return n, err
}

// SHA256 returns the checksum of the whole snapshot once Read has answered io.EOF; nil
// in format 1, which has none.
func (s *SnapshotReader) SHA256() []byte {
	if s.sealed == nil {
		return nil
	}
	return s.sealed.sum.Sum(nil)
}

// sealedReader reads what stands before a SHA-256, which it compares at the end.
type sealedReader struct {
	in  *bufio.Reader
	sum hash.Hash
	err error // the first; io.EOF if the sum was right
}

func (s *sealedReader) Read(b []byte) (int, error) {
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
		_, _ = s.in.Discard(n)  // what was peeked at is there
		return n, nil
	}
	s.err = io.EOF
	if n < 0 {
		s.err = fmt.Errorf("snapshot: %w: %w", datadir.ErrCorrupt, io.ErrUnexpectedEOF)
	} else if string(window) != string(s.sum.Sum(nil)) {
		s.err = fmt.Errorf("snapshot: %w: the SHA-256 does not match", datadir.ErrCorrupt)
	}
	return 0, s.err
}

// writeSnapshot writes a whole snapshot.
func Write(w io.Writer, header SnapshotHeader, state io.WriterTo) error {
	buffered := bufio.NewWriterSize(w, 1<<20)
	snapshot, err := newSnapshotWriter(buffered, header)
	if err != nil {
		return err
	}
	if _, err := state.WriteTo(snapshot); err != nil {
		return err
	}
	if err := snapshot.Close(); err != nil {
		return err
	}
	return buffered.Flush()
}
