package procfs

import (
	"bytes"
	"os"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// clockTick is the unit of CPU times in /proc: USER_HZ is 100 on every architecture that Go supports.
const clockTick = 10 * time.Millisecond

// Usage is what processes use. CPU times include those of children that they have waited for.
type Usage struct {
	User, System  time.Duration
	RSS           uint64 // bytes
	Read, Written uint64 // bytes, likewise with those of children
}

// Age returns how long ago a process started, given its start in clock ticks since the boot.
func Age(start uint64) time.Duration {
	var uptime unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_BOOTTIME, &uptime) // every kernel that Go supports has this clock
	return max(time.Duration(uptime.Nano())-time.Duration(start)*clockTick, 0)
}

// Trees returns each root with its descendants, parents first.
func Trees(roots []int) [][]int {
	if len(roots) == 0 {
		return nil
	}
	children := childrenOf
	if !hasChildrenFiles() {
		all := map[int][]int{}
		for _, stat := range Living() {
			all[stat.Parent] = append(all[stat.Parent], stat.PID)
		}
		children = func(pid int) []int { return all[pid] }
	}
	trees := make([][]int, len(roots))
	for i, root := range roots {
		trees[i] = treeOf(root, children)
	}
	return trees
}

func treeOf(root int, children func(pid int) []int) []int {
	tree := []int{root}
	for next := 0; next < len(tree); next++ {
		tree = append(tree, children(tree[next])...)
	}
	return tree
}

// hasChildrenFiles reports whether the kernel lists each thread's children, which saves reading all of /proc.
var hasChildrenFiles = sync.OnceValue(func() bool {
	_, err := os.Stat("/proc/thread-self/children")
	return err == nil
})

// childrenOf avoids package os, which makes three times as many system calls for a file.
func childrenOf(pid int) (children []int) {
	dir, err := unix.Open("/proc/"+strconv.Itoa(pid)+"/task", unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil // a process that is gone has none
	}
	defer unix.Close(dir)
	var buffer [2048]byte
	var threads []string
	for n, _ := unix.ReadDirent(dir, buffer[:]); n > 0; n, _ = unix.ReadDirent(dir, buffer[:]) {
		_, _, threads = unix.ParseDirent(buffer[:n], -1, threads)
	}
	for _, thread := range threads {
		fd, err := unix.Openat(dir, thread+"/children", unix.O_RDONLY|unix.O_CLOEXEC, 0)
		if err != nil {
			continue
		}
		var list []byte
		for n, _ := unix.Read(fd, buffer[:]); n > 0; n, _ = unix.Read(fd, buffer[:]) {
			list = append(list, buffer[:n]...)
		}
		_ = unix.Close(fd)
		for field := range bytes.FieldsSeq(list) {
			children = append(children, int(number(field)))
		}
	}
	return children
}

// Measure returns the sum of what the processes use now.
func Measure(pids []int) (sum Usage) {
	const first, utime, stime, cutime, cstime, rss = 3, 14, 15, 16, 17, 24 // fields, as proc(5) counts them
	buffer := make([]byte, 1024)
	for _, pid := range pids {
		line := readInto(buffer, "/proc/"+strconv.Itoa(pid)+"/stat")
		fields := bytes.Fields(line[bytes.LastIndexByte(line, ')')+1:])
		if len(fields) <= rss-first {
			continue
		}
		sum.User += time.Duration(number(fields[utime-first])+number(fields[cutime-first])) * clockTick
		sum.System += time.Duration(number(fields[stime-first])+number(fields[cstime-first])) * clockTick
		sum.RSS += number(fields[rss-first]) * uint64(os.Getpagesize())
		io := readInto(buffer, "/proc/"+strconv.Itoa(pid)+"/io")
		sum.Read += keyed(io, "rchar:")
		sum.Written += keyed(io, "wchar:")
	}
	return sum
}

// PrivateMemory returns the bytes of anonymous and shared memory that the processes hold, with each page divided among
// its users. It is slower than Measure, and leaves out file pages, which the kernel can reclaim.
func PrivateMemory(pids []int) (sum uint64) {
	for _, pid := range pids {
		text, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/smaps_rollup")
		for line := range bytes.Lines(text) {
			fields := bytes.Fields(line)
			if len(fields) > 1 && (string(fields[0]) == "Pss_Anon:" || string(fields[0]) == "Pss_Shmem:") {
				sum += number(fields[1]) << 10
			}
		}
	}
	return sum
}

func number(text []byte) uint64 {
	n, _ := strconv.ParseUint(string(text), 10, 64)
	return n
}

// keyed returns the number that follows a key in a file of /proc, or 0.
func keyed(text []byte, key string) uint64 {
	_, rest, _ := bytes.Cut(text, []byte(key))
	for field := range bytes.FieldsSeq(rest) {
		return number(field)
	}
	return 0
}
