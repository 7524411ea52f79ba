package container

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	securejoin "github.com/cyphar/filepath-securejoin"
	specs "github.com/opencontainers/runtime-spec/specs-go"
)

// changedByHooks reports whether the hooks of GPU drivers replace or extend a file.
func changedByHooks(name string) bool {
	return name == "/etc/ld.so.cache" || strings.HasPrefix(name, "/etc/ld-musl-") || strings.HasPrefix(name, "/etc/nvidia/")
}

// resolve follows the image's symbolic links in a path, which need not exist.
func resolve(root, name string) (string, error) {
	full, err := securejoin.SecureJoin(root, name)
	return path.Clean("/" + strings.TrimPrefix(full, root)), err
}

// skeleton stands in for the root of an image that must not be written to and lacks some mount points. Only the
// directories that lead to those are its own; their other entries are mounted read-only from the image.
type skeleton struct {
	image, root string
	own         map[string]bool // directories
	covered     map[string]bool // targets of other mounts
	mounts      []specs.Mount
}

// useSkeleton gives a container a skeleton in dir as its root, if it needs one.
func useSkeleton(spec *specs.Spec, dir string) error {
	s := &skeleton{image: spec.Root.Path, root: dir, own: map[string]bool{}, covered: map[string]bool{}}
	cwd, err := resolve(s.image, spec.Process.Cwd)
	if err != nil {
		return err
	}
	for _, mount := range spec.Mounts {
		s.need(mount.Destination)
		s.covered[mount.Destination] = true
	}
	s.need(cwd)
	if spec.Hooks != nil {
		if err := s.ownHookPaths(spec.Hooks); err != nil {
			return err
		}
	}
	if len(s.own) == 0 {
		return nil
	}
	if err := s.build("/"); err != nil {
		return err
	}
	spec.Root.Path, spec.Mounts = dir, append(s.mounts, spec.Mounts...)
	return nil
}

// need makes room for a mount point that the image lacks, unless it is within an earlier mount.
func (s *skeleton) need(target string) {
	for dir := target; dir != "/"; dir = path.Dir(dir) {
		if s.covered[dir] {
			return
		}
	}
	if info, err := os.Lstat(s.image + target); errors.Is(err, fs.ErrNotExist) || err == nil && info.Mode().Type() == fs.ModeSymlink {
		s.ownParents(target)
	}
}

// ownHookPaths makes the places writable that hooks write to.
func (s *skeleton) ownHookPaths(hooks *specs.Hooks) error {
	for _, name := range hookDirs(hooks) {
		dir, err := resolve(s.image, name)
		if err != nil {
			return err
		}
		s.own[dir] = true
		s.ownParents(dir)
	}
	for _, link := range hookLinks(hooks) {
		dir, err := resolve(s.image, path.Dir(link))
		if err != nil {
			return err
		}
		link = path.Join(dir, path.Base(link))
		s.covered[link] = true
		s.ownParents(link)
	}
	return nil
}

func (s *skeleton) ownParents(target string) {
	for target != "/" {
		target = path.Dir(target)
		s.own[target] = true
	}
}

func (s *skeleton) build(dir string) error {
	if err := os.Mkdir(filepath.Join(s.root, dir), 0o755); err != nil {
		return err
	}
	entries, err := os.ReadDir(filepath.Join(s.image, dir))
	if err != nil {
		return err
	}
	for _, entry := range entries {
		if err := s.add(path.Join(dir, entry.Name()), entry); err != nil {
			return err
		}
	}
	return nil
}

func (s *skeleton) add(name string, entry fs.DirEntry) error {
	from, to := filepath.Join(s.image, name), filepath.Join(s.root, name)
	switch {
	case s.covered[name]:
	case entry.IsDir() && s.own[name]:
		return s.build(name)
	case entry.Type() == fs.ModeSymlink:
		target, err := os.Readlink(from)
		if err != nil {
			return err
		}
		return os.Symlink(target, to)
	case entry.Type().IsRegular() && changedByHooks(name): // a mounted file could not be replaced
		content, err := os.ReadFile(from)
		if err != nil {
			return err
		}
		return os.WriteFile(to, content, 0o644)
	case entry.IsDir() || entry.Type().IsRegular():
		m := bind(from, name, "ro")
		m.Options = withLockedFlags(&m)
		s.mounts = append(s.mounts, m)
	}
	return nil
}
