package imagestore

import (
	"bytes"
	"encoding/binary"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core/agent/container/containerenv"
	"github.com/rowelhq/rowel/test/testenv"
)

func TestSpellings(t *testing.T) {
	digest := "@sha256:" + strings.Repeat("a", 64)
	for text, want := range map[string]string{
		"ubuntu":                             "docker.io/library/ubuntu:latest",
		"docker://ubuntu:22.04":              "docker.io/library/ubuntu:22.04",
		"ubuntu:22.04" + digest:              "docker.io/library/ubuntu" + digest,
		"ann@rocm/pytorch":                   "docker.io/rocm/pytorch:latest",
		"registry-1.docker.io#alpine":        "docker.io/library/alpine:latest",
		"docker.io/alpine:3":                 "docker.io/library/alpine:3",
		"nvcr.io#nvidia/pytorch:25.06-py3":   "nvcr.io/nvidia/pytorch:25.06-py3",
		"docker://$oauthtoken@NVCR.io/a/b:C": "nvcr.io/a/b:C",
		"ann@example.org@host:5000#a":        "host:5000/a:latest",
		"host#a/b" + digest:                  "host#a/b" + digest,
		"localhost/a":                        "localhost/a:latest",
		"[::1]:5000/a:1":                     "[::1]:5000/a:1",
		"dockerd://a/b:1":                    "dockerd://a/b:1",

		"Ubuntu": "", "ubuntu:": "", "a b": "", "a@sha256:12": "", "host#": "", "#a": "", "a#b#c": "", "a/../b": "", "docker://": "",
		"oras://a/b": "", "podman://--help": "", "ann:secret@host#a": "",
	} {
		if r, err := parseReference(text); (err != nil) != (want == "") || err == nil && r.String() != want {
			t.Errorf("%s: got %v, %v; want %q", text, r, err, want)
		}
	}
}

func FuzzParseReference(f *testing.F) {
	f.Add("docker://ann@host:5000#a/b:1@sha256:" + strings.Repeat("a", 64))
	f.Fuzz(func(t *testing.T, text string) {
		_, _ = containerenv.ResolveImage(text, os.DevNull)
		r, err := parseReference(text)
		r.user = ""
		if again, failed := parseReference(r.String()); err == nil && again != r {
			t.Errorf("%#v is printed as %s, which is %#v (%v)", r, r, again, failed)
		}
	})
}

func TestPermittedRegistries(t *testing.T) {
	for text, want := range map[string]bool{
		"ubuntu": true, "ann/ubuntu": false, "nvcr.io/nvidia/a": true, "nvcr.io/nvidia2/a": false, "nvcr.io:5000/nvidia/a": false,
		"a.example.org/b": true, "badexample.org/b": false,
	} {
		r, err := parseReference(text)
		must(t, err)
		if r.permitted([]string{"index.docker.io/library", "nvcr.io/nvidia", "*.example.org"}) != want {
			t.Errorf("%s: want %v", text, want)
		}
	}
}

func TestPathOrRegistryName(t *testing.T) {
	dir := t.TempDir()
	for _, file := range []string{"ubuntu:22.04", "layout/oci-layout", "python/main.py", "a#b"} {
		put(t, filepath.Join(dir, file), "")
	}
	for name, isPath := range map[string]bool{
		"ubuntu:22.04": true, "layout:v1": true, "python": true, "a#b": true, "./missing": true, "../missing": true,
		"images/missing.sqsh": true, "missing.tar:v1": true,
		"python:3.12": false, "ubuntu": false, "docker://python": false, "ann@host:5000#a:1@sha256:12": false,
	} {
		want := name
		if isPath {
			want = filepath.Join(dir, name)
		}
		if got, err := containerenv.ResolveImage(name, dir); got != want {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
	}
	for _, name := range []string{"ann:secret@host#a", "docker://ann:sec@ret@host/a@sha256:12", "ann:secret@shared.org/a", "ann:secret@shark"} {
		if _, err := containerenv.ResolveImage(name, dir); err != containerenv.ErrPassword {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// asSIF puts a file system at offset 4096 of a SIF file, with the offsets of the format's definition.
func asSIF(squashfs []byte, fileSystem uint32) []byte {
	file, le := make([]byte, 4096), binary.LittleEndian
	copy(file[32:], "SIF_MAGIC")
	le.PutUint64(file[88:], 2)
	le.PutUint64(file[96:], 128)
	d := file[128+585:]
	le.PutUint32(d, 0x4004)
	d[4] = 1
	le.PutUint64(d[17:], 4096)
	le.PutUint64(d[25:], uint64(len(squashfs)))
	le.PutUint32(d[201:], fileSystem)
	le.PutUint32(d[205:], 2)
	return append(file, squashfs...)
}

func TestSavedImageOpensUnlessItIsTruncated(t *testing.T) {
	testenv.Program(t, "mksquashfs", "squashfs-tools")
	s, root, dir := newSite(t), t.TempDir(), t.TempDir()
	put(t, root+"/marker", "saved")
	put(t, root+"/tmp/left out", "")
	file := dir + "/nvcr.io+nvidia+app+1.sqsh"
	must(t, Save(t.Context(), root, file, "tmp/left out"))
	if err := Save(t.Context(), root+"/missing", file); err == nil {
		t.Error("a missing directory was saved")
	}
	s.ImageDirs = []string{root, dir}
	got := contents(t, extract(t, s.open(s.job("nvcr.io#nvidia/app:1")).File.Name()))
	if diff := cmp.Diff(map[string]string{"marker": "saved", "tmp/": ""}, got); diff != "" {
		t.Error(diff)
	}

	squashfs, err := os.ReadFile(file)
	must(t, err)
	put(t, dir+"/a.sif", string(asSIF(squashfs, 1)))
	if offset := s.open(s.job(dir + "/a.sif")).Offset; offset != 4096 {
		t.Errorf("offset %d", offset)
	}
	for want, content := range map[string][]byte{
		"truncated squashfs image: it has 200 of": squashfs[:200],
		"truncated SIF image":                     asSIF(squashfs, 1)[:5000],
		"encrypted":                               asSIF(squashfs, 5),
		"not a squashfs, SIF or tar file":         bytes.Repeat([]byte("text"), 1000),
	} {
		put(t, dir+"/bad", string(content))
		s.fails(s.job(dir+"/bad"), want)
	}
	s.fails(s.job("missing.sqsh"), "no such file")
}

func FuzzFindSquashfs(f *testing.F) {
	squashfs := append([]byte("hsqs"), make([]byte, 100)...)
	squashfs[28] = 4
	f.Add(asSIF(squashfs, 1))
	f.Fuzz(func(t *testing.T, file []byte) {
		offset, err := findSquashfs(io.NewSectionReader(bytes.NewReader(file), 0, int64(len(file))))
		if err == nil && !bytes.HasPrefix(file[offset:], []byte("hsqs")) {
			t.Errorf("no squashfs at %d", offset)
		}
	})
}
