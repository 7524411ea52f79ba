package facts

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/sdk/abi"
)

// mounts measures file systems. One whose server is gone may not answer for hours, and
// nothing can end the question: it is left behind, and not repeated until it has come back.
type mounts struct {
	patience time.Duration
	stat     func(path string, to *unix.Statfs_t) error

	asked sync.Map // paths with a question under way
}

func (m *mounts) measure() []abi.Filesystem {
	list, err := procfs.GetMounts()
	if err != nil {
		return nil
	}
	return m.measureAll(stored(list))
}

// stored returns where file systems are mounted that keep data: on a device or a server, each
// once.
func stored(list []*procfs.MountInfo) []string {
	list = slices.Clone(list)
	slices.SortStableFunc(list, func(a, b *procfs.MountInfo) int { return cmp.Compare(len(a.MountPoint), len(b.MountPoint)) })
	seen := map[string]bool{}
	var paths []string
	for _, mount := range list {
		keeps := mount.MountPoint == "/" || strings.HasPrefix(mount.Source, "/") || strings.Contains(mount.Source, ":") || mount.FSType == "zfs"
		if !keeps || mount.FSType == "autofs" || seen[mount.MajorMinorVer] { // to ask autofs would mount it
			continue
		}
		seen[mount.MajorMinorVer] = true
		paths = append(paths, mount.MountPoint)
	}
	slices.Sort(paths)
	return paths
}

// answer is what a file system says, nil for one that cannot be asked.
type answer struct {
	path string
	says *abi.Filesystem
}

// measureAll asks all at once, and calls those silent that do not answer in time.
func (m *mounts) measureAll(paths []string) []abi.Filesystem {
	answers := make(chan answer, len(paths))
	waiting := 0
	for _, path := range paths {
		if _, busy := m.asked.LoadOrStore(path, true); !busy {
			waiting++
			go func() {
				says := m.ask(path)
				m.asked.Delete(path)
				answers <- answer{path, says}
			}()
		}
	}
	late := time.After(m.patience)
	known := map[string]*abi.Filesystem{}
	for ; waiting > 0; waiting-- {
		select {
		case a := <-answers:
			known[a.path] = a.says
			continue
		case <-late:
		}
		break
	}
	var measured []abi.Filesystem
	for _, path := range paths {
		if says, answered := known[path]; !answered {
			measured = append(measured, abi.Filesystem{Path: path, Silent: true})
		} else if says != nil {
			measured = append(measured, *says)
		}
	}
	return measured
}

func (m *mounts) ask(path string) *abi.Filesystem {
	var stat unix.Statfs_t
	switch err := m.stat(path, &stat); {
	case errors.Is(err, unix.ESTALE), errors.Is(err, unix.EIO), errors.Is(err, unix.ENOTCONN), errors.Is(err, unix.EHOSTDOWN), errors.Is(err, unix.ETIMEDOUT):
		return &abi.Filesystem{Path: path, Silent: true}
	case err != nil || stat.Blocks == 0: // hidden from the agent, or no place for data
		return nil
	}
	size := uint64(stat.Bsize)
	return &abi.Filesystem{
		Path: path, SizeMiB: stat.Blocks * size >> 20, FreeMiB: stat.Bavail * size >> 20,
		Inodes: stat.Files, InodesFree: stat.Ffree, ReadOnly: stat.Flags&unix.ST_RDONLY != 0,
	}
}
