package imagestore

import (
	"archive/tar"
	"bytes"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/klauspost/compress/zstd"

	"github.com/rowelhq/rowel/test/testenv"
)

// oldMksquashfs puts a program on PATH that has the options of squashfs-tools 4.3.
func oldMksquashfs(t *testing.T) {
	real, dir := testenv.Program(t, "mksquashfs", "squashfs-tools"), t.TempDir()
	put(t, dir+"/mksquashfs", `#!/bin/sh
case "$*" in -help|*" -tar"*|*zstd*) printf 'Compressors:\n\tgzip (default)\n\tlz4\n' >&2; exit 1;; esac
exec `+real+` "$@"
`)
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
}

func headers(t *testing.T, list ...tar.Header) *bytes.Buffer {
	var text bytes.Buffer
	w := tar.NewWriter(&text)
	for _, h := range list {
		must(t, w.WriteHeader(&h))
	}
	_ = w.Close() // fails for a file without its content
	return &text
}

func asZstd(t *testing.T, layer *bytes.Buffer) *bytes.Buffer {
	plain, err := decompress(layer)
	must(t, err)
	text, err := io.ReadAll(plain)
	must(t, err)
	return bytes.NewBuffer(zstd.EncodeTo(nil, text))
}

func TestLayersAreFlattened(t *testing.T) {
	long := strings.Repeat("long name é/", 30) + "x"
	type files = [][2]string
	r := plainRegistry(t)
	r.push("1",
		archive(t, files{
			{"./", ""},
			{"usr/bin/", ""},
			{"bin", "-> usr/bin"},
			{"bin/sh", "shell"},
			{"var/a", "a"},
			{"var/sub/b", "b"},
			{"gone/x", "x"},
			{"first", "linked"},
			{"second", "= first"},
			{"third", "= second"},
			{"dir/file", "f"},
			{"file", "f"},
			{"device", "f"},
			{"kept/y", "y"},
			{"alias", "-> kept"},
			{"up", "-> ../../.."},
			{long, "deep"},
			{"far", "-> /" + long},
			{"empty", ""},
		}...),
		asZstd(t, archive(t, files{
			{"bin/vi", "editor"},
			{"usr/bin/ex", "= bin/vi"},
			{"sh", "= usr/bin/sh"},
			{"var/sub/c", "c"},
			{"var/.wh..wh..opq", ""},
			{".wh.gone", ""},
			{"first", "replaced"},
			{"dir", "now a file"},
			{"file/", ""},
			{"alias/", ""},
			{"alias/.wh..wh..opq", ""},
			{"up/escaped", "inside"},
			{"/absolute", "inside"},
			{"new", "n"},
			{".wh.new", ""},
			{"near", "= " + long},
		}...)),
		headers(t, tar.Header{Name: "device", Typeflag: tar.TypeChar}, tar.Header{Name: "locked/", Typeflag: tar.TypeDir},
			tar.Header{Name: "setuid", Mode: 0o4111, Uid: 5}),
		new(bytes.Buffer),
	)
	want := map[string]string{
		"bin": "-> usr/bin", "usr/bin/sh": "shell", "usr/bin/vi": "editor", "usr/bin/ex": "editor", "sh": "shell", "var/sub/c": "c",
		"first": "replaced", "second": "linked", "third": "linked", "dir": "now a file", "file/": "", "kept/y": "y", "alias/": "",
		"up": "-> ../../..", "escaped": "inside", "absolute": "inside", "new": "n", long: "deep", "near": "deep", "far": "-> /" + long,
		"empty": "", "locked/": "", "setuid": "",
	}
	for _, version := range []string{"installed", "4.3"} {
		t.Run(version, func(t *testing.T) {
			if version == "4.3" {
				oldMksquashfs(t)
			}
			s := newSite(t, r)
			job := s.job(r.host + "/app:1")
			root := extract(t, s.open(job).File.Name())
			if diff := cmp.Diff(want, contents(t, root)); diff != "" {
				t.Error(diff)
			}
			stat := func(name string) os.FileInfo {
				info, err := os.Stat(filepath.Join(root, name))
				must(t, err)
				return info
			}
			if !os.SameFile(stat("second"), stat("third")) || !stat("sh").ModTime().Equal(modified) {
				t.Error("a hard link or a time is lost")
			}
			if stat("setuid").Mode() != 0o511 || stat("locked").Mode().Perm() != 0o700 || stat(".").Mode().Perm() != 0o755 {
				t.Errorf("modes: %v %v %v", stat("setuid").Mode(), stat("locked").Mode(), stat(".").Mode())
			}
			if left, _ := filepath.Glob(job.Scratch + "/*.partial"); len(left) > 0 {
				t.Errorf("left: %v", left)
			}
		})
	}
}

