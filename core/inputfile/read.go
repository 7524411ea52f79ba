// Package inputfile reads files that users name, within size limits, decodes their text, and diagnoses text that
// an editor has made unreadable. It serves the command line and the parsers under core, and is
// not an API for other modules. docs/cli.md lists the limits.
package inputfile

import (
	"crypto/tls"
	"fmt"
	"io"
	"io/fs"
	"os"
)

// MaxSmallBytes bounds certificates, keys, signatures, logins, host lists and configuration files.
const MaxSmallBytes = 1 << 20

// MaxHostFileBytes bounds the files of node names that scontrol and scancel read, which may have a line for each task.
const MaxHostFileBytes = 16 << 20

// Read returns the bytes of a file of at most limit bytes. Errors name the path.
func Read(path string, limit int64) ([]byte, error) {
	file, err := Open(path, limit)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return io.ReadAll(file)
}

// ReadText is Read for a text file: see Text. The limit counts the bytes of the file.
func ReadText(path string, limit int64) ([]byte, error) {
	file, err := Read(path, limit)
	if err != nil {
		return nil, err
	}
	return Decode(file), nil
}

// ReadSmallText is ReadText with the limit MaxSmallBytes.
func ReadSmallText(path string) ([]byte, error) { return ReadText(path, MaxSmallBytes) }

// ReadKeyPair is tls.LoadX509KeyPair with ReadSmallText.
func ReadKeyPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, err := ReadSmallText(certFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := ReadSmallText(keyFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}

// Open opens a file of at most limit bytes. A pipe or device fails when it is read past the limit.
func Open(path string, limit int64) (io.ReadCloser, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	if info, err := file.Stat(); err == nil && info.Size() > limit {
		_ = file.Close()
		return nil, tooLarge(path, limit)
	}
	return struct {
		io.Reader
		io.Closer
	}{Limit(file, path, limit), file}, nil
}

// Limit returns a reader that fails, naming the input, if there are more than limit bytes.
func Limit(from io.Reader, name string, limit int64) io.Reader {
	return &limited{io.LimitedReader{R: from, N: limit + 1}, tooLarge(name, limit)}
}

type limited struct {
	from     io.LimitedReader
	exceeded error
}

func (l *limited) Read(p []byte) (int, error) {
	n, err := l.from.Read(p)
	if l.from.N == 0 {
		return max(n-1, 0), l.exceeded
	}
	return n, err
}

func tooLarge(name string, limit int64) error {
	return &fs.PathError{Op: "read", Path: name, Err: fmt.Errorf("file too large: larger than the limit of %d MiB", limit>>20)}
}
