package e2e

import (
	"context"
	"slices"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// chaosArraySize is the number of elements of each array.
const chaosArraySize = 2

func chaosArray() *core.ArraySpec {
	indices, _ := core.NewIndexSet([]core.IndexRange{{First: 0, Last: chaosArraySize - 1, Step: 1}}) // it is well formed
	return &core.ArraySpec{Indices: indices, Description: indices.String()}
}

// jobRecords holds the jobs of the state, and then all attempts of the history, the newest end first.
type jobRecords []*core.Job

func (c *chaos) readRecords(ctx context.Context) (jobRecords, error) {
	state, err := c.client.Jobs(ctx, api.JobFilter{All: true})
	if err != nil {
		return nil, err
	}
	history, _, err := c.client.History(ctx, api.HistoryFilter{Limit: 100_000, Attempts: true})
	return append(state, history...), err
}

// last returns the present or final record of a job, a component or an array element, or nil. Without an offset, the ID
// of a heterogeneous job names its leader.
func (r jobRecords) last(ref core.JobRef) *core.Job {
	if ref.Offset != nil {
		ref.ID += core.JobID(*ref.Offset)
	}
	at := slices.IndexFunc(r, func(job *core.Job) bool {
		switch {
		case job.QueuedAgain():
			return false
		case ref.Index == nil:
			return job.ID == ref.ID
		case job.ArrayPending.Empty():
			return job.ArrayID == ref.ID && job.ArrayIndex == *ref.Index
		}
		return job.ArrayID == ref.ID && job.ArrayPending.Contains(*ref.Index)
	})
	if at < 0 {
		return nil
	}
	return r[at]
}

// elements is last for each element of a whole array, and for anything else that one record.
func (r jobRecords) elements(ref core.JobRef) (jobs []*core.Job) {
	if job := r.last(ref); job == nil || job.ArrayID == 0 || ref.Index != nil {
		return []*core.Job{job}
	}
	for index := range uint32(chaosArraySize) {
		jobs = append(jobs, r.last(core.JobRef{ID: ref.ID, Index: &index}))
	}
	return jobs
}
