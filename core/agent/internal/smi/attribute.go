package smi

import (
	"cmp"
	"math"
	"slices"

	"github.com/rowelhq/rowel/core"
)

// GPU names a device as its vendor's tool does.
type GPU struct {
	Vendor string // empty: unknown
	ID     string // a number or UUID
}

// Job is what a job has on the node.
type Job struct {
	GPUs []GPU
	PIDs []int
}

// Usage is a job's part of a sample.
type Usage struct {
	Total     core.GPUUsage         // a figure is known only if it is for all of the job's GPUs
	Processes map[int]core.GPUUsage // by PID
	Unlisted  map[int]core.GPUUsage // by position among the job's GPUs: those whose processes are not listed
	Watts     float64               // the jobs on a GPU or MIG instance share its power equally
}

// Attribute returns the usage of each of the node's jobs.
func (s *Sample) Attribute(jobs []Job) []Usage {
	users := map[GPU][]Job{}
	for _, job := range jobs {
		for _, gpu := range job.GPUs {
			users[gpu] = append(users[gpu], job)
		}
	}
	usage := make([]Usage, len(jobs))
	for i, job := range jobs {
		usage[i] = s.ofJob(job, users)
		usage[i].Watts = s.wattsOf(job, jobs)
	}
	return usage
}

func (s *Sample) ofJob(job Job, users map[GPU][]Job) Usage {
	u := Usage{Processes: map[int]core.GPUUsage{}, Unlisted: map[int]core.GPUUsage{}}
	hasPercent, hasMemory := true, true
	for position, gpu := range job.GPUs {
		d := s.find(gpu.Vendor, gpu.ID)
		if d == nil {
			return s.byProcess(job)
		}
		part := d.attribute(job, users[gpu], u.Processes)
		if d.processes == nil {
			u.Unlisted[position] = part
		}
		u.Total, hasPercent, hasMemory = u.Total.Plus(part), hasPercent && part.HasPercent, hasMemory && part.HasMemory
	}
	u.Total = usageOf(amount{float64(u.Total.Percent), hasPercent}, amount{float64(u.Total.MemoryMiB), hasMemory})
	return u
}

// byProcess serves a job whose GPUs the tools do not name, such as MIG instances.
func (s *Sample) byProcess(job Job) Usage {
	u := Usage{Processes: map[int]core.GPUUsage{}}
	for _, d := range s.devices {
		for _, pid := range job.PIDs {
			if p := d.processes[pid]; p != nil {
				part := usageOf(p.percent, p.mib)
				u.Total, u.Processes[pid] = u.Total.Plus(part), u.Processes[pid].Plus(part)
			}
		}
	}
	return u
}

// attribute returns the usage of one of the device's users, and adds that of its processes to byPID.
func (d *device) attribute(job Job, users []Job, byPID map[int]core.GPUUsage) core.GPUUsage {
	var ofJobs int
	var exact, outside float64 // the percentages of all processes, and of those outside the jobs
	percent, mib := amount{known: d.percent.known}, amount{known: d.processes != nil}
	for pid, p := range d.processes {
		exact, percent.known = exact+p.percent.value, percent.known || p.percent.known
		if slices.ContainsFunc(users, func(user Job) bool { return slices.Contains(user.PIDs, pid) }) {
			ofJobs++
		} else {
			outside += p.percent.value
		}
	}
	for _, pid := range job.PIDs {
		if p := d.processes[pid]; p != nil {
			own := amount{p.percent.value, percent.known}
			if exact == 0 {
				own.value = d.percent.value / float64(ofJobs)
			}
			percent.value, mib = percent.value+own.value, amount{mib.value + p.mib.value, mib.known && p.mib.known}
			byPID[pid] = byPID[pid].Plus(usageOf(own, p.mib))
		}
	}
	// The job's work may be hidden, as in an MPS server or behind a PID namespace. It must not look idle then.
	if percent.value == 0 && (outside > 0 || ofJobs == 0 && d.percent.value > 0) {
		percent.known = false
	}
	if len(users) == 1 {
		return usageOf(cmp.Or(d.percent, percent), cmp.Or(d.mib, mib))
	}
	return usageOf(percent, mib)
}

func usageOf(percent, mib amount) (u core.GPUUsage) {
	if percent.known {
		u.HasPercent, u.Percent = true, uint32(math.Round(min(percent.value, math.MaxUint32)))
	}
	if mib.known {
		u.HasMemory, u.MemoryMiB = true, uint32(math.Round(min(mib.value, math.MaxUint32)))
	}
	return u
}
