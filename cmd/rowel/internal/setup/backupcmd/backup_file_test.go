package backupcmd

import (
	"archive/zip"
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
)

// recorded is a backup with one finished job, in the first format. Every later version must read it.
const recorded = "testdata/level-7.backup"

func TestRecordedBackupStaysReadable(t *testing.T) {
	file, err := os.Open(recorded)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	var snapshot bytes.Buffer
	contents, err := inspectFile(file, &snapshot)
	if err != nil || contents.Jobs.Total() != 1 || *contents.history != 1 || !bytes.HasPrefix(snapshot.Bytes(), []byte("RWLSNAP2")) {
		t.Errorf("got %+v, %v", contents, err)
	}
}

// FuzzInspectFile requires that no backup which is accepted has lost its history.
func FuzzInspectFile(f *testing.F) {
	whole, err := os.ReadFile(recorded)
	if err != nil {
		f.Fatal(err)
	}
	for at := 0; at < len(whole); at += 37 {
		f.Add(uint16(at), byte(1), uint16(len(whole)))
		f.Add(uint16(0), byte(0), uint16(at))
	}
	f.Fuzz(func(t *testing.T, at uint16, flipped byte, size uint16) {
		changed, path := bytes.Clone(whole), filepath.Join(t.TempDir(), "backup")
		changed[int(at)%len(whole)] ^= flipped
		if err := os.WriteFile(path, changed[:min(int(size), len(whole))], 0o600); err != nil {
			t.Fatal(err)
		}
		file, err := os.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		defer file.Close()
		if contents, err := inspectFile(file, io.Discard); err == nil && (contents.history == nil || *contents.history != 1) {
			t.Errorf("accepted as %+v", contents)
		}
	})
}

func TestTruncatedBackupIsCalledThat(t *testing.T) {
	whole, err := os.ReadFile(recorded)
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "backup")
	if err := os.WriteFile(path, whole[:len(whole)/2], 0o600); err != nil {
		t.Fatal(err)
	}
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if _, err := inspectFile(file, io.Discard); !errors.Is(err, zip.ErrFormat) {
		t.Errorf("got %v", err)
	}
}
