package cgroupfs

import (
	"os"
	"path/filepath"
	"strings"
)

// Mount is where Linux distributions mount the cgroups.
const Mount = "/sys/fs/cgroup"

// JobPrefix begins the name of every job's cgroup.
const JobPrefix = "rowel-"

// JobOf returns the cgroup of the job that a process belongs to, by its name in /proc. Outside a job, its Path is empty.
func JobOf(process string) Job { return JobAt(JobDirs(Membership(process), Mount)) }

// Membership returns the text of /proc/PID/cgroup, which takes no lock of the process.
func Membership(process string) string {
	text, _ := os.ReadFile("/proc/" + process + "/cgroup")
	return string(text)
}

// JobDirs returns the directories of a job's cgroup in a Membership, for JobAt.
func JobDirs(membership, mount string) map[string]string {
	dirs := map[string]string{}
	for line := range strings.Lines(membership) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(fields) < 3 {
			continue
		}
		controller, path := fields[1], jobAbove(fields[2])
		isUsed := controller == "" || controller == "memory" || controller == "pids" || controller == "cpuset"
		if isUsed && path != "" {
			dirs[controller] = filepath.Join(mount, controller, path)
		}
	}
	return dirs
}

// jobAbove returns the innermost cgroup of a job in a path, or "".
func jobAbove(path string) string {
	for ; len(path) > 1; path = filepath.Dir(path) {
		if name := filepath.Base(path); strings.HasPrefix(name, JobPrefix) && !strings.HasSuffix(name, ".service") {
			return path
		}
	}
	return ""
}
