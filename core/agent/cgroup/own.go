package cgroup

import (
	"os"
	"path/filepath"
	"strings"
)

// OwnOOMKills returns how many processes the kernel has killed for lack of memory in the cgroup of the job that this
// process belongs to. It returns 0 outside such a cgroup, and needs no privileges.
func OwnOOMKills() uint64 {
	text, _ := os.ReadFile("/proc/self/cgroup")
	for line := range strings.Lines(string(text)) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		switch {
		case len(fields) < 3 || !strings.HasPrefix(filepath.Base(fields[2]), "rowel-"):
		case fields[1] == "memory":
			return figure(filepath.Join(unifiedMount, "memory", fields[2]), "memory.oom_control", "oom_kill ")
		case fields[1] == "":
			return figure(filepath.Join(unifiedMount, fields[2]), "memory.events", "oom_kill ")
		}
	}
	return 0
}
