package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/checkup"
	"github.com/rowelhq/rowel/core/agent/internal/smi"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/internal/program"
	"github.com/rowelhq/rowel/core/internal/retry"
)

const defaultGPUUsageInterval = 10 * time.Second

// gpuMeter holds the GPU usage and the energy of the running jobs.
type gpuMeter struct {
	busy atomic.Bool // a command has not exited; those that hang in the driver must not pile up

	mu   sync.Mutex // guards jobs and rapl, and keeps a file from being written after its job's end
	jobs map[spool.Attempt]spool.GPUUsage
	rapl []raplZone

	sampledAt time.Time // only measureGPUsLoop uses it
}

func (m *gpuMeter) of(attempt spool.Attempt) spool.GPUUsage {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.jobs[attempt]
}

// builtInMeters returns the names of the built-in commands that measure this machine's GPUs.
func builtInMeters(commands []checkup.Command) (names []string) {
	for _, c := range commands {
		if c.Name == core.BuiltInCommandPrefix+"nvidia-smi" || c.Name == core.BuiltInCommandPrefix+"amd-smi" {
			names = append(names, c.Name)
		}
	}
	return names
}

// measureGPUsLoop samples the jobs' GPUs and energy until ctx is done.
func (a *Agent) measureGPUsLoop(ctx context.Context) {
	a.gpuMeter.sampledAt = time.Now()
	for failing := false; a.measuresGPUsOrEnergy(); {
		if !retry.Sleep(ctx, cmp.Or(a.cfg.GPUUsageInterval, defaultGPUUsageInterval)) {
			return
		}
		err := a.measureGPUs(ctx)
		if err != nil && !failing && ctx.Err() == nil {
			a.logger.Warn("GPU usage not measured", "error", err)
		}
		failing = err != nil
	}
}

func (a *Agent) measuresGPUsOrEnergy() bool { return len(a.cfg.GPUUsage)+len(a.gpuMeter.rapl) > 0 }

func (a *Agent) measureGPUs(ctx context.Context) (err error) {
	attempts, jobs := a.gpuJobs() // first: a job that starts later must not get its predecessor's usage
	var sample smi.Sample
	if len(jobs) > 0 {
		sample, err = a.sampleGPUs(ctx)
	}
	m, gpus, running := &a.gpuMeter, sample.Attribute(jobs), a.registry.jobs()
	seconds := time.Since(m.sampledAt).Seconds()
	m.sampledAt = time.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.shareEnergy()
	for _, j := range running {
		i := slices.Index(attempts, j.attempt)
		if a.shares.of(j.attempt) == nil || i < 0 && len(m.rapl) == 0 {
			continue
		}
		usage := a.gpuUsageSoFar(j.attempt)
		if i >= 0 {
			usage.Add(gpus[i].Total)
			usage.Processes, usage.Unlisted = gpus[i].Processes, gpus[i].Unlisted
			usage.Joules += gpus[i].Watts * seconds
		}
		m.jobs[j.attempt] = usage
		err = errors.Join(err, a.spool.WriteGPUUsage(j.attempt, usage))
	}
	return err
}

// gpuUsageSoFar includes what an earlier agent process measured; the caller holds the meter's mu.
func (a *Agent) gpuUsageSoFar(attempt spool.Attempt) spool.GPUUsage {
	if usage, known := a.gpuMeter.jobs[attempt]; known || !a.measuresGPUsOrEnergy() {
		return usage
	}
	return spool.ReadGPUUsage(a.spool.RecordPath(attempt))
}

// finalGPUUsage returns the record of an attempt that has released its share.
func (a *Agent) finalGPUUsage(attempt spool.Attempt) (_ core.GPUUsage, joules uint64) {
	a.gpuMeter.mu.Lock()
	defer a.gpuMeter.mu.Unlock()
	defer delete(a.gpuMeter.jobs, attempt)
	a.gpuMeter.shareEnergy()
	usage := a.gpuUsageSoFar(attempt)
	return usage.Peak, uint64(math.Round(usage.Joules))
}

// gpuJobs lists the attempts that have GPUs and processes.
func (a *Agent) gpuJobs() (attempts []spool.Attempt, jobs []smi.Job) {
	for _, running := range a.runningJobs() {
		attempt, job := spool.Attempt{Job: core.JobID(running.ID), Number: running.Attempt}, smi.Job{}
		for _, device := range a.shares.of(attempt).GetDevices() {
			if next := len(job.GPUs); device.GetName() == core.GresGPU && next < len(running.GPUs) {
				job.GPUs = append(job.GPUs, smi.GPU{Vendor: device.GetVendor(), ID: running.GPUs[next]})
			}
		}
		if len(job.GPUs) == 0 {
			continue
		}
		job.PIDs = a.processesOf(attempt)
		if len(job.PIDs) > 0 {
			attempts, jobs = append(attempts, attempt), append(jobs, job)
		}
	}
	return attempts, jobs
}

// sampleGPUs runs the commands. After an error, the sample has the figures of the others.
func (a *Agent) sampleGPUs(ctx context.Context) (sample smi.Sample, failures error) {
	for _, c := range a.cfg.Commands {
		if !slices.Contains(a.cfg.GPUUsage, c.Name) {
			continue
		}
		if a.gpuMeter.busy.Swap(true) {
			return sample, errors.Join(failures, fmt.Errorf("command %s not started: an earlier run has not exited", c.Name))
		}
		command := program.Command(c)
		result := command.Run(ctx, program.Call{Finally: func() { a.gpuMeter.busy.Store(false) }})
		if failure := result.Failure(); failure != "" {
			failures = errors.Join(failures, fmt.Errorf("command %s: %s", c.Name, failure))
		} else if err := sample.Add(result.Stdout); err != nil {
			failures = errors.Join(failures, fmt.Errorf("command %s: %w", c.Name, err))
		}
	}
	return sample, failures
}
