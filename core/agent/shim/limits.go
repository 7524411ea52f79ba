package shim

import (
	"fmt"
	"slices"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/internal/ulimit"
	"github.com/rowelhq/rowel/core/internal/environ"
)

// umaskVariable is how sbatch and `rowel submit` pass on the umask of the shell that submitted: SLURM_UMASK=0022.
const umaskVariable = "SLURM_UMASK"

// applyProcessLimits gives this process, and so the next that it starts, what a
// submission's environment says. restore undoes it.
func applyProcessLimits(environment []string) (restore func(), err error) {
	var undo []func()
	restore = func() {
		for _, f := range slices.Backward(undo) {
			f()
		}
	}
	if mask, submitted := umaskOf(environment); submitted {
		old := unix.Umask(mask)
		undo = append(undo, func() { unix.Umask(old) })
	}
	for resource, soft := range ulimit.Of(environment) {
		if ulimit.OfMemory(resource) {
			continue
		}
		var old syscall.Rlimit
		if err := syscall.Getrlimit(resource, &old); err != nil {
			return restore, fmt.Errorf("read resource limit %d: %w", resource, err)
		}
		if err := syscall.Setrlimit(resource, &syscall.Rlimit{Cur: min(soft, old.Max), Max: old.Max}); err != nil {
			return restore, fmt.Errorf("set resource limit %d to %d: %w", resource, soft, err)
		}
		undo = append(undo, func() { _ = syscall.Setrlimit(resource, &old) }) // it was allowed before
	}
	return restore, nil
}

// withMemoryLimits starts a command through "rowel task" if its limits on memory differ from the shim's. The shim could
// not survive under them.
func withMemoryLimits(c command) command {
	wrapper := []string{"/proc/self/exe", "task"}
	for resource, soft := range ulimit.Of(c.environment) {
		var own unix.Rlimit
		if ulimit.OfMemory(resource) && unix.Getrlimit(resource, &own) == nil && own.Cur != min(soft, own.Max) {
			wrapper = append(wrapper, fmt.Sprintf("--limit=%d=%d", resource, min(soft, own.Max)))
		}
	}
	if len(wrapper) > 2 {
		c.path, c.argv = wrapper[0], slices.Concat(wrapper, []string{"--", c.path}, c.argv)
	}
	return c
}

// umaskOf returns the submitter's umask, if the environment has a valid one.
func umaskOf(environment []string) (mask int, submitted bool) {
	parsed, err := strconv.ParseUint(environ.Get(environment, umaskVariable), 8, 9)
	return int(parsed), err == nil
}
