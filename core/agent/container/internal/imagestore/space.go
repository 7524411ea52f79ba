package imagestore

import (
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
)

// disk is the file system of a directory, with the bytes that a pull leaves free on it.
type disk struct {
	dir     string
	reserve int64
}

func diskOf(dir string) disk {
	size, free := measure(dir)
	return disk{dir, reserveOf(size, free)}
}

// reserveOf leaves room for the agent's spool. It also keeps a pull from being what fails the disk check, whose default
// is 5% free. Very large file systems are shared ones, which run fuller than that.
func reserveOf(size, free int64) int64 {
	reserve := min(size/32, 512<<20)
	if checked := size / 20; free >= checked && size < 16<<40 {
		reserve += checked
	}
	return reserve
}

// measure reports ample space for a file system that does not tell.
func measure(dir string) (size, free int64) {
	var s unix.Statfs_t
	if unix.Statfs(dir, &s) != nil || s.Blocks == 0 {
		return 0, 1 << 60
	}
	bytes := func(blocks uint64) int64 { return int64(min(float64(blocks)*float64(s.Bsize), 1<<60)) }
	return bytes(s.Blocks), bytes(s.Bavail)
}

// lack returns the bytes that must be freed before some can be written.
func (d disk) lack(bytes int64) int64 {
	_, free := measure(d.dir)
	return bytes + d.reserve - free
}

func (d disk) check(bytes int64) error {
	if lack := d.lack(bytes); lack > 0 {
		return core.Errorf(core.Exhausted, "no space left in %s: the image needs at least %s more, because %s must stay free",
			d.dir, formatSize(lack), formatSize(d.reserve))
	}
	return nil
}
