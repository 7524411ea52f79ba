package input

import (
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
)

// A policy sees the last minFinished jobs, and up to maxFinished if more have ended since its last plan.
const (
	minFinished = 128
	maxFinished = 10_000
)

// FinishedJobs follows the jobs that end. A new leader or policy starts from those still in the state.
type FinishedJobs struct {
	// Unseen is the number of newest jobs that no committed plan has answered. The caller resets it.
	Unseen int
	// Ignored adds no job to the list, because another input of the same policy follows them.
	Ignored bool

	jobs  []*core.Job // oldest first
	index uint64      // of the last view read
}

func (f *FinishedJobs) update(view *state.View) {
	for job := range view.JobsModifiedSince(f.index) {
		if job.State.Terminal() && !job.StartedAt.IsZero() {
			f.jobs = append(f.jobs, job)
			f.Unseen++
		}
	}
	f.index, f.Unseen = view.Index(), min(f.Unseen, maxFinished)
	f.jobs = slices.Delete(f.jobs, 0, max(0, len(f.jobs)-max(minFinished, f.Unseen)))
}

// Jobs returns those of the last input, and the masked ones. The caller must not change the list.
func (f *FinishedJobs) Jobs() []*core.Job { return f.jobs }

func (f *FinishedJobs) add(c *abi.FinishedColumns, d *dictionary, view *state.View, masked map[core.JobID]bool) {
	if !f.Ignored {
		f.update(view)
	}
	jobs := f.jobs
	if len(masked) > 0 {
		jobs = slices.DeleteFunc(slices.Clone(jobs), func(job *core.Job) bool { return masked[job.ID] })
	}
	n := len(jobs)
	c.Job, c.Sequence = make([]uint64, n), make([]uint64, n)
	c.Submitted, c.Start, c.End = make([]int64, n), make([]int64, n), make([]int64, n)
	for _, column := range []*[]uint32{&c.User, &c.Account, &c.Name, &c.State, &c.RunTime, &c.Limit, &c.Nodes, &c.CPUs} {
		*column = make([]uint32, n)
	}
	for i, job := range jobs {
		c.Job[i], c.Sequence[i] = uint64(job.ID), job.ModifyIndex
		c.User[i], c.Account[i] = d.add(job.Spec.User), d.add(job.Spec.Account)
		c.Name[i], c.State[i] = d.add(job.Spec.Name), d.add(job.State.String())
		c.Submitted[i], c.Start[i], c.End[i] = job.SubmittedAt.UnixMilli(), job.StartedAt.UnixMilli(), job.EndedAt.UnixMilli()
		c.RunTime[i], c.Limit[i] = uint32(job.Ran(job.EndedAt)/time.Second), eligible.Seconds(job.Spec.TimeLimit)
		c.Nodes[i], c.CPUs[i] = uint32(len(job.Placements)), uint32(cluster.Held(job.Spec, job.Placements).CPUs)
	}
}

func addUsage(c *abi.UsageColumns, d *dictionary, view *state.View, now time.Time) {
	rules := view.Rules()
	ancestors := []uint32{0} // by depth: the parent of the next row at that depth
	for row, share := range rules.FairShares(rules.Costs(now, view.Bills())) {
		c.Account, c.User = append(c.Account, d.add(share.Account)), append(c.User, d.add(share.User))
		c.Parent, c.Shares = append(c.Parent, ancestors[share.Depth]), append(c.Shares, share.Shares)
		c.Used = append(c.Used, share.Cost/1000)
		ancestors = append(ancestors[:share.Depth+1], uint32(row))
	}
}

func addQuotas(c *abi.QuotaColumns, d *dictionary, view *state.View) {
	for _, limit := range view.Limits() {
		resource := string(limit.Measure)
		if limit.Gres != "" {
			resource += "/" + limit.Gres
		}
		c.Scope, c.Name = append(c.Scope, d.add(string(limit.Scope))), append(c.Name, d.add(limit.Name))
		c.User, c.Resource = append(c.User, d.add(limit.User)), append(c.Resource, d.add(resource))
		c.Max, c.Used = append(c.Max, limit.Most), append(c.Used, limit.Used)
	}
}
