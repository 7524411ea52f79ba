// Package jobenv describes a job to the site's programs with Slurm's variables: to prologs, epilogs and the mail program.
package jobenv

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
)

// UnlimitedRunTime stands in for the time limit of a job without one in SLURM_JOB_END_TIME, as in Slurm.
const UnlimitedRunTime = 365 * 24 * time.Hour

// Variables is a list of NAME=value.
type Variables []string

// Set adds SLURM_NAME, unless its value is empty.
func (v *Variables) Set(name string, value any) {
	if text := fmt.Sprint(value); text != "" {
		*v = append(*v, "SLURM_"+name+"="+text)
	}
}

// Of returns the variables that all these programs get.
func Of(job *core.Job, cluster string) (v Variables) {
	spec, on := job.Spec, job.Spec.On()
	v.Set("CLUSTER_NAME", cluster)
	v.Set("JOB_ID", job.ID)
	v.Set("JOBID", job.ID)
	v.Set("JOB_NAME", spec.LaunchName())
	v.Set("JOB_USER", spec.User)
	v.Set("UID", spec.UID)
	v.Set("JOB_UID", spec.UID)
	v.Set("JOB_GID", spec.GID)
	v.Set("JOB_ACCOUNT", spec.Account)
	v.Set("JOB_QOS", spec.QOS)
	v.Set("JOB_PARTITION", spec.Partition)
	v.Set("JOB_RESERVATION", on.Reservation)
	v.Set("JOB_COMMENT", spec.Comment)
	v.Set("WCKEY", on.WCKey)
	v.Set("JOB_CONSTRAINTS", on.Constraint)
	v.Set("JOB_LICENSES", on.Licenses)
	v.Set("JOB_NTASKS", spec.Tasks)
	v.Set("JOB_RESTART_COUNT", job.Restarts())
	v.Set("JOB_WORK_DIR", spec.WorkDir)
	if !job.Interactive {
		for _, file := range [][2]string{{"STDIN", cmp.Or(on.Input, os.DevNull)}, {"STDOUT", spec.Output}, {"STDERR", spec.Error}} {
			if file[1] != "" && !filepath.IsAbs(file[1]) {
				file[1] = filepath.Join(spec.WorkDir, file[1])
			}
			v.Set("JOB_"+file[0], file[1])
		}
	}
	v.setSharing(job)
	v.setAllocation(job)
	v.setFamily(job)
	return v
}

func (v *Variables) setSharing(job *core.Job) {
	oversubscribe, exclusive := "OK", "NO"
	switch on := job.Spec.On(); {
	case on.Oversubscribe || job.PlacedBy().JobsPerCPU > 0:
		oversubscribe = "YES"
	case job.Spec.Exclusive:
		oversubscribe, exclusive = "NO", "NODE"
	case on.ExclusiveUser:
		oversubscribe, exclusive = "USER", "USER"
	case on.ExclusiveTopology:
		oversubscribe, exclusive = "TOPO", "TOPO"
	}
	v.Set("JOB_OVERSUBSCRIBE", oversubscribe)
	v.Set("JOB_EXCLUSIVE", exclusive)
	v.Set("JOB_CORE_SPEC_COUNT", 0) // no job can reserve cores for the system
	v.Set("JOB_CORE_SPEC_TYPE", "cores")
}

func (v *Variables) setAllocation(job *core.Job) {
	if len(job.Placements) == 0 {
		return
	}
	names, cpus := make([]string, len(job.Placements)), make([]uint32, len(job.Placements))
	for i, placement := range job.Placements {
		names[i], cpus[i] = placement.Node, placement.CPUs
	}
	nodes := core.FoldHostsInOrder(names)
	v.Set("JOB_NODELIST", nodes)
	v.Set("NODELIST", nodes)
	v.Set("JOB_NUM_NODES", len(names))
	v.Set("JOB_CPUS_PER_NODE", core.FoldCounts(cpus))
	end := job.StartedAt.Add(UnlimitedRunTime)
	if limit := job.Spec.TimeLimit; limit != core.Unlimited {
		end = job.StartedAt.Add(limit + job.Paused().Earlier)
	}
	v.Set("JOB_START_TIME", job.StartedAt.Unix())
	v.Set("JOB_END_TIME", cmp.Or(job.EndedAt, end).Unix())
}

// setFamily describes the array or heterogeneous job that a job belongs to.
func (v *Variables) setFamily(job *core.Job) {
	if leader := job.HetLeader(); leader != 0 {
		for _, kind := range []string{"HET", "PACK"} {
			v.Set(kind+"_JOB_ID", leader)
			v.Set(kind+"_JOB_OFFSET", job.Spec.On().HetOffset)
		}
	}
	if job.ArrayID == 0 {
		return
	}
	v.Set("ARRAY_JOB_ID", job.ArrayID)
	v.Set("ARRAY_TASK_ID", job.ArrayIndex)
	if array := job.Spec.Array; array != nil && !array.Indices.Empty() {
		ranges, step := array.Indices.Ranges(), uint32(1)
		if len(ranges) == 1 {
			step = ranges[0].Step
		}
		v.Set("ARRAY_TASK_COUNT", array.Indices.Len())
		v.Set("ARRAY_TASK_MIN", array.Indices.First())
		v.Set("ARRAY_TASK_MAX", ranges[len(ranges)-1].Last)
		v.Set("ARRAY_TASK_STEP", step)
	}
}

// Status returns an exit code and a signal as wait(2) gives them.
func Status(code, signal int32) uint32 { return uint32(code<<8 | signal) }

// Exit returns the variables of a job that has ended. Derived is the highest Status of its steps.
func Exit(status, derived uint32) (v Variables) {
	v.Set("JOB_EXIT_CODE", status)
	v.Set("JOB_EXIT_CODE2", fmt.Sprintf("%d:%d", status>>8, status&0xff))
	v.Set("JOB_DERIVED_EC", derived)
	return v
}

// SlurmConf returns the value of SLURM_CONF that Slurm's daemons would pass on. Programs find their own files beside it.
func SlurmConf() string { return cmp.Or(os.Getenv("SLURM_CONF"), "/etc/slurm/slurm.conf") }

// Merge joins lists of variables. The first with a name wins.
func Merge(lists ...[]string) (all []string) {
	seen := map[string]bool{}
	for _, list := range lists {
		for _, variable := range list {
			if name, _, _ := strings.Cut(variable, "="); !seen[name] {
				all, seen[name] = append(all, variable), true
			}
		}
	}
	return all
}
