package shim

import (
	"crypto/rand"
	"os"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/containerlink"
	"github.com/rowelhq/rowel/core/agent/internal/notice"
	"github.com/rowelhq/rowel/core/agent/internal/procfs"
	"github.com/rowelhq/rowel/core/agent/internal/steplink"
	"github.com/rowelhq/rowel/core/wire"
)

// spared lists the processes whose descendants are tasks, by PID. Tasks get their signals from srun or their host, and
// must not get them twice. The value says whether the process itself is spared too.
type spared map[int]bool

// signalOthers signals the job's processes that are not spared.
func (s spared) signalOthers(sig unix.Signal) { s.signalAmong(procfs.Descendants(os.Getpid()), sig) }

func (s spared) signalAmong(members []procfs.Stat, sig unix.Signal) {
	inStep := map[int]bool{}
	for _, member := range members { // parents come first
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
	if j.info.Spec.On().HetOffset > 0 { // it has no script, and no processes but those of steps
		if scope != wire.SignalScope_SIGNAL_SCOPE_SCRIPT {
			go j.signalThroughLeader(sig)
		}
		return
	}
	isScript, all := len(j.payload.Script) > 0, scope == wire.SignalScope_SIGNAL_SCOPE_ALL
	if isScript && scope == wire.SignalScope_SIGNAL_SCOPE_SCRIPT {
		procfs.Signal(j.script(), sig)
		return
	}
	hasSteps := j.steps != nil && j.steps.Signal(sig)
	switch {
	case all && sig == unix.SIGKILL:
		spared{}.signalOthers(sig)
	case (all || !isScript) && hasSteps:
		j.stepProcesses(true).withKeepers().signalOthers(sig)
	case all || !isScript:
		spared{}.withKeepers().signalOthers(sig)
	case !hasSteps && (j.steps == nil || !j.order.GetLaunch().GetSlurm().GetStrict()):
		script, keepers := j.script(), spared{}.withKeepers()
		for _, member := range procfs.Descendants(os.Getpid()) {
			if member.PID != j.process.pid && member.PID != script.PID && !keepers[member.Session] &&
				(member.PID != j.host.pid || !j.host.runs()) {
				procfs.Signal(member, sig)
			}
		}
	}
}

// script returns the process of the job's script; the caller holds mu. In a container it is the first process's child.
func (j *job) script() procfs.Stat {
	if j.contained() {
		if below := procfs.Descendants(j.process.pid); len(below) > 0 {
			return below[0]
		}
	}
	return procfs.Stat{PID: j.process.pid, Start: j.process.start}
}

// withKeepers also spares the processes that hold the job's containers. Only the job's end concerns them.
func (s spared) withKeepers() spared {
	for _, member := range procfs.Descendants(os.Getpid()) {
		if member.Session != member.PID || member.Parent != os.Getpid() {
			continue
		}
		if name, _ := os.ReadFile("/proc/" + strconv.Itoa(member.PID) + "/comm"); string(name) == containerlink.KeeperName+"\n" {
			s[member.PID] = true
		}
	}
	return s
}

// signalThroughLeader has the step manager of a heterogeneous job signal the tasks in this component. No answer can reach
// a shim, so it repeats the message for as long as the manager recognizes a repetition.
func (j *job) signalThroughLeader(sig unix.Signal) {
	message := &wire.StepMessage{
		Job: uint64(j.attempt.Job), Attempt: j.attempt.Number, Manager: true, Caller: rand.Text(), Number: 1,
		Body: &wire.StepBody{Kind: &wire.StepBody_Order{Order: &wire.StepOrder{Signal: int32(sig), Job: uint64(j.attempt.Job)}}},
	}
	for delay := steplink.Beat; delay < steplink.CallerTimeout/2; delay *= 2 {
		j.agent.Post(message)
		time.Sleep(delay)
	}
}
