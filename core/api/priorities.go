package api

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/wire"
)

// withPriorities returns jobs with the priority that they have now, where time and what was used
// move it. Records are the state's: those that differ are copied.
func withPriorities(order *cluster.Priorities, jobs []*core.Job) []*core.Job {
	copied := false
	for i, job := range jobs {
		if job.State.Terminal() {
			continue
		}
		if priority := order.Of(job); priority != job.Priority {
			if !copied {
				jobs, copied = slices.Clone(jobs), true
			}
			now := *job
			now.Priority = priority
			jobs[i] = &now
		}
	}
	return jobs
}

// priorities says what the priority of jobs that wait is made of.
func (s jobService) priorities(ctx context.Context, q *wire.PrioritiesRequest) (*wire.PrioritiesResponse, error) {
	view, access := s.server.config.View(), s.server.jobAccessOf(ctx)
	jobs := slices.Collect(view.Pending())
	if len(q.GetIds()) > 0 {
		jobs = nil
		for _, id := range q.GetIds() {
			found, err := view.Resolve(core.JobRef{ID: core.JobID(id)})
			if err == nil {
				err = access.checkVisible(found)
			}
			if err != nil {
				return nil, err
			}
			jobs = append(jobs, found...)
		}
	}
	users := s.server.usersOfFilter(ctx, q.GetUsers())
	in := func(list []string, name string) bool { return len(list) == 0 || slices.Contains(list, name) }
	jobs = slices.DeleteFunc(perPartition(jobs), func(j *core.Job) bool {
		if j.State != core.JobPending {
			return true
		}
		wouldRevealUser := len(users) > 0 && !access.seesFullRecord(j)
		selected := in(users, j.Spec.User) && in(q.GetPartitions(), j.Spec.Partition)
		return wouldRevealUser || !selected
	})
	order, unknown := s.server.order(view, q.GetPartitions()...)
	jobs = withPriorities(order, jobs)
	slices.SortStableFunc(jobs, queueOrder)
	answer := &wire.PrioritiesResponse{Weights: fromFactors(order.Weights()), Reordered: order.HasSite(), UnknownOrder: unknown}
	answer.AsInSlurm = true // for the commands of 0.7.0
	for i, job := range jobs {
		stored := *job
		stored.Priority = view.Job(job.ID).Priority
		for _, shown := range access.visibleRecords(jobs[i : i+1]) {
			answer.Jobs = append(answer.Jobs, &wire.JobPriority{Job: shown, Factors: fromFactors(order.Factors(&stored))})
		}
	}
	return answer, nil
}

// perPartition replaces each job that has a partition list with a copy for each partition.
func perPartition(jobs []*core.Job) (rows []*core.Job) {
	for _, job := range jobs {
		if job.Spec.On().Partitions == "" {
			rows = append(rows, job)
			continue
		}
		for _, partition := range job.Spec.Partitions() {
			rows = append(rows, job.InPartition(partition))
		}
	}
	return rows
}

func fromFactors(f cluster.Factors) *wire.Factors {
	return &wire.Factors{
		Base: f.Base, Age: f.Age, FairShare: f.FairShare, JobSize: f.JobSize, Partition: f.Partition, Qos: f.QOS, Nice: f.Nice,
		Site: f.Site, Score: f.Score,
	}
}

// shares says how accounts and users stand in fair share.
func (s specService) shares(ctx context.Context, _ *wire.SharesRequest) (*wire.SharesResponse, error) {
	view, access, answer := s.server.config.View(), s.server.jobAccessOf(ctx), &wire.SharesResponse{}
	now, bills := time.Now(), maps.Collect(view.Bills())
	for _, f := range view.Rules().FairShares(view.Rules().Costs(now, view.Bills())) {
		if !access.seesUsage(f.User, f.Account) {
			continue
		}
		bill := view.Rules().BillAtSecond(bills[f.Payer], now)
		answer.Shares = append(answer.Shares, &wire.FairShare{
			Account: f.Account, User: f.User, Depth: f.Depth, Shares: f.Shares, Part: f.Part,
			Cost: f.Cost, PartUsed: f.PartUsed, Factor: f.Factor, Imported: bill.Imported, Waived: bill.Waived,
		})
	}
	return answer, nil
}
