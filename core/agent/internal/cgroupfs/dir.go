package cgroupfs

import (
	"bytes"
	"path/filepath"
	"slices"
	"strconv"

	"golang.org/x/sys/unix"
)

// Dir is one cgroup. In version 1, it is the directory of one controller. A cgroup that is gone has no processes, and
// all its figures are 0.
type Dir struct {
	Path    string
	Unified bool // version 2
}

// Child returns a cgroup below d, which need not exist.
func (d Dir) Child(name string) Dir {
	return Dir{Path: filepath.Join(d.Path, name), Unified: d.Unified}
}

// Children returns the cgroups directly below d.
func (d Dir) Children() (children []Dir) {
	names, _ := Children(d.Path)
	for _, name := range names {
		children = append(children, d.Child(name))
	}
	return children
}

// tree returns d and all cgroups below it.
func (d Dir) tree() []Dir {
	tree := []Dir{d}
	for next := 0; next < len(tree); next++ {
		tree = append(tree, tree[next].Children()...)
	}
	return tree
}

// ProcsFile returns the path of the list that Direct reads.
func (d Dir) ProcsFile() string { return filepath.Join(d.Path, "cgroup.procs") }

// JoinFile returns the file to which a process with one thread writes 0, to enter d. In version 1 that is the list of
// threads, for which Linux 6.0 and later do not hold up the machine's forks.
func (d Dir) JoinFile() string {
	if d.Unified {
		return d.ProcsFile()
	}
	return filepath.Join(d.Path, "tasks")
}

// Direct returns the processes in d itself. One whose main thread has ended counts while it has another.
func (d Dir) Direct() (pids []int) {
	for word := range bytes.FieldsSeq(read(d.Path, "cgroup.procs")) {
		if pid, _ := strconv.Atoi(string(word)); pid > 0 { // 0 is one of another PID namespace
			pids = append(pids, pid)
		}
	}
	return pids
}

// Processes returns those in d and below it.
func (d Dir) Processes() (pids []int) {
	for _, dir := range d.tree() {
		pids = append(pids, dir.Direct()...)
	}
	return pids
}

// Threads counts those in d and below it.
func (d Dir) Threads() (count uint64) {
	file := "tasks"
	if d.Unified {
		file = "cgroup.threads"
	}
	for _, dir := range d.tree() {
		count += uint64(len(bytes.Fields(read(dir.Path, file))))
	}
	return count
}

// Kill sends SIGKILL to the processes in d and below it. Without cgroup.kill, which requires root and Linux 5.14, it can
// miss one that is being forked, so the caller repeats it until d is empty.
func (d Dir) Kill() {
	if !d.Unified || Write(d.Path, "cgroup.kill", "1") != nil {
		d.Signal(d.Processes(), unix.SIGKILL)
	}
}

// signalBatch bounds the descriptors that Signal holds.
const signalBatch = 256

// Signal signals those of some processes that are still in d or below it, in their order. Their descriptors are opened
// before that is checked, so a reused PID does no harm. Before Linux 5.3, it could be reused just after the check.
func (d Dir) Signal(pids []int, sig unix.Signal) {
	for batch := range slices.Chunk(pids, signalBatch) {
		handles := make([]int, len(batch))
		for i, pid := range batch {
			handles[i], _ = unix.PidfdOpen(pid, 0) // -1 after an error
		}
		members := d.Processes()
		slices.Sort(members)
		for i, pid := range batch {
			if _, isMember := slices.BinarySearch(members, pid); isMember {
				send(pid, handles[i], sig)
			}
			if handles[i] >= 0 {
				_ = unix.Close(handles[i])
			}
		}
	}
}

func send(pid, handle int, sig unix.Signal) {
	if err := unix.PidfdSendSignal(handle, sig, nil, 0); err != nil && err != unix.ESRCH {
		_ = unix.Kill(pid, sig) // it may be gone, or run a setuid program
	}
}
