package shim

import (
	"cmp"
	"os"
	"runtime"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/internal/cgroupfs"
	"github.com/rowelhq/rowel/core/agent/internal/mountns"
	"github.com/rowelhq/rowel/core/agent/internal/spawn"
	"github.com/rowelhq/rowel/core/agent/internal/ulimit"
	"github.com/rowelhq/rowel/core/internal/environ"
)

// command is a process about to be.
type command struct {
	path           string
	argv           []string
	environment    []string
	directory      string
	stdin          *os.File
	stdout, stderr *os.File
	credential     *syscall.Credential
	cgroups        []cgroupfs.Dir     // none: those of this process
	mounts         *mountns.Namespace // nil: those of this process
	slack          uintptr            // of its timers, in nanoseconds; 0: the usual one
}

// pathAtStart returns the path on which the start of a command is most likely to hang.
func (c command) pathAtStart() string {
	if c.directory == "/" {
		return c.path
	}
	return c.directory
}

func (c command) toSpawn() *spawn.Command {
	return &spawn.Command{
		Path: c.path, Args: c.argv, Env: c.environment, Dir: c.directory,
		Files: []*os.File{c.stdin, c.stdout, c.stderr}, OnlyFiles: true,
		Credential: c.credential, Cgroups: c.cgroups, Mounts: c.mounts.File(), Slack: cmp.Or(c.slack, spawn.UsualSlack),
	}
}

// asFirstProcess adds what only a job's first process gets: the umask and the limits of its submitter, and its own PID.
func (c command) asFirstProcess(isHost bool) *spawn.Command {
	first := c.toSpawn()
	first.Limits = ulimit.Of(c.environment)
	if mask, submitted := umaskOf(c.environment); submitted {
		first.Umask = &mask
	}
	if !isHost {
		first.PIDVariables = []string{"SLURM_TASK_PID", "ROWEL_TASK_PID"}
		for _, name := range first.PIDVariables {
			first.Env = environ.Without(first.Env, name)
		}
	}
	return first
}

// umaskVariable is how sbatch and `rowel submit` pass on the umask of the shell that submitted: SLURM_UMASK=0022.
const umaskVariable = "SLURM_UMASK"

// umaskOf returns the submitter's umask, if the environment has a valid one.
func umaskOf(environment []string) (mask int, submitted bool) {
	parsed, err := strconv.ParseUint(environ.Get(environment, umaskVariable), 8, 9)
	return int(parsed), err == nil
}

// shimSlack is the timer slack of a shim, in nanoseconds. While a Go program does anything, a thread of its runtime wakes
// every 20 microseconds. In a shim, which works for a moment several times a job, that was a quarter of all it did.
const shimSlack = 2_000_000

// withShimSlack calls fork, which must start a process from the goroutine that it is called in.
func withShimSlack(fork func() error) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	_ = unix.Prctl(unix.PR_SET_TIMERSLACK, shimSlack, 0, 0, 0) // it only saves time
	defer func() { _ = unix.Prctl(unix.PR_SET_TIMERSLACK, spawn.UsualSlack, 0, 0, 0) }()
	return fork()
}
