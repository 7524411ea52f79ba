package filecopy

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"
)

var modified = time.Unix(1_600_000_000, 0)

func stream(t testing.TB, content []byte, options Options) []byte {
	t.Helper()
	path := filepath.Join(t.TempDir(), "source")
	if err := os.WriteFile(path, content, 0o500); err != nil {
		t.Fatal(err)
	}
	if err := os.Chtimes(path, modified, modified); err != nil {
		t.Fatal(err)
	}
	file, err := Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	var sent bytes.Buffer
	if err := Send(&sent, file, options); err != nil {
		t.Fatal(err)
	}
	return sent.Bytes()
}

func TestFileArrivesWithItsMode(t *testing.T) {
	for _, content := range [][]byte{nil, bytes.Repeat([]byte{0, 255, '\n'}, 1<<20)} {
		for _, options := range []Options{{}, {KeepTimes: true, Compress: true}} {
			sent := stream(t, content, options)
			if len(content) > 0 && (len(sent) < len(content)) != options.Compress {
				t.Errorf("%+v: %d bytes were sent as %d", options, len(content), len(sent))
			}
			path, err := Target(t.TempDir(), "copy")
			if err == nil {
				err = Receive(bytes.NewReader(sent), path)
			}
			if err != nil {
				t.Fatal(err)
			}
			got, _ := os.ReadFile(path)
			info, _ := os.Stat(path)
			if !bytes.Equal(got, content) || info.Mode() != 0o500 || info.ModTime().Equal(modified) != options.KeepTimes {
				t.Errorf("%+v: %d bytes, mode %v, modified %v", options, len(got), info.Mode(), info.ModTime())
			}
		}
	}
}

func TestTargetRefusesDevicesAndMissingDirectories(t *testing.T) {
	for _, destination := range []string{os.DevNull, t.TempDir() + "/missing/"} {
		if path, err := Target(destination, "copy"); err == nil {
			t.Errorf("%s is taken as %s", destination, path)
		}
	}
}

// FuzzReceive checks that a damaged stream leaves the old file and nothing else.
func FuzzReceive(f *testing.F) {
	for _, options := range []Options{{}, {Compress: true}} {
		sent := stream(f, []byte("new"), options)
		f.Add(sent)
		f.Add(sent[:len(sent)-1])
		f.Add(bytes.Replace(sent, []byte("new"), []byte("now"), 1))
	}
	f.Fuzz(func(t *testing.T, sent []byte) {
		dir, want := t.TempDir(), "new"
		if err := os.WriteFile(dir+"/copy", []byte("old"), 0o600); err != nil {
			t.Fatal(err)
		}
		if Receive(bytes.NewReader(sent), dir+"/copy") != nil {
			want = "old"
		}
		got, _ := os.ReadFile(dir + "/copy")
		if entries, _ := os.ReadDir(dir); string(got) != want || len(entries) != 1 {
			t.Errorf("the file holds %q, want %q; the directory has %v", got, want, entries)
		}
	})
}
