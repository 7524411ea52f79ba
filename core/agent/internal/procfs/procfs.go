// Package procfs reads the processes of this machine from /proc, and signals them without races over reused PIDs.
package procfs

import (
	"bytes"
	"fmt"
	"math"
	"os"
	"slices"
	"strconv"

	"golang.org/x/sys/unix"
)

// Stat is what /proc/PID/stat says of a process.
type Stat struct {
	PID     int
	State   byte // of its main thread; 'Z' and 'X': ended
	Parent  int
	Group   int
	Session int
	Threads int
	Start   uint64 // clock ticks since boot; with pid and boot it names one process
}

// Alive reports whether any thread of the process is left. An ended main thread still counts among Threads.
func (s Stat) Alive() bool { return (s.State != 'Z' && s.State != 'X') || s.Threads > 1 }

// Relatives returns a process's parent, process group and session. Unlike Read, it does not block while that process hangs
// in exec.
func Relatives(pid int) (stat Stat, found bool) {
	text := readInto(make([]byte, 1024), "/proc/"+strconv.Itoa(pid)+"/status")
	stat = Stat{PID: pid, Parent: int(keyed(text, "\nPPid:"))} // the name before it has its newlines escaped
	stat.Group, _ = unix.Getpgid(pid)
	stat.Session, _ = unix.Getsid(pid)
	return stat, len(text) > 0
}

// threadsOf returns the directories of a process's threads, in order of their start.
func threadsOf(pid int) (dirs []string) {
	tasks := "/proc/" + strconv.Itoa(pid) + "/task/"
	list, err := os.Open(tasks)
	if err != nil {
		return nil
	}
	defer list.Close()
	names, _ := list.Readdirnames(-1) // what was read before an error is still good
	for _, name := range names {
		dirs = append(dirs, tasks+name)
	}
	return dirs
}

// Read returns the status of a process.
func Read(pid int) (Stat, error) {
	// Not by os.ReadFile, which takes twice as many system calls: this is read for every process of the machine.
	line := readInto(make([]byte, 1024), "/proc/"+strconv.Itoa(pid)+"/stat") // longer than any
	if len(line) == 0 {
		return Stat{}, fmt.Errorf("cannot read the status of process %d", pid)
	}
	return parseStat(line)
}

// parseStat reads a line of /proc/PID/stat. The second field is the program's name in
// brackets and may itself hold blanks and brackets, so the rest is counted from the last.
func parseStat(data []byte) (Stat, error) {
	open, end := bytes.IndexByte(data, '('), bytes.LastIndexByte(data, ')')
	if open < 1 || end < open {
		return Stat{}, fmt.Errorf("process status %.80q has no name", data)
	}
	const first, last = 3, 22 // fields, as proc(5) counts them
	fields := bytes.Fields(data[end+1:])
	if len(fields) < last-first+1 {
		return Stat{}, fmt.Errorf("process status %.80q is too short", data)
	}
	if fields[0][0] == 0 {
		return Stat{}, fmt.Errorf("process status %.80q has no state", data)
	}
	return Stat{
		PID: int(number(bytes.TrimSpace(data[:open]))), State: fields[0][0], Parent: int(number(fields[4-first])),
		Group: int(number(fields[5-first])), Session: int(number(fields[6-first])), Start: number(fields[last-first]),
		Threads: int(number(fields[20-first])),
	}, nil
}

// Living lists those of the machine, as far as this one may see them. Processes
// that come and go meanwhile may be missed.
func Living() []Stat {
	proc, err := os.Open("/proc")
	if err != nil {
		return nil
	}
	defer proc.Close()
	names, _ := proc.Readdirnames(-1) // what was read before an error is still good
	living := make([]Stat, 0, len(names))
	for _, name := range names {
		pid, err := strconv.Atoi(name)
		if err != nil {
			continue
		}
		if stat, err := Read(pid); err == nil && stat.Alive() {
			living = append(living, stat)
		}
	}
	return living
}

// Descendants returns the living children of a process, and theirs.
func Descendants(ancestor int) []Stat {
	if found, stable := walkChildren(ancestor); stable {
		return found
	}
	return scanDescendants(ancestor)
}

// walkChildren finds descendants without reading every process of the machine. The kernel's lists of children can omit
// a process while another exits, so the result counts only if a second walk finds the same.
func walkChildren(ancestor int) (found []Stat, stable bool) {
	if !hasChildrenFiles() {
		return nil, false
	}
	tree := treeOf(ancestor, childrenOf)
	for _, pid := range tree[1:] {
		if stat, err := Read(pid); err == nil && stat.Alive() {
			found = append(found, stat)
		}
	}
	return found, slices.Equal(tree, treeOf(ancestor, childrenOf))
}

func scanDescendants(ancestor int) []Stat {
	children := map[int][]Stat{}
	for _, stat := range Living() {
		children[stat.Parent] = append(children[stat.Parent], stat)
	}
	found := children[ancestor]
	for i := 0; i < len(found); i++ {
		found = append(found, children[found[i].PID]...)
	}
	return found
}

// Signal sends a signal to a process, unless it has exited. Without pidfds, as before Linux 5.3 or under a seccomp
// filter, its PID could be reused between the check and the signal.
func Signal(target Stat, sig unix.Signal) {
	pidfd, pidfdErr := unix.PidfdOpen(target.PID, 0)
	if pidfdErr == nil {
		defer unix.Close(pidfd)
	}
	now, err := Read(target.PID)
	if err != nil || now.Start != target.Start {
		return // gone, and its number perhaps somebody else's
	}
	if pidfdErr == nil {
		pidfdErr = unix.PidfdSendSignal(pidfd, sig, nil, 0)
	}
	if pidfdErr != nil && pidfdErr != unix.ESRCH {
		_ = unix.Kill(target.PID, sig) // gone is all it could say
	}
}

// CloseOnExec keeps children from inheriting this process's descriptors above standard error.
func CloseOnExec() {
	if unix.CloseRange(3, math.MaxInt32, unix.CLOSE_RANGE_CLOEXEC) == nil { // from Linux 5.11 on
		return
	}
	entries, _ := os.ReadDir("/proc/self/fd")
	for _, entry := range entries {
		if fd, _ := strconv.Atoi(entry.Name()); fd > 2 {
			unix.CloseOnExec(fd)
		}
	}
}

// HasVariable reports whether a process was started with one of the marks, each NAME=value.
func HasVariable(pid int, marks map[string]bool) bool {
	environment, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/environ")
	if len(environment) == 0 { // as after the end of its main thread
		if threads := threadsOf(pid); len(threads) > 1 {
			environment, err = os.ReadFile(threads[1] + "/environ")
		}
	}
	if err != nil {
		return false // gone, or another user's, which is not ours to kill
	}
	return slices.ContainsFunc(bytes.Split(environment, []byte{0}), func(variable []byte) bool { return marks[string(variable)] })
}
