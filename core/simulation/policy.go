package simulation

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/sdk/abi"
)

// observed is a policy of which the time and the way it goes through the queue are noted.
type observed struct {
	*plugin.Plugin
	*calls
}

// calls sums up the calls of one or more policies.
type calls struct {
	standIn *plugin.Plugin // not nil: it is called in their place
	pace    *Pace          // limits what they see; may be nil
	limited bool           // it did so in the last call

	originals originals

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
func (o *observed) Unobserved() scheduler.Policy { return &observed{Plugin: o.Plugin, calls: &calls{}} }

// Strike counts an illegal proposal.
func (o *observed) Strike(kind string, cause error) { o.Plugin.Strike(plugin.FaultKind(kind), cause) }

// Cycle implements scheduler.Policy.
func (o *observed) Cycle(ctx context.Context, picture *abi.Picture) (*abi.Plan, error) {
	began := time.Now()
	decides := cmp.Or(o.standIn, o.Plugin)
	if o.limited = false; o.standIn == nil {
		picture, o.limited = o.pace.limit(picture)
	}
	plan, err := decides.Cycle(ctx, o.originals.inPicture(picture, decides.Manifest().Inputs))
	o.took += time.Since(began)
	o.fuel += decides.Stats().LastFuel
	if err == nil {
		o.overtakers = overtakers(picture, plan)
		o.overtook, o.deferred = len(o.overtakers), o.deferred || len(plan.Reasons) > 0
	}
	return plan, err
}

// overtakers returns the starts past the first job of the queue that is left waiting. Rows are in the order of the queue.
func overtakers(picture *abi.Picture, plan *abi.Plan) (jobs []core.JobID) {
	starts := map[uint32]uint32{}
	for _, proposal := range plan.Proposals {
		if proposal.Kind == abi.Start && int(proposal.Job) < picture.Jobs.Len() {
			starts[proposal.Job]++
		}
	}
	left := uint32(0) // the first row that stays pending
	for int(left) < picture.Jobs.Len() && starts[left] >= picture.Jobs.Count[left] {
		left++
	}
	for i, row := range picture.Components.Job {
		if row != picture.Components.Leader[i] { // it counts with its leader
			delete(starts, row)
		}
	}
	for _, row := range slices.Sorted(maps.Keys(starts)) {
		if row > left {
			jobs = append(jobs, slices.Repeat([]core.JobID{core.JobID(picture.Jobs.ID[row])}, int(starts[row]))...)
		}
	}
	return jobs
}

// policies has the same policies for ever.
type policies struct {
	*observed // of the cluster
	own       map[string]*observed
}

func newPolicies(config *Config) *policies {
	p := &policies{observed: &observed{Plugin: config.Policy, calls: &calls{pace: config.Pace}}, own: map[string]*observed{}}
	for partition, policy := range config.PartitionPolicies {
		p.own[partition] = &observed{Plugin: policy, calls: p.calls}
	}
	return p
}

// Take implements scheduler.Policies.
func (p *policies) Take(partition string) (scheduler.Policy, func()) {
	return cmp.Or(p.own[partition], p.own[p.originals.of(partition)], p.observed), func() {}
}

// Changed implements scheduler.Policies.
func (p *policies) Changed() <-chan struct{} { return nil }
