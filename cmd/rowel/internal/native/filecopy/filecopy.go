// Package filecopy sends one file through a byte stream and stores it atomically. sbcast uses it.
//
// The stream is a header, the file's content, and the SHA-256 of both. The content and the checksum may be compressed.
package filecopy

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/klauspost/compress/s2"
)

// version identifies the stream's format, since the nodes of a job may run different releases.
const version = 1

// Options say how a file is sent.
type Options struct {
	KeepTimes bool
	Compress  bool
}

type header struct {
	Version            uint8
	Options            Options
	Mode               uint32
	Size               int64
	Accessed, Modified int64 // Unix nanoseconds
}

// Open opens a regular file to send.
func Open(path string) (*os.File, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() { // opening a pipe would block
		return nil, fmt.Errorf("%s is not a regular file", path)
	}
	return os.Open(path)
}

// Send writes a file's stream.
func Send(to io.Writer, file *os.File, options Options) error {
	info, err := file.Stat()
	if err != nil {
		return err
	}
	sum := sha256.New()
	err = binary.Write(io.MultiWriter(to, sum), binary.BigEndian, header{
		Version: version, Options: options, Mode: uint32(info.Mode().Perm()), Size: info.Size(),
		Accessed: info.Sys().(*syscall.Stat_t).Atim.Nano(), Modified: info.ModTime().UnixNano(),
	})
	if err != nil {
		return err
	}
	flush := func() error { return nil }
	if options.Compress {
		compressed := s2.NewWriter(to, s2.WriterConcurrency(1))
		to, flush = compressed, compressed.Close
	}
	if _, err := io.CopyN(io.MultiWriter(to, sum), file, info.Size()); err != nil {
		return fmt.Errorf("send %s: %w", file.Name(), err)
	}
	if _, err := to.Write(sum.Sum(nil)); err != nil {
		return err
	}
	return flush()
}

// Target returns the path for a file with the given name: the destination itself, or the name in it if it is a
// directory.
func Target(destination, name string) (string, error) {
	info, err := os.Stat(destination)
	switch {
	case err == nil && info.IsDir():
		return strings.TrimSuffix(destination, "/") + "/" + name, nil
	case err == nil && !info.Mode().IsRegular():
		return "", fmt.Errorf("%s is neither a regular file nor a directory", destination)
	case errors.Is(err, fs.ErrNotExist) && !strings.HasSuffix(destination, "/"):
		return destination, nil
	}
	return destination, err
}

// Receive stores a stream at path, replacing any file there. After an error the path is unchanged. Several receivers
// may store the same stream at one path at once.
func Receive(from io.Reader, path string) (err error) {
	var h header
	sum := sha256.New()
	if err := binary.Read(io.TeeReader(from, sum), binary.BigEndian, &h); err != nil {
		return fmt.Errorf("incomplete transfer: %w", err)
	}
	if h.Version != version {
		return fmt.Errorf("unknown transfer format %d: upgrade rowel on this node", h.Version)
	}
	if h.Options.Compress {
		from = s2.NewReader(from)
	}
	directory, _ := filepath.Split(path)
	file, err := os.CreateTemp(directory+".", ".sbcast-")
	if err != nil {
		return fmt.Errorf("create %s: %w", path, errors.Unwrap(err))
	}
	defer func() {
		if err != nil {
			_, _ = file.Close(), os.Remove(file.Name())
		}
	}()
	sent := make([]byte, sha256.Size)
	if _, err = io.CopyN(io.MultiWriter(file, sum), from, h.Size); err == nil {
		_, err = io.ReadFull(from, sent)
	}
	if err != nil {
		return fmt.Errorf("incomplete transfer to %s: %w", path, err)
	}
	if !bytes.Equal(sent, sum.Sum(nil)) {
		return fmt.Errorf("checksum mismatch: %s was not written; try again", path)
	}
	if err := errors.Join(file.Chmod(fs.FileMode(h.Mode).Perm()), file.Close()); err != nil {
		return err
	}
	if h.Options.KeepTimes {
		if err := os.Chtimes(file.Name(), time.Unix(0, h.Accessed), time.Unix(0, h.Modified)); err != nil {
			return err
		}
	}
	return os.Rename(file.Name(), path)
}
