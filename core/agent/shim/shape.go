package shim

import (
	"fmt"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// describeShape returns how a job is laid out over its nodes and how it was queued, as
// names of variables and their values. What was not asked for is not there, as in Slurm.
func describeShape(job *core.Job) [][2]string {
	spec, nodes := job.Spec, uint32(len(job.Placements))
	cpus, tasks := make([]uint32, nodes), make([]uint32, nodes)
	for i, placement := range job.Placements {
		cpus[i] = placement.CPUs
		tasks[i] = spec.Tasks / nodes
		if uint32(i) < spec.Tasks%nodes {
			tasks[i]++
		}
	}
	shape := [][2]string{
		{"JOB_CPUS_PER_NODE", repeated(cpus)},
		{"TASKS_PER_NODE", repeated(tasks)},
		{"JOB_GID", number(uint64(spec.GID))},
		{"RESTART_COUNT", number(uint64(core.RestartCount(job.Attempt)))},
	}
	for _, asked := range [][2]string{{"JOB_ACCOUNT", spec.Account}, {"JOB_QOS", spec.QOS}, {"JOB_RESERVATION", spec.On().Reservation}} {
		if asked[1] != "" {
			shape = append(shape, asked)
		}
	}
	if perNode := spec.On().TasksPerNode; perNode > 0 {
		shape = append(shape, [2]string{"NTASKS_PER_NODE", number(uint64(perNode))})
	}
	return shape
}

// repeated writes a number for each node, equal neighbours together: "4(x2),3".
func repeated(counts []uint32) string {
	var parts []string
	for i := 0; i < len(counts); {
		end := i + 1
		for end < len(counts) && counts[end] == counts[i] {
			end++
		}
		part := number(uint64(counts[i]))
		if end-i > 1 {
			part += fmt.Sprintf("(x%d)", end-i)
		}
		parts, i = append(parts, part), end
	}
	return strings.Join(parts, ",")
}

// submitDirectory returns where the job was submitted from: its working directory may be
// another.
func submitDirectory(job *core.Job, submitted []string) string {
	for _, variable := range submitted {
		if directory, ok := strings.CutPrefix(variable, "SLURM_SUBMIT_DIR="); ok {
			return directory
		}
	}
	return job.Spec.WorkDir
}
