package shim

import (
	"os"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/notice"
	"github.com/rowelhq/rowel/core/agent/internal/procfs"
	"github.com/rowelhq/rowel/core/wire"
)

// spared lists the processes whose descendants are tasks, by PID. Tasks get their signals from srun or their host, and
// must not get them twice. The value says whether the process itself is spared too.
type spared map[int]bool

// signalOthers signals the job's processes that are not spared.
func (s spared) signalOthers(sig unix.Signal) {
	inStep := map[int]bool{}
	for _, member := range procfs.Descendants(os.Getpid()) { // parents come first
		itself, root := s[member.PID]
		inStep[member.PID] = root || inStep[member.Parent]
		if !itself && !inStep[member.Parent] {
			procfs.Signal(member, sig)
		}
	}
}

// stepProcesses returns srun and the host, if they run here; the caller holds mu.
func (j *job) stepProcesses(spareHost bool) spared {
	roots := spared{}
	if j.order.GetHost() {
		roots[j.process.pid] = spareHost
	} else if j.host.runs() {
		roots[j.host.pid] = spareHost
	}
	if j.steps != nil {
		j.steps.mu.Lock()
		defer j.steps.mu.Unlock()
		for _, pid := range j.steps.callers {
			roots[pid] = true
		}
	}
	return roots
}

// terminate begins to end the job's processes; the caller holds mu. A host passes SIGTERM on to its tasks.
func (j *job) terminate(why core.JobReport) {
	if j.steps != nil {
		j.steps.Stop(why, notice.DueTo(j.cause))
	}
	j.process.terminate(j.killWait, j.stepProcesses(false))
	j.sessions.Signal(unix.SIGTERM)
	j.sessions.Signal(unix.SIGCONT)
}

// signal sends a signal to the job's script, to its steps, or to all its processes. Outside strict mode, the steps of
// a script that has none are the programs that it runs. A job's command that is no script is always signalled.
func (j *job) signal(sig unix.Signal, scope wire.SignalScope) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.process == nil {
		return
	}
	isScript, all := len(j.payload.Script) > 0, scope == wire.SignalScope_SIGNAL_SCOPE_ALL
	if isScript && scope == wire.SignalScope_SIGNAL_SCOPE_SCRIPT {
		procfs.Signal(procfs.Stat{PID: j.process.pid, Start: j.process.start}, sig)
		return
	}
	hasSteps := j.steps != nil && j.steps.Signal(sig)
	switch {
	case all && sig == unix.SIGKILL:
		spared{}.signalOthers(sig)
	case (all || !isScript) && hasSteps:
		j.stepProcesses(true).signalOthers(sig)
	case all || !isScript:
		spared{}.signalOthers(sig)
	case !hasSteps && (j.steps == nil || !j.order.GetLaunch().GetSlurm().GetStrict()):
		for _, member := range procfs.Descendants(os.Getpid()) {
			if member.PID != j.process.pid && (member.PID != j.host.pid || !j.host.runs()) {
				procfs.Signal(member, sig)
			}
		}
	}
}
