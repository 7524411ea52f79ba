package core

import (
	"cmp"
	"strings"
	"time"
)

// Elapsed is Ran as accounting counts it: the difference of its end and start in whole seconds, without suspensions.
// Unlike rounding down, that loses no time in a sum of short jobs.
func (j *Job) Elapsed(at time.Time) time.Duration {
	if j.StartedAt.IsZero() {
		return 0
	}
	end := min(at.Unix(), cmp.Or(j.EndedAt, at).Unix(), cmp.Or(j.Paused().Since, at).Unix())
	return max(time.Duration(end-j.StartedAt.Unix())*time.Second-j.Paused().Earlier, 0).Truncate(time.Second)
}

// Accounted is Elapsed for a reader whose clock may be behind the cluster's: only an unfinished attempt depends on now.
func (j *Job) Accounted(now time.Time) time.Duration { return j.Elapsed(cmp.Or(j.EndedAt, now)) }

// Named returns what an attempt is allocated, by Slurm's names of the resources.
func (j *Job) Named() map[string]uint64 {
	held := map[string]uint64{}
	for _, p := range j.Placements {
		for resource, amount := range p.Resources.Named() {
			held[resource] += amount
		}
	}
	for _, item := range j.Spec.On().Licenses.Items() {
		held[strings.TrimSuffix("license/"+item.Name+":"+item.Type, ":")] += uint64(item.Count)
	}
	if placed := j.PlacedBy(); placed.Weighted {
		held["billing"] = placed.Billing
	}
	return held
}
