package agent

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/adopt"
	"github.com/rowelhq/rowel/core/agent/internal/cgroupfs"
	"github.com/rowelhq/rowel/core/agent/internal/procfs"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/sdk/abi"
)

// usageMeter follows the processes of one attempt, without the shim's help.
type usageMeter struct {
	shim     int           // the parent of all its processes; 0: it has none yet
	group    cgroupfs.Job  // its Path is empty without cgroups
	began    time.Time     // when its first process started
	last     time.Duration // the CPU time of the processes in the last sample
	measured core.JobMeasurement
}

// add counts a sample. The CPU time of an orphan leaves the sum when it exits, which must not lower the total.
func (m *usageMeter) add(sample procfs.Usage) {
	cpu := sample.User + sample.System
	m.measured.CPUTime += max(cpu-m.last, 0)
	m.last, m.measured.MemoryBytes = cpu, max(m.measured.MemoryBytes, sample.RSS)
}

// measureUsageLoop samples the jobs until ctx is done: for their usage series, and for the next heartbeat while the
// leader wants that.
func (a *Agent) measureUsageLoop(ctx context.Context) {
	var meters map[spool.Attempt]*usageMeter
	defer a.series.keepOnly(nil)
	for v := &a.vitals; ; {
		meters = a.measureUsage(meters, v.usageWanted.Load() || len(a.cfg.GPUUsage) > 0) // the metrics show GPU usage
		a.series.keepOnly(meters)
		select {
		case <-ctx.Done():
			return
		case <-v.usageNews:
		case <-time.After(a.timing.usage):
		}
	}
}

// measureUsage takes one sample of every job, and returns the meters for the next. A job gets a series only when it
// is seen again, so a short one costs nothing.
func (a *Agent) measureUsage(before map[spool.Attempt]*usageMeter, publish bool) map[spool.Attempt]*usageMeter {
	measured, meters := &core.Measurements{At: time.Now()}, map[spool.Attempt]*usageMeter{}
	var started []*usageMeter
	for _, j := range a.registry.jobs() {
		m := before[j.attempt]
		if m == nil {
			m = &usageMeter{measured: core.JobMeasurement{Job: j.attempt.Job, Attempt: j.attempt.Number}}
		}
		meters[j.attempt] = m
		if m.shim == 0 && (publish || before[j.attempt] != nil) {
			m.shim, m.group, m.began = a.firstProcessOf(j.attempt)
		}
		if m.shim != 0 {
			started = append(started, m)
		}
	}
	for _, m := range started {
		attempt := spool.Attempt{Job: m.measured.Job, Number: m.measured.Attempt}
		sample := a.sample(attempt, m)
		m.add(sample)
		m.measured.GPU = a.gpuMeter.of(attempt).Latest
		measured.Jobs = append(measured.Jobs, m.measured)
		if before[attempt] != nil && sample.RSS > 0 { // without memory, its processes have just exited
			a.series.add(attempt, m.began, measured.At, sample, m.measured.GPU)
		}
	}
	if !publish {
		measured = nil
	}
	a.vitals.usage.Store(measured)
	return meters
}

// sample measures the processes of an attempt that has started.
func (a *Agent) sample(attempt spool.Attempt, m *usageMeter) procfs.Usage {
	sample := procfs.Measure(a.processesIn(attempt, m.shim, m.group))
	if sample.RSS > 0 && m.group.Path != "" && m.group.HasMemory() {
		sample.RSS = max(m.group.Memory().Held, 1)
	}
	return sample
}

// processesOf returns the processes of an attempt, or none unless its first one exists.
func (a *Agent) processesOf(attempt spool.Attempt) []int {
	shim, group, _ := a.firstProcessOf(attempt)
	if shim == 0 {
		return nil
	}
	return a.processesIn(attempt, shim, group)
}

// processesIn returns those of an attempt's cgroup or, without one, the descendants of its shim and its ssh sessions.
func (a *Agent) processesIn(attempt spool.Attempt, shim int, group cgroupfs.Job) []int {
	if group.Path != "" {
		return slices.DeleteFunc(group.Processes(), func(pid int) bool { return pid == shim }) // one of 0.6.0 has a thread there
	}
	pids := procfs.Trees([]int{shim})[0][1:]
	for _, process := range adopt.Load(a.spool, attempt, a.boot).Processes() {
		pids = append(pids, process.PID)
	}
	return pids
}

// firstProcessOf returns the parent, the cgroup and the start of that first process.
func (a *Agent) firstProcessOf(attempt spool.Attempt) (shim int, group cgroupfs.Job, began time.Time) {
	record, err := a.spool.Read(attempt)
	if err != nil || record.Process == nil {
		return 0, group, began
	}
	stat, err := procfs.Read(record.Process.PID)
	if err != nil || stat.Start != record.Process.Start || stat.Parent <= 1 {
		return 0, group, began
	}
	group = cgroupfs.JobOf(strconv.Itoa(stat.PID))
	if group.Path == cgroupfs.JobOf("self").Path { // this agent runs within a job
		group = cgroupfs.Job{}
	}
	return stat.Parent, group, time.Now().Add(-procfs.Age(stat.Start))
}

// runningJobs lists the node's jobs for health checks.
func (a *Agent) runningJobs() (jobs []abi.NodeJob) {
	for _, j := range a.registry.jobs() {
		job := abi.NodeJob{ID: uint64(j.attempt.Job), Attempt: j.attempt.Number}
		for _, device := range a.shares.of(j.attempt).GetDevices() {
			if device.GetName() == "gpu" {
				job.GPUs = append(job.GPUs, a.shares.devices.ToolID(device))
			}
		}
		jobs = append(jobs, job)
	}
	slices.SortFunc(jobs, func(a, b abi.NodeJob) int { return cmp.Or(cmp.Compare(a.ID, b.ID), cmp.Compare(b.Attempt, a.Attempt)) })
	return slices.CompactFunc(jobs, func(a, b abi.NodeJob) bool { return a.ID == b.ID }) // an older attempt is ending
}
