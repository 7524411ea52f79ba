package recovery

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func backupWith(t *testing.T, name string, contents []byte) string {
	var b bytes.Buffer
	archive, path := zip.NewWriter(&b), filepath.Join(t.TempDir(), "b.backup")
	entry, _ := archive.Create(name)
	_, err := entry.Write(contents)
	must(t, err, archive.Close(), os.WriteFile(path, b.Bytes(), 0o600))
	return path
}

func TestOnlyTheRecoveryKeyOpensTheConfiguration(t *testing.T) {
	dir := t.TempDir()
	secret, public, err := NewKey()
	other, _, _ := NewKey()
	must(t, err, os.Chmod(dir, 0o751), os.Mkdir(dir+"/tls", 0o700), os.Mkdir(dir+"/former", 0o700),
		os.WriteFile(dir+"/tls/ca.key", []byte("the CA key"), 0o600), os.WriteFile(dir+"/former/ca.key", nil, 0o600),
		os.WriteFile(dir+"/pub", []byte(public+"\n"), 0o600), os.Symlink("tls/ca.key", dir+"/link"), os.Symlink("gone", dir+"/broken"))
	collected, err := Collect(dir, "")
	must(t, err)
	sealed, err := Seal(collected, dir+"/pub")
	if must(t, err); bytes.Contains(sealed, []byte("the CA key")) {
		t.Error("the key is not encrypted")
	}
	open := func(backup, key string) ([]File, error) {
		return Unseal(backup, func() (string, error) { return key, nil })
	}
	backup := backupWith(t, EntryName, sealed)
	files, err := open(backup, "\r\n# created: 2027-01-10\r\n"+other+"\r\n# public key: "+public+"\r\n "+secret+" \r")
	got := ""
	for _, f := range files {
		got += fmt.Sprintf("%s %o %.4s; ", f.Path, f.Mode.Perm(), f.Contents)
	}
	if want := ". 751 ; tls 700 ; link 600 the ; pub 600 age1; tls/ca.key 600 the ; "; got != want || err != nil {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
	for name, c := range map[string]struct {
		backup, key string
		want        core.Kind
	}{
		"another key":      {backup: backup, key: other, want: core.Denied},
		"no key":           {backup: backup, key: public, want: core.Invalid},
		"no configuration": {backup: backupWith(t, "state.snap", nil), key: secret, want: core.Invalid},
		"truncated":        {backup: backupWith(t, EntryName, sealed[:len(sealed)-9]), key: secret, want: core.Invalid},
		"no backup":        {backup: dir + "/pub", key: secret, want: core.Invalid},
	} {
		if _, err := open(c.backup, c.key); err == nil || core.KindOf(err) != c.want {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestNoFileLeavesTheDirectory(t *testing.T) {
	for _, header := range []tar.Header{{Name: "../passwd"}, {Name: "/etc/passwd"}, {Name: "a", Typeflag: tar.TypeSymlink, Linkname: "/"}} {
		var b bytes.Buffer
		archive := tar.NewWriter(&b)
		must(t, archive.WriteHeader(&header), archive.Close())
		if files, err := readFiles(tar.NewReader(&b), tar.TypeReg); err == nil {
			t.Errorf("%s gives %v", header.Name, files)
		}
	}
}
