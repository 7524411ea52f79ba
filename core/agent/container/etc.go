package container

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	specs "github.com/opencontainers/runtime-spec/specs-go"

	"github.com/rowelhq/rowel/core/internal/usergroups"
)

// resolverMounts returns the node's files for name resolution, and those that identify it.
func resolverMounts() (mounts []specs.Mount) {
	for _, path := range []string{"/etc/resolv.conf", "/etc/hosts", "/etc/hostname", "/etc/machine-id"} {
		if _, err := os.Stat(path); err == nil {
			mounts = append(mounts, bind(path, path, "ro"))
		}
	}
	return mounts
}

// identityMounts returns, for an image that is not written to, copies in the bundle of its passwd and group files with
// the user's entries.
func identityMounts(root, bundle string, user identity) (mounts []specs.Mount, err error) {
	for _, file := range user.files(root) {
		text, err := file.merge(root)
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

// adapt gives a root of the job's own the user's name and home directory, and the node's time zone.
func adapt(root string, user identity) error {
	for _, file := range user.files(root) {
		text, err := file.merge(root)
		if err == nil {
			err = writeImageFile(root, file.path, text)
		}
		if err != nil {
			return err
		}
	}
	if home, err := resolve(root, user.Home); err == nil {
		_ = os.MkdirAll(root+home, 0o755) // most programs need none
	}
	if hasFile(root, "/etc/apt/apt.conf.d") { // apt cannot become its own user
		if err := writeImageFile(root, "/etc/apt/apt.conf.d/rowel", []byte("APT::Sandbox::User \"root\";\n")); err != nil {
			return err
		}
	}
	zone := missingTimeZone(root)
	if zone == nil {
		return nil
	}
	if target, err := filepath.EvalSymlinks(localtime); err == nil && target != localtime && hasFile(root, target) {
		// Some programs take the zone's name from the link.
		return replaceImageFile(root, localtime, func(path string) error { return os.Symlink(target, path) })
	}
	return writeImageFile(root, localtime, zone)
}

const localtime = "/etc/localtime"

// missingTimeZone returns the node's time zone, unless an image has it already.
func missingTimeZone(root string) []byte {
	zone, _ := os.ReadFile(localtime)
	images, _ := readImageFile(root, localtime)
	isUTC := func(zone []byte) bool { return zone == nil || bytes.HasSuffix(zone, []byte("\nUTC0\n")) }
	if bytes.Equal(zone, images) || isUTC(zone) && isUTC(images) {
		return nil
	}
	return zone
}

// timeZoneMounts returns the node's time zone for an image that is not written to. It replaces a link, not its target.
func timeZoneMounts(root string) []specs.Mount {
	etc, err := resolve(root, "/etc")
	if err != nil || missingTimeZone(root) == nil {
		return nil
	}
	m := bind(localtime, filepath.Join(etc, "localtime"), "ro")
	m.Options = withLockedFlags(&m)
	return []specs.Mount{m}
}

// identity is the job's user.
type identity struct {
	UID, GID                 int
	Name, Group, Home, Shell string
}

func currentIdentity() identity {
	i := identity{UID: os.Getuid(), GID: os.Getgid(), Name: cmp.Or(os.Getenv("ROWEL_JOB_USER"), "user"), Home: "/"}
	if u, err := user.LookupId(strconv.Itoa(i.UID)); err == nil {
		i.Name, i.Home = u.Username, u.HomeDir
	}
	i.Shell = os.Getenv("SHELL")
	i.Group = i.Name
	if g, err := usergroups.ByID(strconv.Itoa(i.GID)); err == nil {
		i.Group = g.Name
	}
	return i
}

// identityFile is the passwd or group file, with the entries for root and the user.
type identityFile struct{ path, root, own string }

// files returns the entries for the image at root. With the password "x", PAM would require others in /etc/shadow, which
// the user may be unable to read.
func (i identity) files(root string) []identityFile {
	if !filepath.IsAbs(i.Shell) || !hasFile(root, i.Shell) {
		i.Shell = "/bin/sh"
	}
	return []identityFile{
		{"/etc/passwd", "root:*:0:0::/root:" + i.Shell, fmt.Sprintf("%s:*:%d:%d::%s:%s", i.Name, i.UID, i.GID, i.Home, i.Shell)},
		{"/etc/group", "root:x:0:", fmt.Sprintf("%s:x:%d:", i.Group, i.GID)},
	}
}

// merge returns the image's file with the user's entry in place of those with the same name or ID.
func (f identityFile) merge(root string) ([]byte, error) {
	text, err := readImageFile(root, f.path)
	if err != nil {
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
