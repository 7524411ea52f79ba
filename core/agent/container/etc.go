package container

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	securejoin "github.com/cyphar/filepath-securejoin"
	specs "github.com/opencontainers/runtime-spec/specs-go"
)

// etcMounts returns the node's files for name resolution and, for an image that is not written to, copies in the bundle
// of its passwd and group files with the user's entries.
func etcMounts(i *image, bundle string) (mounts []specs.Mount, err error) {
	for _, path := range []string{"/etc/resolv.conf", "/etc/hosts"} {
		if _, err := os.Stat(path); err == nil {
			mounts = append(mounts, bind(path, path, "ro"))
		}
	}
	if !i.Shared {
		return mounts, nil
	}
	for _, file := range identityFiles() {
		text, err := file.merge(i.Root)
		if err != nil {
			return nil, err
		}
		copied := filepath.Join(bundle, filepath.Base(file.path))
		if err := os.WriteFile(copied, text, 0o644); err != nil {
			return nil, err
		}
		mounts = append(mounts, bind(copied, file.path, "ro"))
	}
	return mounts, nil
}

// addIdentity adds the user's entries to the passwd and group files of an unpacked image.
func addIdentity(root string) error {
	for _, file := range identityFiles() {
		text, err := file.merge(root)
		if err != nil {
			return err
		}
		path, err := securejoin.SecureJoin(root, file.path)
		if err != nil {
			return err
		}
		_ = os.Remove(path) // it may be read-only, or a hard link
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, text, 0o644)); err != nil {
			return err
		}
	}
	return nil
}

// identityFile is the passwd or group file, with the entries for root and the user.
type identityFile struct{ path, root, own string }

func identityFiles() []identityFile {
	uid, gid := strconv.Itoa(os.Getuid()), strconv.Itoa(os.Getgid())
	name, home := cmp.Or(os.Getenv("ROWEL_JOB_USER"), "user"), "/"
	if u, err := user.LookupId(uid); err == nil {
		name, home = u.Username, u.HomeDir
	}
	group := name
	if g, err := user.LookupGroupId(gid); err == nil {
		group = g.Name
	}
	return []identityFile{
		{"/etc/passwd", "root:x:0:0::/root:/bin/sh", fmt.Sprintf("%s:x:%s:%s::%s:/bin/sh", name, uid, gid, home)},
		{"/etc/group", "root:x:0:", fmt.Sprintf("%s:x:%s:", group, gid)},
	}
}

// merge returns the image's file with the user's entry in place of those with the same name or ID.
func (f identityFile) merge(root string) ([]byte, error) {
	path, err := securejoin.SecureJoin(root, f.path)
	if err != nil {
		return nil, err
	}
	text, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	sameAs := func(entry string) func(string) bool {
		want := strings.Split(entry, ":")
		return func(line string) bool {
			fields := strings.Split(line, ":")
			return len(fields) > 2 && (fields[0] == want[0] || fields[2] == want[2])
		}
	}
	lines := strings.FieldsFunc(string(text), func(r rune) bool { return r == '\n' })
	if !slices.ContainsFunc(lines, sameAs(f.root)) {
		lines = slices.Insert(lines, 0, f.root)
	}
	if !sameAs(f.root)(f.own) {
		lines = append(slices.DeleteFunc(lines, sameAs(f.own)), f.own)
	}
	return []byte(strings.Join(lines, "\n") + "\n"), nil
}
