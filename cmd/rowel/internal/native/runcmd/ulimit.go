package runcmd

import (
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/step"
)

// shellLimits returns this process's umask and soft resource limits as SLURM_ variables.
func shellLimits() []string {
	var variables []string
	if status, err := os.ReadFile("/proc/self/status"); err == nil {
		_, rest, found := strings.Cut(string(status), "\nUmask:\t")
		if mask, _, _ := strings.Cut(rest, "\n"); found {
			variables = append(variables, "SLURM_UMASK="+mask)
		}
	}
	for _, limit := range []struct {
		name     string
		resource int
	}{
		{"CORE", unix.RLIMIT_CORE},
		{"CPU", unix.RLIMIT_CPU},
		{"FSIZE", unix.RLIMIT_FSIZE},
		{"STACK", unix.RLIMIT_STACK},
		{"MEMLOCK", unix.RLIMIT_MEMLOCK},
		{"NOFILE", unix.RLIMIT_NOFILE},
		{"NPROC", unix.RLIMIT_NPROC},
		{"AS", unix.RLIMIT_AS},
		{"DATA", unix.RLIMIT_DATA},
		{"RSS", unix.RLIMIT_RSS},
	} {
		var now unix.Rlimit
		if err := unix.Getrlimit(limit.resource, &now); err == nil {
			if limit.resource == unix.RLIMIT_NOFILE {
				now.Cur = step.FileLimit()
			}
			variables = append(variables, fmt.Sprintf("SLURM_RLIMIT_%s=%d", limit.name, now.Cur))
		}
	}
	return variables
}
