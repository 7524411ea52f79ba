package shim

import (
	"os"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/internal/spawn"
	"github.com/rowelhq/rowel/core/internal/chans"
)

// host is the process that runs tasks on the script's node for an srun elsewhere. The job's mutex guards it.
type host struct {
	wanted bool
	pid    int
	ended  <-chan unix.WaitStatus // nil: it was never started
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
	if !j.host.wanted || j.host.runs() || j.steps == nil || j.order.GetHost() || len(argv) == 0 ||
		j.process == nil || j.stopped != nil || j.suspended || chans.Closed(j.processes.gone()) {
		return
	}
	j.steps.mu.Lock()
	c := j.steps.hostCommand()
	j.steps.mu.Unlock()
	null, err := os.OpenFile(os.DevNull, os.O_RDWR, 0)
	if err == nil {
		defer null.Close()
		c.path, c.argv, c.stdin, c.stdout, c.stderr = argv[0], argv, null, null, null
		j.host.pid, j.host.ended, err = j.processes.start(asHost(c))
	}
	if err != nil {
		j.logger.Error("step host not started", "job", j.attempt, "error", err)
	}
}
