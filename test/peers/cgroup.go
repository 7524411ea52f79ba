package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/prometheus/procfs"
)

// cgroup counts the CPU time of all processes of a system, including those that have exited. It limits nothing.
type cgroup struct {
	dir     *os.File
	failure error // of the first read that failed; remove returns it
}

// newCgroup creates a cgroup below that of this process, in the cgroup v2 hierarchy.
func newCgroup() (*cgroup, error) {
	own, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return nil, err
	}
	_, path, _ := strings.Cut("\n"+string(own), "\n0::")
	for _, root := range []string{"/sys/fs/cgroup/unified", "/sys/fs/cgroup"} {
		if _, err := os.Stat(filepath.Join(root, "cgroup.controllers")); err != nil {
			continue
		}
		name, err := os.MkdirTemp(filepath.Join(root, strings.TrimSpace(path)), "rowel-peers")
		if err != nil {
			return nil, err
		}
		dir, err := os.Open(name)
		return &cgroup{dir: dir}, err
	}
	return nil, errors.New("cgroup v2 is not mounted: it is required to count CPU time")
}

// read returns a file that every cgroup has until it is removed.
func (g *cgroup) read(name string) string {
	text, err := os.ReadFile(filepath.Join(g.dir.Name(), name))
	g.failure = cmp.Or(g.failure, err)
	return string(text)
}

func (g *cgroup) cpuSeconds() float64 {
	var microseconds float64
	_, _ = fmt.Sscanf(g.read("cpu.stat"), "usage_usec %f", &microseconds) // the kernel's format is fixed
	return microseconds / 1e6
}

func (g *cgroup) processes() procfs.Procs {
	members := strings.Fields(g.read("cgroup.procs"))
	all, _ := procfs.AllProcs()
	return slices.DeleteFunc(all, func(p procfs.Proc) bool { return !slices.Contains(members, strconv.Itoa(p.PID)) })
}

// remove kills the cgroup's processes and deletes it.
func (g *cgroup) remove() (err error) {
	defer g.dir.Close()
	for range 300 {
		for _, p := range g.processes() {
			_ = syscall.Kill(p.PID, syscall.SIGKILL) // it may have exited
		}
		if err = os.Remove(g.dir.Name()); err == nil {
			break
		}
		time.Sleep(100 * time.Millisecond)
	}
	return errors.Join(g.failure, err)
}

// mostConnections returns the largest number of established TCP connections of one controller, and of one other process.
func (s *wideSystem) mostConnections() (controller, other float64) {
	established := map[string]bool{}
	for _, file := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		table, _ := os.ReadFile(file) // IPv6 may be off
		for line := range strings.Lines(string(table)) {
			if fields := strings.Fields(line); len(fields) > 9 && fields[3] == "01" {
				established["socket:["+fields[9]+"]"] = true
			}
		}
	}
	controllers := slices.Concat(s.controllers()...)
	for _, p := range s.cgroup.processes() {
		var count float64
		targets, _ := p.FileDescriptorTargets() // it may have exited
		for _, target := range targets {
			if established[target] {
				count++
			}
		}
		if slices.Contains(controllers, p) {
			controller = max(controller, count)
		} else {
			other = max(other, count)
		}
	}
	return controller, other
}
