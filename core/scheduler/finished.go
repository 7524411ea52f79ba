package scheduler

import (
	"iter"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// A policy sees the last minFinished jobs, and up to maxFinished if more have ended since its last plan.
const (
	minFinished = 128
	maxFinished = 10_000
)

// history is a scene that knows finished jobs. Synthetic scenes do not.
type history interface {
	Index() uint64
	JobsModifiedSince(index uint64) iter.Seq[*core.Job]
}

// finishedJobs follows the jobs that end. A new leader or policy starts from those still in the state.
type finishedJobs struct {
	jobs   []*core.Job // oldest first
	index  uint64      // of the last view read
	unseen int         // the jobs at the end of the list that no applied plan has answered
}

func (f *finishedJobs) update(past history) {
	for job := range past.JobsModifiedSince(f.index) {
		if job.State.Terminal() && !job.StartedAt.IsZero() {
			f.jobs = append(f.jobs, job)
			f.unseen++
		}
	}
	f.index, f.unseen = past.Index(), min(f.unseen, maxFinished)
	f.jobs = slices.Delete(f.jobs, 0, max(0, len(f.jobs)-max(minFinished, f.unseen)))
}

// drawFinished fills the columns of abi.InputFinished.
func (p *picture) drawFinished(past history) {
	p.inputs.finished.update(past)
	c, jobs := &p.Finished, p.inputs.finished.jobs
	n := len(jobs)
	c.Job, c.Sequence = make([]uint64, n), make([]uint64, n)
	c.Submitted, c.Start, c.End = make([]int64, n), make([]int64, n), make([]int64, n)
	for _, column := range []*[]uint32{&c.User, &c.Account, &c.Name, &c.State, &c.RunTime, &c.Limit, &c.Nodes, &c.CPUs} {
		*column = make([]uint32, n)
	}
	for i, job := range jobs {
		c.Job[i], c.Sequence[i] = uint64(job.ID), job.ModifyIndex
		c.User[i], c.Account[i] = p.sharedString(job.Spec.User), p.sharedString(job.Spec.Account)
		c.Name[i], c.State[i] = p.sharedString(job.Spec.Name), p.sharedString(job.State.String())
		c.Submitted[i], c.Start[i], c.End[i] = job.SubmittedAt.UnixMilli(), job.StartedAt.UnixMilli(), job.EndedAt.UnixMilli()
		c.RunTime[i], c.Limit[i] = uint32(job.Ran(job.EndedAt)/time.Second), limitSeconds(job.Spec.TimeLimit)
		c.Nodes[i], c.CPUs[i] = uint32(len(job.Placements)), uint32(cluster.Held(job.Spec, job.Placements).CPUs)
	}
}
