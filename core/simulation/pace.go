package simulation

import (
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/sdk/abi"
)

// Pace slows a simulation to the timing of another scheduler. A replay with it shows how much of the difference between
// that scheduler's record and Rowel's schedule is due to timing.
type Pace struct {
	// The policies decide only once in each Interval. In all other cycles, Between decides in their place; it should not
	// backfill.
	Interval time.Duration
	Between  *plugin.Plugin

	Jobs, JobsPerUser uint32 // the first pending jobs, which alone the policies may start; 0: all

	RequeueDelay time.Duration // before a job that was preempted or lost its node may start again

	ReuseGap time.Duration // for which a job keeps its nodes after its end; see Workload.ReuseGap
}

// inSteps returns the pace with an interval that is a multiple of a time step.
func (p *Pace) inSteps(step time.Duration) *Pace {
	if p == nil || p.Interval <= 0 {
		return p
	}
	stepped := *p
	stepped.Interval = max(p.Interval.Round(step), step)
	return &stepped
}

func (p *Pace) reuseGap() time.Duration {
	if p == nil {
		return 0
	}
	return p.ReuseGap
}

// nextTurn returns when the policies next decide, or none without a pace.
func (p *Pace) nextTurn(now time.Duration) time.Duration {
	if p == nil || p.Interval <= 0 {
		return none
	}
	return now.Truncate(p.Interval) + p.Interval
}

// standIn returns the policy that decides in place of the others at a time, or nil.
func (p *Pace) standIn(now time.Duration) *plugin.Plugin {
	if p == nil || p.Interval <= 0 || now%p.Interval == 0 {
		return nil
	}
	return p.Between
}

// limit returns an input in which the jobs beyond the pace's limits have no starts, and reports whether there are any.
func (p *Pace) limit(picture *abi.Picture) (_ *abi.Picture, limits bool) {
	if p == nil || p.Jobs+p.JobsPerUser == 0 {
		return picture, false
	}
	limited, byUser, all := *picture, map[uint32]uint32{}, uint32(0)
	limited.Jobs.Count = slices.Clone(picture.Jobs.Count)
	for row, user := range picture.Jobs.User {
		if (p.Jobs > 0 && all >= p.Jobs) || (p.JobsPerUser > 0 && byUser[user] >= p.JobsPerUser) {
			limited.Jobs.Count[row], limits = 0, true
			continue
		}
		all++
		byUser[user]++
	}
	return &limited, limits
}

// delayRequeued gives a job that is pending again the begin time of the pace.
func (s *simulation) delayRequeued(j *job) error {
	pace := s.config.Pace
	if pace == nil || pace.RequeueDelay == 0 {
		return nil
	}
	later := core.JobChanges{Begin: new(s.now.Add(pace.RequeueDelay))}
	_, err := s.apply(core.UpdateJobs{JobSelection: j.arrival.refOf(j.run), Changes: later, By: "simulation"})
	return err
}
