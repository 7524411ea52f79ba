package testenv

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// CPUQuota creates a cgroup that gets this percentage of one CPU, and returns the file to which a process writes its ID
// to join. The cgroup has the highest weight, so other load does not reduce its share. Its processes must end before the
// test's earlier cleanups run.
func CPUQuota(t testing.TB, percent int) (procs string) {
	t.Helper()
	Root(t, "create a cgroup with a CPU quota")
	root, settings := "/sys/fs/cgroup", map[string]string{"cpu.max": fmt.Sprint(percent*1000, " 100000"), "cpu.weight": "10000"}
	if _, err := os.Stat(root + "/cpu/cpu.cfs_quota_us"); err == nil {
		root, settings = root+"/cpu", map[string]string{"cpu.cfs_quota_us": fmt.Sprint(percent * 1000), "cpu.shares": "262144"}
	}
	dir, err := os.MkdirTemp(root, "rowel-test-")
	if err != nil {
		Missing(t, "a writable cgroup hierarchy with the cpu controller (%v)", err)
	}
	t.Cleanup(func() {
		for deadline := time.Now().Add(time.Minute); os.Remove(dir) != nil; time.Sleep(10 * time.Millisecond) {
			if time.Now().After(deadline) {
				t.Errorf("cgroup %s still has processes", dir)
				return
			}
		}
	})
	for name, value := range settings {
		file, err := os.OpenFile(filepath.Join(dir, name), os.O_WRONLY, 0)
		if err == nil {
			_, err = file.WriteString(value)
			err = errors.Join(err, file.Close())
		}
		if err != nil {
			Missing(t, "the cpu controller in the children of %s (%v)", root, err)
		}
	}
	return filepath.Join(dir, "cgroup.procs")
}
