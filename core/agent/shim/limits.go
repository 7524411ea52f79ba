package shim

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// umaskVariable and limitPrefix are how sbatch and `rowel submit` pass on the umask and
// the soft limits of the shell that submitted: SLURM_UMASK=0022, SLURM_RLIMIT_CORE=0.
const (
	umaskVariable = "SLURM_UMASK"
	limitPrefix   = "SLURM_RLIMIT_"
)

// processLimits are the limits that are passed on. Those of memory are left out: the
// shim would have them too for a moment, and control groups limit a job's.
var processLimits = map[string]int{
	"CORE": unix.RLIMIT_CORE, "CPU": unix.RLIMIT_CPU, "FSIZE": unix.RLIMIT_FSIZE, "MEMLOCK": unix.RLIMIT_MEMLOCK,
	"NOFILE": unix.RLIMIT_NOFILE, "NPROC": unix.RLIMIT_NPROC, "STACK": unix.RLIMIT_STACK,
}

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
	for _, variable := range environment {
		name, value, _ := strings.Cut(variable, "=")
		resource, known := processLimits[strings.TrimPrefix(name, limitPrefix)]
		soft, err := strconv.ParseUint(value, 10, 64)
		if !known || !strings.HasPrefix(name, limitPrefix) || err != nil {
			continue
		}
		var old syscall.Rlimit
		if err := syscall.Getrlimit(resource, &old); err != nil {
			return restore, fmt.Errorf("read limit %s: %w", name, err)
		}
		if err := syscall.Setrlimit(resource, &syscall.Rlimit{Cur: min(soft, old.Max), Max: old.Max}); err != nil {
			return restore, fmt.Errorf("set limit %s: %w", variable, err)
		}
		undo = append(undo, func() { _ = syscall.Setrlimit(resource, &old) }) // it was allowed before
	}
	return restore, nil
}

// umaskOf returns the submitter's umask, if the environment has a valid one.
func umaskOf(environment []string) (mask int, submitted bool) {
	for _, variable := range slices.Backward(environment) {
		if value, ok := strings.CutPrefix(variable, umaskVariable+"="); ok {
			parsed, err := strconv.ParseUint(value, 8, 9)
			return int(parsed), err == nil
		}
	}
	return 0, false
}
