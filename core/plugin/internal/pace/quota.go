package pace

import (
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Quota is the CPU time that a cgroup may use in each period. The zero value is no limit.
type Quota struct{ Time, Period time.Duration }

func (q Quota) cpus() float64 { return float64(q.Time) / float64(q.Period) }

// ReadQuota returns the lowest quota of this process's cgroup and its visible ancestors, in cgroup v1 or v2. root is
// the root of the file system. A quota that cannot be read counts as none.
func ReadQuota(root fs.FS) (lowest Quota) {
	top, dir := findCgroup(root)
	for ; top != ""; dir = path.Dir(dir) {
		if q := quotaOf(root, path.Join(top, dir)[1:]); q != (Quota{}) && (lowest == Quota{} || q.cpus() < lowest.cpus()) {
			lowest = q
		}
		if dir == "/" {
			break
		}
	}
	return lowest
}

// findCgroup returns the mount point of the hierarchy that has the cpu controller, or "", and the absolute path of this
// process's cgroup within that mount.
func findCgroup(root fs.FS) (top, dir string) {
	kind, cgroup := "", ""
	for line := range strings.Lines(readFile(root, "proc/self/cgroup")) {
		switch fields := strings.SplitN(strings.TrimSuffix(line, "\n"), ":", 3); {
		case len(fields) < 3:
		case hasCPU(fields[1]):
			kind, cgroup = "cgroup", fields[2]
		case fields[0] == "0" && kind == "":
			kind, cgroup = "cgroup2", fields[2]
		}
	}
	for line := range strings.Lines(readFile(root, "proc/self/mountinfo")) {
		before, after, _ := strings.Cut(line, " - ")
		mount, source := strings.Fields(before), strings.Fields(after)
		if len(mount) < 5 || len(source) < 3 || source[0] != kind || kind == "cgroup" && !hasCPU(source[2]) {
			continue
		}
		below, visible := strings.CutPrefix(cgroup+"/", strings.TrimSuffix(mount[3], "/")+"/")
		if visible && path.IsAbs(mount[4]) {
			return mount[4], path.Clean("/" + below)
		}
	}
	return "", ""
}

func hasCPU(controllers string) bool { return slices.Contains(strings.Split(controllers, ","), "cpu") }

// quotaOf reads the quota of one cgroup, whose files hold microseconds.
func quotaOf(root fs.FS, dir string) Quota {
	text := readFile(root, dir+"/cpu.max")
	if text == "" {
		text = readFile(root, dir+"/cpu.cfs_quota_us") + " " + readFile(root, dir+"/cpu.cfs_period_us")
	}
	fields := strings.Fields(text)
	if len(fields) != 2 {
		return Quota{}
	}
	quota, quotaErr := strconv.ParseInt(fields[0], 10, 32)
	period, periodErr := strconv.ParseInt(fields[1], 10, 32)
	if quotaErr != nil || periodErr != nil || quota <= 0 || period <= 0 {
		return Quota{}
	}
	return Quota{time.Duration(quota) * time.Microsecond, time.Duration(period) * time.Microsecond}
}

func readFile(root fs.FS, name string) string {
	text, _ := fs.ReadFile(root, name) // a missing file sets no limit
	return string(text)
}
