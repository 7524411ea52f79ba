package simulation

import (
	"context"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/sdk/abi"
)

// observed is a policy of which the time and the way it goes through the queue are noted.
type observed struct {
	*plugin.Plugin
	took     time.Duration
	fuel     int64
	overtook int  // starts of the last plan past a job that stood further ahead and waits on
	deferred bool // the last plan gave a pending reason in words

	overtakers []core.JobID // the jobs that overtook counts
}

var (
	_ scheduler.Policy      = (*observed)(nil)
	_ scheduler.InputReader = (*observed)(nil)
	_ scheduler.Observed    = (*observed)(nil)
)

// Name says what placed a job, such as "backfill@1.0.0".
func (o *observed) Name() string { return o.Manifest().Name + "@" + o.Manifest().Version }

// Inputs implements scheduler.InputReader.
func (o *observed) Inputs() []string { return o.Manifest().Inputs }

// Unobserved implements scheduler.Observed.
func (o *observed) Unobserved() scheduler.Policy { return &observed{Plugin: o.Plugin} }

// Strike counts an illegal proposal.
func (o *observed) Strike(kind string, cause error) { o.Plugin.Strike(plugin.FaultKind(kind), cause) }

// Cycle implements scheduler.Policy.
func (o *observed) Cycle(ctx context.Context, picture *abi.Picture) (*abi.Plan, error) {
	began := time.Now()
	plan, err := o.Plugin.Cycle(ctx, picture)
	o.took += time.Since(began)
	o.fuel += o.Stats().LastFuel
	if err == nil {
		o.overtakers = overtakers(picture, plan)
		o.overtook, o.deferred = len(o.overtakers), len(plan.Reasons) > 0
	}
	return plan, err
}

// overtakers returns the starts past the first job of the queue that is left waiting. Rows are in the order of the queue.
func overtakers(picture *abi.Picture, plan *abi.Plan) (jobs []core.JobID) {
	starts := make([]uint32, picture.Jobs.Len())
	for _, proposal := range plan.Proposals {
		if proposal.Kind == abi.Start && int(proposal.Job) < len(starts) {
			starts[proposal.Job]++
		}
	}
	later := map[uint32]bool{} // components, which count with their leaders
	for i, row := range picture.Components.Job {
		later[row] = row != picture.Components.Leader[i]
	}
	past := false
	for row, started := range starts {
		if past && !later[uint32(row)] {
			for range started {
				jobs = append(jobs, core.JobID(picture.Jobs.ID[row]))
			}
		}
		past = past || started < picture.Jobs.Count[row]
	}
	return jobs
}

// seat has one policy for ever.
type seat struct{ policy scheduler.Policy }

// Take implements scheduler.Policies.
func (s seat) Take(string) (scheduler.Policy, func()) { return s.policy, func() {} }

// Changed implements scheduler.Policies.
func (s seat) Changed() <-chan struct{} { return nil }
