package container

import (
	"os"
	"path"
	"slices"
	"strings"

	specs "github.com/opencontainers/runtime-spec/specs-go"

	"github.com/rowelhq/rowel/core/agent/internal/tmpdir"
)

// tmpDirOf returns a task's TMPDIR: the one that its user has chosen if the container can write there, and otherwise /tmp.
func (p *plan) tmpDirOf(t *task) string {
	chosen := t.variables["TMPDIR"]
	if dir := path.Clean(chosen); path.IsAbs(dir) && (dir != t.tmp || dir == t.tmpInside()) && p.makeWritable(dir) {
		return chosen
	}
	return tmpdir.Shared
}

// makeWritable reports whether a directory of the container is writable. In a bind mount it creates a missing one.
func (p *plan) makeWritable(dir string) bool {
	for _, m := range slices.Backward(p.Mounts) {
		switch {
		case !within(dir, m.Destination):
		case slices.Contains(m.Options, "ro"):
			return false
		case m.Type == "bind":
			return tmpdir.Make(m.Source+strings.TrimPrefix(dir, m.Destination)) == nil
		default:
			return dir == m.Destination
		}
	}
	inImage, err := resolve(p.Path, dir)
	if err != nil || !p.Writable {
		return false
	}
	info, err := os.Stat(p.Path + inImage)
	return err == nil && info.IsDir()
}

// runMounts gives the daemons of a read-only container a place for their PID and lock files, as enroot does.
func (p *plan) runMounts() []specs.Mount {
	if p.Writable {
		return nil
	}
	return []specs.Mount{
		special("tmpfs", "/var/run", "nosuid", "nodev", "mode=755"),
		special("tmpfs", "/var/lock", "nosuid", "nodev", "noexec", "mode=1777"),
	}
}
