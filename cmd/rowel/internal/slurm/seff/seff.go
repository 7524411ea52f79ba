// Package seff implements Slurm's seff, which compares a job's usage with its allocation.
package seff

import (
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmjob"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// exitNotFound is the exit code of Slurm's seff for an unknown job.
const exitNotFound = 2

// Command returns the command "rowel seff".
func Command(now command.Clock) *cli.Command {
	return &cli.Command{
		Name:      "seff",
		Category:  command.CategorySlurm,
		Usage:     "show the CPU and memory efficiency of a finished job",
		ArgsUsage: "JOB",
		Description: command.Manual(`Compares the CPU time and peak memory of a job with its allocation.
The memory is that of its batch script or of its largest step, whichever is higher.`,
			"rowel seff 7", command.ExitDone, command.ExitSlurmFailed, "2 the job does not exist", command.ExitUnavailable),
		Flags: remote.Flags(
			&cli.BoolFlag{Name: "debug", Aliases: []string{"d"}, Usage: "first print the figures in seconds and KiB"},
			&cli.BoolFlag{Name: "archive", Usage: "read the PostgreSQL archive"},
		),
		Before: command.Args(1, 1),
		Action: func(c *cli.Context) error {
			ref, err := jobflag.ParseRef(c.Args().First())
			if err != nil {
				return err
			}
			return remote.Do(c, func(from *client.Client) error { return run(c, from, ref, now()) })
		},
	}
}

func run(c *cli.Context, from *client.Client, ref core.JobRef, now time.Time) error {
	archive := c.Bool("archive")
	jobs, _, err := from.History(c.Context, client.HistoryFilter{
		IDs: []core.JobID{ref.ID}, Limit: core.MaxArrayElements, Archive: archive,
	})
	if err != nil {
		return err
	}
	// An array's ID is also the ID of one of its elements, and a heterogeneous job's that of its leader.
	at := slices.IndexFunc(jobs, func(j *core.Job) bool {
		return jobflag.RefersTo(ref, j) && (ref.Index != nil || ref.Offset != nil || j.ID == ref.ID)
	})
	if at < 0 {
		fmt.Fprintln(c.App.ErrWriter, "Job not found.")
		return command.ExitWith(exitNotFound)
	}
	list, err := remote.Steps(c, from, jobs[at:at+1], client.StepFilter{Archive: archive})
	if err != nil {
		return err
	}
	settings, err := from.SlurmSettings(c.Context)
	if err != nil {
		return err
	}
	e := measure(jobs[at], list.Steps, now)
	if c.Bool("debug") {
		fmt.Fprintf(c.App.Writer, "Slurm data: JobID Ncpus Nnodes Reqmem Cput Walltime Mem\n"+
			"Slurm data: %d %d %d %d %.0f %.0f %d\n\n",
			e.job.ID, e.cpus, e.nodes, e.allocatedMemory>>10, e.cpuTime.Seconds(), e.elapsed.Seconds(), e.usedMemory>>10)
	}
	_, err = io.WriteString(c.App.Writer, e.summary(settings.Name())+e.usage())
	return err
}

// efficiency holds the figures of one job.
type efficiency struct {
	job                         *core.Job
	cpus, nodes                 uint64 // at least 1
	cpuTime, elapsed            time.Duration
	usedMemory, allocatedMemory uint64 // bytes
}

func measure(job *core.Job, steps []core.Step, now time.Time) efficiency {
	allocated := slurmfmt.Allocated(job)
	e := efficiency{
		job: job, cpus: max(allocated.CPUs, 1), nodes: max(allocated.Nodes, 1),
		elapsed: job.Accounted(now), allocatedMemory: allocated.MemoryMiB << 20,
	}
	e.cpuTime, e.usedMemory = view.UsageOf(job, view.StepRecords(job, steps))
	e.cpuTime = e.cpuTime.Round(time.Second)
	return e
}

func (e efficiency) summary(clusterName string) string {
	j := e.job
	text := fmt.Sprintf("Job ID: %d\n", j.ID)
	if j.ArrayID != 0 {
		text += "Array Job ID: " + j.DisplayID() + "\n"
	}
	text += fmt.Sprintf("Cluster: %s\nUser/Group: %s/%s\nState: %s",
		clusterName, view.Printable(j.Spec.User), slurmfmt.GroupName(j.Spec.GID), j.State)
	if j.State.Terminal() {
		text += fmt.Sprintf(" (exit code %d)", slurmjob.Of(j).Exit().Code)
	}
	if e.cpus == 1 {
		return text + "\nCores: 1\n"
	}
	return text + fmt.Sprintf("\nNodes: %d\nCores per node: %d\n", e.nodes, e.cpus/e.nodes)
}

func (e efficiency) usage() string {
	if e.job.State == core.JobPending {
		return "Efficiency not available: the job is PENDING.\n"
	}
	coreTime := e.elapsed * time.Duration(e.cpus)
	share := size(e.allocatedMemory/e.nodes) + "/node"
	if e.job.Spec.MemPerCPU > 0 {
		share = size(e.allocatedMemory/e.cpus) + "/core"
	}
	text := fmt.Sprintf(`CPU Utilized: %s
CPU Efficiency: %.2f%% of %s core-walltime
Job Wall-clock time: %s
Memory Utilized: %s
Memory Efficiency: %.2f%% of %s (%s)
`, notation.Duration(e.cpuTime), percent(e.cpuTime, coreTime), notation.Duration(coreTime),
		notation.Duration(e.elapsed),
		size(e.usedMemory), percent(e.usedMemory, e.allocatedMemory), size(e.allocatedMemory), share)
	text += gpuUsage(e.job)
	if !e.job.State.Terminal() {
		text += "WARNING: the job has not finished, so its usage is incomplete.\n"
	}
	return text
}

// gpuUsage returns the lines about a job's GPUs, if they were measured.
func gpuUsage(job *core.Job) (text string) {
	var milliGPUs uint64
	for i, on := range job.Placements {
		if unused := i > 0 && on.Usage == (core.Usage{}); on.GPU.HasPercent || unused {
			milliGPUs += on.MilliGPUs()
		}
	}
	used := job.GPUUsage()
	if used.HasPercent {
		text = fmt.Sprintf("GPU Efficiency: %.2f%% of %g GPUs\n", percent(10*uint64(used.MeanPercent), milliGPUs), float64(milliGPUs)/1000)
	}
	if used.HasMemory {
		text += "GPU Memory Utilized: " + size(uint64(used.MemoryMiB)<<20) + "\n"
	}
	return text
}

func percent[N uint64 | time.Duration](part, whole N) float64 {
	if whole == 0 {
		return 0
	}
	return 100 * float64(part) / float64(whole)
}

// size formats bytes with two decimals in the largest unit that is not larger than the value.
func size(bytes uint64) string {
	if bytes == 0 {
		return "0.00 MB"
	}
	value, unit := float64(bytes)/1024, 0
	for ; value >= 1024; unit++ {
		value /= 1024
	}
	return fmt.Sprintf("%.2f %cB", value, "KMGTPE"[unit])
}
