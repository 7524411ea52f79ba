package shim

import (
	"crypto/rand"
	"os"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/containerlink"
	"github.com/rowelhq/rowel/core/agent/internal/procfs"
	"github.com/rowelhq/rowel/core/agent/internal/steplink"
	"github.com/rowelhq/rowel/core/wire"
)

// spared is the processes that a signal for the job leaves out. Tasks get their signals from srun or their host, and must not
// get them twice.
type spared struct {
	roots map[int]bool // whose descendants are spared, by PID; the value says whether the process itself is too
	tasks []int        // in the cgroups of steps, which also have the tasks' orphans
}

// others returns the processes of a list that are not spared.
func (s spared) others(all []procfs.Stat) []procfs.Stat {
	below := withDescendants(all, func(p procfs.Stat) bool {
		_, isRoot := s.roots[p.Parent]
		return isRoot
	})
	for _, pid := range s.tasks {
		below[pid] = true
	}
	return slices.DeleteFunc(slices.Clone(all), func(p procfs.Stat) bool { return s.roots[p.PID] || below[p.PID] })
}

// withDescendants returns the PIDs of the matching processes of a list, and of their descendants in it.
func withDescendants(all []procfs.Stat, matches func(procfs.Stat) bool) map[int]bool {
	children, found := map[int][]int{}, map[int]bool{}
	var queue []int
	for _, p := range all {
		children[p.Parent] = append(children[p.Parent], p.PID)
		if matches(p) {
			queue = append(queue, p.PID)
		}
	}
	for ; len(queue) > 0; queue = queue[1:] {
		if pid := queue[0]; !found[pid] {
			found[pid] = true
			queue = append(queue, children[pid]...)
		}
	}
	return found
}

// stepProcesses returns the tasks, srun and the host, if they run here; the caller holds mu.
func (j *job) stepProcesses(spareHost bool) spared {
	s := spared{roots: map[int]bool{}}
	if j.order.GetHost() {
		s.roots[j.process.pid] = spareHost
	} else if j.host.runs() {
		s.roots[j.host.pid] = spareHost
	}
	if all := j.process.members; all.hasGroup() {
		s.tasks = all.steps.Tasks()
	}
	if j.steps != nil {
		j.steps.mu.Lock()
		defer j.steps.mu.Unlock()
		for _, pid := range j.steps.callers {
			s.roots[pid] = true
		}
	}
	return s
}

// terminate begins to end the job's processes; the caller holds mu. A host passes SIGTERM on to its tasks. If its node
// fails, it gets SIGPWR instead, so that it knows why before any task ends.
func (j *job) terminate(why core.JobReport) {
	if j.steps != nil {
		j.steps.Stop(why, j.cause)
	}
	tellsHost := j.order.GetHost() && why.State == core.JobNodeFail && !j.process.hasExited()
	if tellsHost {
		procfs.Signal(procfs.Stat{PID: j.process.pid, Start: j.process.start}, unix.SIGPWR)
	}
	j.process.terminate(j.killWait, j.stepProcesses(tellsHost))
	j.sessions.Signal(unix.SIGTERM)
	j.sessions.Signal(unix.SIGCONT)
}

// signal sends a signal to the job's script, to its steps, or to all its processes. Without a step manager, a
// script's steps are the programs that it runs. A job's command that is no script is always signalled.
func (j *job) signal(sig unix.Signal, scope wire.SignalScope) {
	j.mu.Lock()
	defer j.mu.Unlock()
	switch {
	case j.process != nil:
		j.deliver(sig, scope)
	case j.starting && len(j.early) < maxEarlySignals:
		j.early = append(j.early, func() { j.deliver(sig, scope) })
	}
}

const maxEarlySignals = 64

// deliver is signal for a caller that holds mu, once the job has a process.
func (j *job) deliver(sig unix.Signal, scope wire.SignalScope) {
	if j.info.Spec.On().HetOffset > 0 { // it has no script, and no processes but those of steps
		if scope != wire.SignalScope_SIGNAL_SCOPE_SCRIPT {
			go j.signalThroughLeader(sig)
		}
		return
	}
	isScript, all := len(j.payload.Script) > 0, scope == wire.SignalScope_SIGNAL_SCOPE_ALL
	targets := j.process.members.list()
	script := j.scriptAmong(targets)
	if isScript && scope == wire.SignalScope_SIGNAL_SCOPE_SCRIPT {
		if at := slices.IndexFunc(targets, func(p procfs.Stat) bool { return p.PID == script }); at >= 0 {
			j.process.members.signal(targets[at:at+1], sig)
		}
		return
	}
	hasSteps := j.steps != nil && j.steps.Signal(sig)
	switch {
	case all && sig == unix.SIGKILL:
	case (all || !isScript) && hasSteps:
		targets = withoutKeepers(j.stepProcesses(true).others(targets))
	case all || !isScript:
		targets = withoutKeepers(targets)
	case j.steps == nil:
		targets = slices.DeleteFunc(withoutKeepers(targets), func(p procfs.Stat) bool {
			isHost := p.PID == j.host.pid && j.host.runs()
			return p.PID == j.process.pid || p.PID == script || isHost
		})
	default:
		return
	}
	j.process.members.signal(targets, sig)
}

// scriptAmong returns the PID of the job's script; the caller holds mu. In a container it is the first process's child.
func (j *job) scriptAmong(all []procfs.Stat) int {
	at := slices.IndexFunc(all, func(p procfs.Stat) bool { return p.Parent == j.process.pid })
	if at >= 0 && j.contained() {
		return all[at].PID
	}
	return j.process.pid
}

// withoutKeepers leaves out the processes that hold the job's containers. Only the job's end concerns them.
func withoutKeepers(all []procfs.Stat) []procfs.Stat {
	keepers := map[int]bool{}
	for _, p := range all {
		if p.Session == p.PID && p.Parent == os.Getpid() {
			name, _ := os.ReadFile("/proc/" + strconv.Itoa(p.PID) + "/comm")
			keepers[p.PID] = string(name) == containerlink.KeeperName+"\n"
		}
	}
	holders := withDescendants(all, func(p procfs.Stat) bool { return keepers[p.Session] })
	return slices.DeleteFunc(slices.Clone(all), func(p procfs.Stat) bool { return holders[p.PID] })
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
