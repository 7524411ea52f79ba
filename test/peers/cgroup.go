package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// cgroup counts the CPU time of all processes of a system, including those that have exited. It limits nothing.
type cgroup struct{ dir *os.File }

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
		return &cgroup{dir}, err
	}
	return nil, errors.New("cgroup v2 is not mounted: the wide suite requires it to count CPU time")
}

func (g *cgroup) read(name string) (string, error) {
	text, err := os.ReadFile(filepath.Join(g.dir.Name(), name))
	return string(text), err
}

func (g *cgroup) cpuSeconds() (float64, error) {
	text, err := g.read("cpu.stat")
	if err != nil {
		return 0, err
	}
	var microseconds float64
	_, err = fmt.Sscanf(text, "usage_usec %f", &microseconds)
	return microseconds / 1e6, err
}

func (g *cgroup) processes() (pids []int, _ error) {
	text, err := g.read("cgroup.procs")
	for field := range strings.FieldsSeq(text) {
		if pid, _ := strconv.Atoi(field); pid > 0 { // 0: of another PID namespace
			pids = append(pids, pid)
		}
	}
	return pids, err
}

// remove kills the cgroup's processes and deletes it.
func (g *cgroup) remove() (err error) {
	defer g.dir.Close()
	for range 300 {
		pids, _ := g.processes() // Remove reports what is left
		for _, pid := range pids {
			_ = syscall.Kill(pid, syscall.SIGKILL) // it may have exited
		}
		if err = os.Remove(g.dir.Name()); err == nil {
			break
		}
		time.Sleep(100 * time.Millisecond)
	}
	return err
}

// mostConnections returns the largest number of established TCP connections of one controller, and of one other process.
func (s *system) mostConnections() (controller, other float64, _ error) {
	established := map[string]bool{}
	for _, file := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		table, _ := os.ReadFile(file) // IPv6 may be off
		for line := range strings.Lines(string(table)) {
			if fields := strings.Fields(line); len(fields) > 9 && fields[3] == "01" {
				established["socket:["+fields[9]+"]"] = true
			}
		}
	}
	controllers, err := s.controllers()
	if err != nil {
		return 0, 0, err
	}
	pids, err := s.cgroup.processes()
	for _, pid := range pids {
		var count float64
		descriptors, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid))
		for _, descriptor := range descriptors {
			if target, _ := os.Readlink(descriptor); established[target] { // it may have been closed
				count++
			}
		}
		if slices.Contains(slices.Concat(controllers...), pid) {
			controller = max(controller, count)
		} else {
			other = max(other, count)
		}
	}
	return controller, other, err
}
