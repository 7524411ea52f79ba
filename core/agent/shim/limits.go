package shim

import (
	"bytes"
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

// memoryLimitOptions returns the options of "rowel task" for a job's limits on memory that differ from the shim's. The
// shim could not survive under them.
func memoryLimitOptions(environment []string) (options []string) {
	for resource, soft := range ulimit.Of(environment) {
		var own unix.Rlimit
		if ulimit.OfMemory(resource) && unix.Getrlimit(resource, &own) == nil && own.Cur != min(soft, own.Max) {
			options = append(options, fmt.Sprintf("--limit=%d=%d", resource, min(soft, own.Max)))
		}
	}
	return options
}

// wrapped starts the first process through "rowel task" if it needs what only the new process itself can set: limits on
// memory, or its PID in a variable. That costs a second exec, so the variable is set only for a script that names it.
func wrapped(c command, script []byte) command {
	options := memoryLimitOptions(c.environment)
	if bytes.Contains(script, []byte("_TASK_PID")) {
		options = append(options, "--pid")
	}
	if len(options) > 0 {
		const self = "/proc/self/exe"
		c.path, c.argv = self, slices.Concat([]string{self, "task"}, options, []string{"--", c.path}, c.argv)
	}
	return c
}

// umaskOf returns the submitter's umask, if the environment has a valid one.
func umaskOf(environment []string) (mask int, submitted bool) {
	parsed, err := strconv.ParseUint(environ.Get(environment, umaskVariable), 8, 9)
	return int(parsed), err == nil
}
