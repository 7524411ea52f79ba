package cgroup

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// onlyUnified reports whether this machine uses version 2 alone.
func onlyUnified() bool {
	var fs unix.Statfs_t
	return unix.Statfs(unifiedMount, &fs) == nil && fs.Type == unix.CGROUP2_SUPER_MAGIC
}

// pathIn returns a controller's path in the text of /proc/PID/cgroup, or "". Version 2 is the controller "".
func pathIn(membership, controller string) string {
	for line := range strings.SplitSeq(membership, "\n") {
		fields := strings.SplitN(line, ":", 3)
		if len(fields) == 3 && slices.Contains(strings.Split(fields[1], ","), controller) {
			return fields[2]
		}
	}
	return ""
}

// mountedAt returns the directories at which the text of /proc/PID/mountinfo shows a cgroup of a version 1 controller.
// A container may have mounted only its own part of the tree.
func mountedAt(mountinfo, controller, path string) (dirs []string) {
	for line := range strings.SplitSeq(mountinfo, "\n") {
		mount, source, found := strings.Cut(line, " - cgroup ")
		_, options, _ := strings.Cut(source, " ")
		if !found || !slices.Contains(strings.Split(options, ","), controller) {
			continue
		}
		if fields := strings.Fields(mount); len(fields) >= 5 {
			root, point := fields[3], fields[4]
			if below, err := filepath.Rel(root, path); err == nil && filepath.IsLocal(below) {
				dirs = append(dirs, filepath.Join(point, below))
			}
		}
	}
	return dirs
}

// ownLegacyDirs returns this process's cgroup directory for each of the version 1 controllers that is mounted.
func ownLegacyDirs(controllers ...string) (map[string]string, error) {
	membership, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return nil, err
	}
	mountinfo, err := os.ReadFile("/proc/self/mountinfo")
	if err != nil {
		return nil, err
	}
	own := map[string]string{}
	for _, controller := range controllers {
		for _, dir := range mountedAt(string(mountinfo), controller, pathIn(string(membership), controller)) {
			if _, err := os.Stat(filepath.Join(dir, "tasks")); err == nil { // another mount may hide it
				own[controller] = dir
				break
			}
		}
	}
	return own, nil
}
