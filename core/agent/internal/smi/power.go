package smi

import "slices"

// die is the power reading of an AMD GPU. An MI250 has two GPUs, and reports the power of both on its primary one.
type die struct {
	device    *device
	watts     amount
	secondary bool
}

// setDiePower stores the readings of GPUs in bus order, and gives each secondary die half of its neighbour's.
func setDiePower(dies []die) {
	paired := make([]bool, len(dies))
	for i, d := range dies {
		if !d.secondary {
			continue
		}
		for _, primary := range []int{i - 1, i + 1} {
			exists := primary >= 0 && primary < len(dies)
			if exists && !paired[primary] && !dies[primary].secondary {
				paired[primary] = true
				dies[primary].watts.value /= 2
				dies[i].watts = dies[primary].watts
				break
			}
		}
	}
	for _, d := range dies {
		if d.watts.known {
			d.device.watts = d.watts
		}
	}
}

// wattsOf returns a job's part of the power of its GPUs.
func (s *Sample) wattsOf(job Job, jobs []Job) (watts float64) {
	for _, d := range s.devices {
		if len(d.instances) > 0 {
			watts += d.instanceWatts(job, jobs)
		}
	}
	for _, gpu := range job.GPUs {
		if d := s.find(gpu.Vendor, gpu.ID); d != nil && len(d.instances) == 0 {
			watts += d.watts.value / countJobs(jobs, func(j Job) bool { return slices.Contains(j.GPUs, gpu) })
		}
	}
	return watts
}

// instanceWatts divides a card's power among its MIG instances by their size. nvidia-smi does not print their UUIDs, so
// an instance belongs to the jobs that have a process on it.
func (d *device) instanceWatts(job Job, jobs []Job) (watts float64) {
	var total float64
	for _, in := range d.instances {
		total += in.multiprocessors
	}
	for _, in := range d.instances {
		uses := func(j Job) bool {
			return slices.ContainsFunc(j.PIDs, func(pid int) bool { return slices.Contains(in.pids, pid) })
		}
		if uses(job) {
			watts += d.watts.value * in.multiprocessors / total / countJobs(jobs, uses)
		}
	}
	return watts
}

func countJobs(jobs []Job, matches func(Job) bool) (n float64) {
	for _, job := range jobs {
		if matches(job) {
			n++
		}
	}
	return n
}