func TestConfigurationIsInTheFilesOfEnroot(t *testing.T) {
	r, workdir := plainRegistry(t), filepath.Join(t.TempDir(), `a "$b" \`)
	r.pushConfigured("1", v1.ConfigFile{Config: v1.Config{
		Env: []string{"A=1 2", "B=x\nC=y"}, WorkingDir: workdir, Volumes: map[string]struct{}{"/data": {}, "/x y": {}},
		Entrypoint: []string{"/bin/sh", "-c", `printf '%s|' "$PWD" "$@"`, "sh"}, Cmd: []string{"it's", "default"},
	}}, archive(t, [2]string{"etc/rc", "-> /etc/passwd"}, [2]string{"etc/fstab", "/dev/sda / ext4"}))
	s := newSite(t, r)
	root := extract(t, s.open(s.job(r.host+"/app:1")).File.Name())
	for name, want := range map[string]string{
		"environment": "A=1 2\nB=x C=y\n", "fstab": "${ENROOT_ROOTFS}/data /data none x-create=dir,bind,rw,nosuid,nodev\n",
	} {
		if got, err := os.ReadFile(root + "/etc/" + name); string(got) != want {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
	if _, err := os.Stat(root + workdir); err != nil {
		t.Error(err)
	}
	rc, err := os.ReadFile(root + "/etc/rc")
	must(t, err)
	script := strings.ReplaceAll(string(rc), "/etc/rc.local", root+"/etc/rc.local")
	for arguments, want := range map[string]string{"": "|it's|default|", "x y": "|x|y|"} {
		got, err := exec.Command("/bin/sh", append([]string{"-c", script, "rc"}, strings.Fields(arguments)...)...).CombinedOutput()
		if string(got) != workdir+want {
			t.Errorf("rc %s: %q, %v", arguments, got, err)
		}
	}
}

func TestInvalidLayersAreRefused(t *testing.T) {
	r, whole := plainRegistry(t), noise(t, 5000).Bytes()
	s := newSite(t, r)
	for want, layer := range map[string]*bytes.Buffer{
		"path outside the image":            archive(t, [2]string{"a/../../x", "x"}),
		"hard link: path outside":           archive(t, [2]string{"x", "= ../etc/passwd"}),
		"which is not a file of the image":  archive(t, [2]string{"etc", "-> /etc"}, [2]string{"x", "= /lib/passwd"}),
		"too many levels of symbolic links": archive(t, [2]string{"a", "-> a"}, [2]string{"a/x", "x"}),
		"file name too long":                archive(t, [2]string{strings.Repeat("x", 256), "x"}),
		"layer 1 is truncated":              bytes.NewBuffer(whole[:len(whole)/2]),
		"not a tar archive":                 bytes.NewBuffer(bytes.Repeat([]byte("text"), 1000)),
		"unpacks to more than":              headers(t, tar.Header{Name: "x", Size: 1 << 60}),
	} {
		r.push("1", layer)
		s.fails(s.job(r.host+"/app:1"), want)
	}
}

// FuzzFlatten reads lines of NAME or NAME LINK, and a layer from each paragraph.
func FuzzFlatten(f *testing.F) {
	f.Add("a/\nb ../a\nb/c\n\nb/.wh.c\nd =b\na/.wh..wh..opq\nd/../e")
	f.Fuzz(func(t *testing.T, text string) {
		var layers []layer
		for paragraph := range strings.SplitSeq(text, "\n\n") {
			var l layer
			for line := range strings.SplitSeq(paragraph, "\n") {
				name, link, isLink := strings.Cut(line, " ")
				e := &entry{name: name, link: strings.TrimPrefix(link, "="), kind: tar.TypeReg}
				switch {
				case e.link != link:
					e.kind = tar.TypeLink
				case isLink:
					e.kind = tar.TypeSymlink
				case strings.HasSuffix(name, "/"):
					e.kind = tar.TypeDir
				}
				l.entries = append(l.entries, e)
			}
			layers = append(layers, l)
		}
		image, err := flatten(layers, "/")
		if err != nil {
			return
		}
		must(t, image.root.walk("", func(name string, _ *entry) error {
			if !filepath.IsLocal(name) || filepath.Clean(name) != name || strings.Contains("/"+name, "/"+whiteoutPrefix) {
				t.Errorf("the image has %q", name)
			}
			return nil
		}))
	})
}
