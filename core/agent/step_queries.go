package agent

import (
	"cmp"
	"context"
	"time"

	"github.com/prometheus/procfs"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/wire"
)

// stepQueryTimeout bounds the wait for a shim. The leader waits longer.
const stepQueryTimeout = 2 * time.Second

// answer passes the answer to a step query to the stream's sender.
func (c *session) answer(ctx context.Context, query *wire.StepQuery) {
	answer := c.agent.answerSteps(ctx, query)
	wire.RepairText(answer)
	chans.Send(ctx, c.answers, answer)
}

func (a *Agent) answerSteps(ctx context.Context, query *wire.StepQuery) *wire.StepAnswer {
	attempt := spool.Attempt{Job: core.JobID(query.GetJob()), Number: query.GetAttempt()}
	answer := &wire.StepAnswer{Request: query.GetRequest()}
	if query.GetAssignment() {
		answer.Assignment = assignmentOf(a.shares.of(attempt))
		return answer
	}
	if query.GetUsageSeries() {
		answer.UsageSeries = a.series.of(attempt)
		if query.GetWaits() {
			answer.Waits = waitsOf(a.processesOf(attempt))
		}
		if j := a.registry.find(attempt); j != nil && query.GetPaths() {
			ctx, cancel := context.WithTimeout(ctx, stepQueryTimeout)
			defer cancel()
			paths, _ := j.querySteps(ctx, &wire.StepQuery{Job: query.GetJob(), Attempt: query.GetAttempt(), Paths: true})
			answer.Waits = append(answer.Waits, paths.GetWaits()...)
		}
		return answer
	}
	var running []*wire.StepRecord
	var scriptMemory uint64
	if j := a.registry.find(attempt); j != nil {
		ctx, cancel := context.WithTimeout(ctx, stepQueryTimeout)
		defer cancel()
		got, err := j.querySteps(ctx, query)
		running, answer.Error, answer.Applied = got.GetSteps(), got.GetError(), got.GetApplied()
		answer.Failure, scriptMemory = got.GetFailure(), got.GetScriptMemoryBytes()
		if err != nil && (query.GetSignal() != nil || ctx.Err() != nil) { // otherwise the job is starting or ending
			answer.Error = err.Error()
		}
	} else if query.GetSignal().GetSignal() != 0 {
		answer.Error = "job " + attempt.Job.String() + " has no running steps"
	}
	if query.GetSignal() != nil {
		return answer
	}
	if query.GetFinished() { // read after the running ones, and listed before them: a step may end in between
		answer.Steps = a.records.unacknowledged(attempt)
	}
	answer.Steps = append(answer.Steps, running...)
	if query.GetBatch() {
		if r, err := a.spool.Read(attempt); err == nil && r.Process != nil && r.End == nil {
			usage := scriptUsage(r.Process.PID, a.processesOf(attempt), a.cfg.NodeName, a.gpuMeter.of(attempt), scriptMemory)
			answer.Steps = append(answer.Steps, &wire.StepRecord{
				Step: uint32(core.BatchStep), State: wire.FromState(core.JobRunning),
				Usage: usage,
			})
		}
	}
	return answer
}

func assignmentOf(share *wire.Share) *wire.NodeAssignment {
	if share == nil {
		return nil
	}
	assignment := &wire.NodeAssignment{Cpus: share.GetCpus()}
	for _, d := range share.GetDevices() {
		assignment.Devices = append(assignment.Devices, &wire.AssignedDevice{Name: d.GetName(), Type: d.GetType(), Index: d.GetIndex()})
	}
	return assignment
}

// scriptUsage measures a batch script with its descendants, except for srun and the tasks that it runs. peakMemory is
// that of its cgroup, or 0.
func scriptUsage(pid int, ofJob []int, node string, gpus spool.GPUUsage, peakMemory uint64) *wire.StepUsage {
	var tree []procfs.ProcStat
	children := map[int][]procfs.ProcStat{}
	for _, member := range ofJob {
		process, err := procfs.NewProc(member)
		if err != nil {
			continue // it has exited
		}
		switch stat, err := process.Stat(); {
		case err != nil: // it has exited
		case stat.PID == pid:
			tree = append(tree, stat)
		case stat.Comm != "srun" && stat.Comm != "rowel":
			children[stat.PPID] = append(children[stat.PPID], stat)
		}
	}
	if len(tree) == 0 {
		return nil
	}
	const tick = 10 * time.Millisecond // USER_HZ is 100 on every Linux platform
	usage, resident := core.StepUsage{MaxRSSNode: node, Tasks: 1}, uint64(0)
	counters := core.Counters{Joules: uint64(gpus.Joules)}
	for i := 0; i < len(tree); i++ {
		stat := tree[i]
		tree = append(tree, children[stat.PID]...)
		delete(children, stat.PID) // a reused PID could form a cycle
		usage.UserTime += time.Duration(int(stat.UTime)+stat.CUTime) * tick
		usage.SystemTime += time.Duration(int(stat.STime)+stat.CSTime) * tick
		resident += uint64(stat.ResidentMemory())
		if process, err := procfs.NewProc(stat.PID); err == nil {
			status, _ := process.NewStatus() // zero if it has exited, like the next
			io, _ := process.IO()
			usage.MaxRSS = max(usage.MaxRSS, status.VmHWM)
			counters.ReadBytes += io.RChar
			counters.WrittenBytes += io.WChar
		}
	}
	usage.MaxRSS = cmp.Or(peakMemory, max(usage.MaxRSS, resident))
	usage.TotalRSS = usage.MaxRSS
	usage.GPUMemory, usage.GPUUtilization = gpus.Peak.OfTask(gpus.Latest, 0, node)
	usage.SetCounters(counters, 0, node)
	return wire.FromStepUsage(usage)
}
