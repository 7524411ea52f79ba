package shim

import (
	"os"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/internal/spawn"
	"github.com/rowelhq/rowel/core/agent/internal/userfs"
	"github.com/rowelhq/rowel/core/internal/chans"
)

// host is the process that runs tasks on the script's node for an srun elsewhere. The job's mutex guards it.
type host struct {
	child // zero: it was never started

	wanted   bool
	starting bool
}

func (h *host) runs() bool { return h.ended != nil && len(h.ended) == 0 }

// asHost makes the Go runtime of a host cheaper to start and quieter beside the job's tasks. See step.NewHost.
func asHost(c command) command {
	c.slack, c.environment = spawn.HostSlack, append([]string{spawn.OneThread}, c.environment...)
	return c
}

// startHost starts the host as soon as the job's first process runs.
func (j *job) startHost() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.host.wanted = true
	j.launchHost()
}

// launchHost starts the host if it is wanted and missing; the caller holds mu. It has the user, the cgroup and the
// variables of the job, but not the submitted environment: srun brings its own.
func (j *job) launchHost() {
	argv := j.order.GetHostCommand()
	isMissing := j.host.wanted && !j.host.starting && !j.host.runs()
	canHaveOne := j.steps != nil && !j.order.GetHost() && len(argv) > 0
	runs := j.process != nil && j.stopped == nil && !j.suspended
	if !isMissing || !canHaveOne || !runs || chans.Closed(j.process.members.tree.gone()) {
		return
	}
	j.steps.mu.Lock()
	c := j.steps.hostCommand()
	j.steps.mu.Unlock()
	c.path, c.argv = argv[0], argv
	j.host.starting = true
	go j.awaitHost(j.process.members.tree, asHost(c))
}

// awaitHost starts the host. That can hang, because the new process closes the job's output files.
func (j *job) awaitHost(tree *processTree, c command) {
	started, err := userfs.Get(j.untilStopped(), c.path, func() (child, error) {
		null, err := os.OpenFile(os.DevNull, os.O_RDWR, 0)
		if err != nil {
			return child{}, err
		}
		defer null.Close()
		c.stdin, c.stdout, c.stderr = null, null, null
		return tree.start(c.toSpawn())
	})
	if err != nil {
		j.logger.Error("step host not started", "job", j.attempt, "error", err)
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.host.child = started
	j.host.starting = false
	switch {
	case !j.host.runs():
	case j.finished || j.stopped != nil: // it may have missed the job's signals, and has no tasks yet
		tree.signalGroup(started.pid, unix.SIGKILL)
	case j.suspended:
		tree.signalGroup(started.pid, unix.SIGSTOP)
	}
}
