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

	asked sync.Map // devices with a question under way
}

// mount is a place where a file system is visible.
type mount struct {
	path, device string
	isOther      bool // see abi.Facts.OtherFilesystems
}

func (m *mounts) measure() (data, others []abi.Filesystem) {
	list, err := procfs.GetMounts()
	if err != nil {
		return nil, nil
	}
	return m.measureAll(visible(list))
}

// visible returns the topmost mount at each path, sorted. It leaves out an automounter's own, which a question would mount.
func visible(list []*procfs.MountInfo) []mount {
	byID, topmost := map[int]*procfs.MountInfo{}, map[string]*procfs.MountInfo{}
	for _, info := range list {
		byID[info.MountID], topmost[info.MountPoint] = info, info
	}
	var found []mount
	for path, info := range topmost {
		if info.FSType == "autofs" {
			continue
		}
		parent := byID[info.ParentID]
		isAutomounted := parent != nil && parent.FSType == "autofs" && parent.MountPoint != path
		isUsers := strings.HasPrefix(info.FSType, "fuse") && cmp.Or(info.SuperOptions["user_id"], "0") != "0"
		found = append(found, mount{path: unescape(path), device: info.MajorMinorVer, isOther: isAutomounted || isUsers || isSystems(path)})
	}
	slices.SortFunc(found, func(a, b mount) int { return strings.Compare(a.path, b.path) })
	return found
}

// unescape undoes the kernel's escapes in a mount point.
var unescape = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`).Replace

func isSystems(path string) bool {
	top, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	return slices.Contains([]string{"dev", "proc", "run", "sys"}, top)
}

// answer is what a file system says, nil for one that cannot be asked.
type answer struct {
	path string
	says *abi.Filesystem
}

// measureAll asks all devices at once, and calls those mounts silent that do not answer in time. It asks the mounts of one
// device in turn, so a server that hangs holds one thread.
func (m *mounts) measureAll(list []mount) (data, others []abi.Filesystem) {
	paths := map[string][]string{}
	for _, one := range list {
		paths[one.device] = append(paths[one.device], one.path)
	}
	answers := make(chan answer, len(list))
	waiting := 0
	for device, ofDevice := range paths {
		if _, busy := m.asked.LoadOrStore(device, true); !busy {
			waiting += len(ofDevice)
			go m.askDevice(device, ofDevice, answers)
		}
	}
	known := m.collect(answers, waiting)
	for _, one := range list {
		says, answered := known[one.path]
		if !answered {
			says = &abi.Filesystem{Path: one.path, Silent: true}
		}
		switch {
		case says == nil:
		case one.isOther:
			others = append(others, *says)
		default:
			data = append(data, *says)
		}
	}
	return data, others
}

func (m *mounts) askDevice(device string, paths []string, answers chan<- answer) {
	for i, path := range paths {
		says := m.ask(path)
		if i == len(paths)-1 { // before the last answer, after which the next measurement may begin
			m.asked.Delete(device)
		}
		answers <- answer{path: path, says: says}
	}
}

func (m *mounts) collect(answers <-chan answer, waiting int) map[string]*abi.Filesystem {
	late := time.After(m.patience)
	known := map[string]*abi.Filesystem{}
	for range waiting {
		select {
		case a := <-answers:
			known[a.path] = a.says
		case <-late:
			return known
		}
	}
	return known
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
