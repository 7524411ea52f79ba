// Package storetest provides log entries and file faults for the tests of package consensus and its log store. A
// fault is a function that corrupts a file, given by its base name, below a directory.
package storetest

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"
	bolt "go.etcd.io/bbolt"
)

// Must fails the test if any error is not nil.
func Must(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// Entries returns commands of term 1 with the data "entry N", for an inclusive range of indexes.
func Entries(from, to uint64) []*raft.Log {
	var list []*raft.Log
	for i := from; i <= to; i++ {
		list = append(list, &raft.Log{Index: i, Term: 1, Type: raft.LogCommand, Data: fmt.Appendf(nil, "entry %d", i)})
	}
	return list
}

// FirstEntry returns a log with one entry, an empty configuration.
func FirstEntry() []*raft.Log {
	return []*raft.Log{{
		Index: 1, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(raft.Configuration{}),
	}}
}

// CopyDir returns a temporary copy of a directory.
func CopyDir(t *testing.T, dir string) string {
	t.Helper()
	to := t.TempDir()
	if err := os.CopyFS(to, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	return to
}

// Checksums returns the size and CRC of every file below dir, by path. Directories have an empty value.
func Checksums(t *testing.T, dir string) map[string]string {
	t.Helper()
	sums := map[string]string{}
	Must(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			sums[path] = ""
			return err
		}
		file, err := os.Open(path)
		if err != nil {
			return err
		}
		sum := crc32.NewIEEE()
		size, err := io.Copy(sum, file)
		sums[path] = fmt.Sprint(size, sum.Sum32())
		return errors.Join(err, file.Close())
	}))
	return sums
}

// TrimBolt cuts the unused, preallocated space off a closed bbolt file, which makes it cheap to copy and read.
func TrimBolt(t testing.TB, path string) {
	t.Helper()
	db, err := bolt.Open(path, 0o600, &bolt.Options{ReadOnly: true})
	Must(t, err)
	Must(t, db.View(func(tx *bolt.Tx) error { return os.Truncate(path, tx.Size()) }), db.Close())
}

// find returns the path of a file with this name below dir.
func find(t *testing.T, dir, name string) (found string) {
	t.Helper()
	Must(t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if filepath.Base(path) == name {
			found = path
		}
		return err
	}))
	if found == "" {
		t.Fatalf("no %s in %s", name, dir)
	}
	return found
}

// Rewrite returns a fault that passes a file's content through change.
func Rewrite(file string, change func([]byte) []byte) func(*testing.T, string) {
	return func(t *testing.T, dir string) {
		t.Helper()
		path := find(t, dir, file)
		b, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, change(b), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// Truncate returns a fault that empties a file.
func Truncate(file string) func(*testing.T, string) {
	return Rewrite(file, func([]byte) []byte { return nil })
}

// Remove returns a fault that deletes a file.
func Remove(file string) func(*testing.T, string) {
	return func(t *testing.T, dir string) {
		t.Helper()
		if err := os.Remove(find(t, dir, file)); err != nil {
			t.Fatal(err)
		}
	}
}

// Flip returns a fault that applies FlipAll to a file, which must contain the text.
func Flip(file, text string) func(*testing.T, string) {
	return Rewrite(file, func(b []byte) []byte {
		if !bytes.Contains(b, []byte(text)) {
			panic(file + " has no " + text)
		}
		FlipAll(b, text)
		return b
	})
}

// FlipAt returns a fault that flips one bit at a file offset.
func FlipAt(file string, offset int) func(*testing.T, string) {
	return Rewrite(file, func(b []byte) []byte {
		b[offset] ^= 1
		return b
	})
}

// FlipAll flips one bit in the last byte of each occurrence of text.
func FlipAll(b []byte, text string) {
	for at := 0; ; {
		i := bytes.Index(b[at:], []byte(text))
		if i < 0 {
			return
		}
		at += i + len(text)
		b[at-1] ^= 1
	}
}
