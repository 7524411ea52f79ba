package imagestore

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

var modified = time.Unix(1_600_000_000, 0)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// archive writes files by name and content: "-> PATH" is a symbolic link, "= PATH" a hard one, and a name that
// ends in a slash a directory.
func archive(t *testing.T, files ...[2]string) *bytes.Buffer {
	t.Helper()
	var text bytes.Buffer
	packed := gzip.NewWriter(&text)
	w := tar.NewWriter(packed)
	for _, f := range files {
		header := &tar.Header{Name: f[0], Mode: 0o644, Typeflag: tar.TypeReg, Size: int64(len(f[1])), ModTime: modified}
		if target, ok := strings.CutPrefix(f[1], "-> "); ok {
			header.Typeflag, header.Linkname, header.Size = tar.TypeSymlink, target, 0
		} else if target, ok := strings.CutPrefix(f[1], "= "); ok {
			header.Typeflag, header.Linkname, header.Size = tar.TypeLink, target, 0
		} else if strings.HasSuffix(f[0], "/") {
			header.Typeflag = tar.TypeDir
		}
		if err := w.WriteHeader(header); err != nil {
			t.Fatal(err)
		}
		if header.Size > 0 {
			if _, err := w.Write([]byte(f[1])); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	if err := packed.Close(); err != nil {
		t.Fatal(err)
	}
	return &text
}

func TestLayersLieOverEachOther(t *testing.T) {
	root := filepath.Join(t.TempDir(), "root")
	for _, layer := range []*bytes.Buffer{
		archive(t, [2]string{"usr/bin/", ""}, [2]string{"bin", "-> usr/bin"}, [2]string{"bin/sh", "shell"}, [2]string{"etc/old", "old"}, [2]string{"var/a", "a"}, [2]string{"var/b", "b"}),
		archive(t, [2]string{"bin/vi", "editor"}, [2]string{"usr/bin/ex", "= usr/bin/vi"}, [2]string{"etc/.wh.old", ""}, [2]string{"var/.wh..wh..opq", ""}, [2]string{"var/c", "c"}),
	} {
		if err := unpack(layer, root); err != nil {
			t.Fatal(err)
		}
	}
	got := map[string]string{}
	err := filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			text, _ := os.ReadFile(path)
			got[strings.TrimPrefix(path, root+"/")] = string(text)
		}
		return err
	})
	if want := map[string]string{"usr/bin/sh": "shell", "usr/bin/vi": "editor", "usr/bin/ex": "editor", "var/c": "c"}; err != nil || !maps.Equal(got, want) {
		t.Errorf("there is %v (%v), want %v", slices.Sorted(maps.Keys(got)), err, want)
	}
}

func TestNothingIsWrittenOutsideTheRoot(t *testing.T) {
	dir := t.TempDir()
	for _, files := range [][][2]string{
		{{"../mark", "x"}},
		{{"out", "-> .."}, {"out/mark", "x"}},
		{{"out", "-> " + dir}, {"out/mark", "x"}},
		{{"mark", "= ../../etc/passwd"}},
	} {
		_ = unpack(archive(t, files...), filepath.Join(dir, "root")) // refused, or written inside
		if _, err := os.Lstat(filepath.Join(dir, "mark")); err == nil {
			t.Errorf("%v wrote beside the root", files)
		}
	}
}

func TestArchiveThatIsCutShortIsRefused(t *testing.T) {
	whole := archive(t, [2]string{"a", strings.Repeat("text", 1000)}).Bytes()
	if err := unpack(bytes.NewReader(whole[:len(whole)-4]), filepath.Join(t.TempDir(), "root")); err == nil {
		t.Error("an archive without its end was taken for whole")
	}
}

func TestLayersFollowTheOCISpecification(t *testing.T) {
	root := t.TempDir()
	for _, layer := range []*bytes.Buffer{
		archive(t, [2]string{"run/", ""}, [2]string{"var/run", "-> /run"}, [2]string{"opt/old", "old"}),
		archive(t, [2]string{"var/run/pid", "1"}, [2]string{"opt/new", "new"}, [2]string{"opt/.wh..wh..opq", ""}),
	} {
		must(t, unpack(layer, root))
	}
	for _, name := range []string{"run/pid", "opt/new"} {
		if info, err := os.Stat(filepath.Join(root, name)); err != nil || !info.ModTime().Equal(modified) {
			t.Errorf("%s: %v, %v", name, info, err)
		}
	}
	if _, err := os.Stat(filepath.Join(root, "opt/old")); err == nil {
		t.Error("the opaque whiteout left a file of the lower layer")
	}
}
