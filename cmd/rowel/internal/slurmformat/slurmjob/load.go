package slurmjob

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// LoadExpected fetches the expected start of the pending jobs.
func LoadExpected(ctx context.Context, from *client.Client, jobs []*Job) error {
	if !slices.ContainsFunc(jobs, func(j *Job) bool { return j.State == core.JobPending && j.Held == core.NotHeld }) {
		return nil
	}
	starts, err := from.Expected(ctx)
	byID := make(map[core.JobID]core.ExpectedStart, len(starts))
	for _, start := range starts {
		byID[start.Job] = start
	}
	for _, j := range jobs {
		if j.State == core.JobPending {
			j.Expected = new(byID[j.ID])
		}
	}
	return err
}

// LoadNodeCounts estimates the nodes of the pending jobs that leave their number open: as many of their partition's
// largest as hold their tasks.
func LoadNodeCounts(ctx context.Context, from *client.Client, jobs []*Job) error {
	isOpen := func(j *Job) bool { return j.State == core.JobPending && j.Spec.MaxNodes > j.Spec.Nodes }
	if !slices.ContainsFunc(jobs, isOpen) {
		return nil
	}
	most, err := from.MostCPUs(ctx)
	for _, j := range jobs {
		if tasks := most[j.Spec.Partition] / max(j.Spec.CPUsPerTask, 1); tasks > 0 && isOpen(j) {
			j.fewestNodes = min((j.Spec.Tasks+tasks-1)/tasks, j.Spec.MaxNodes)
		}
	}
	return err
}

// NodeCount returns the allocated nodes, or else the fewest that the job can have.
func (j *Job) NodeCount() uint32 { return max(view.NodeCount(j.Job), j.fewestNodes) }

// LoadDerived fetches the steps of finished jobs and records their highest exit code and signal. It omits running
// jobs, for which every node would have to answer.
func LoadDerived(ctx context.Context, from *client.Client, jobs []*Job) error {
	var finished []core.JobID
	for _, j := range jobs {
		if j.State.Terminal() && !j.StartedAt.IsZero() {
			finished = append(finished, j.ID)
		}
	}
	if len(finished) == 0 {
		return nil
	}
	list, err := from.Steps(ctx, client.StepFilter{Jobs: finished})
	for _, j := range jobs {
		j.Derived = DerivedExit(view.StepRecords(j.Job, list.Steps))
	}
	return err
}

// Slurm's texts for errors about a job. Tools search standard error for them.
const (
	InvalidID       = "Invalid job id specified"
	AlreadyFinished = "Job has already finished"
)

// Owners is the value of --user: names or UIDs.
type Owners []string

// Own reports whether the job belongs to one of the users. An empty list matches every job.
func (o Owners) Own(j *core.Job) bool {
	return len(o) == 0 || slices.Contains(o, j.Spec.User) ||
		j.Spec.User != "" && slices.Contains(o, view.Decimal(j.Spec.UID))
}

// Names returns the list if the controller can filter by it, and nil if it contains a UID.
func (o Owners) Names() []string {
	if slices.ContainsFunc(o, func(owner string) bool { return strings.Trim(owner, "0123456789") == "" }) {
		return nil
	}
	return o
}

// Fetch returns the records that refs name, or all. unknown reports whether one of refs names no job.
func Fetch(ctx context.Context, from *client.Client, refs []core.JobRef) (records []*core.Job, unknown bool, _ error) {
	if len(refs) == 0 {
		records, err := from.Jobs(ctx, client.JobFilter{All: true})
		slices.SortFunc(records, func(a, b *core.Job) int { return cmp.Compare(a.ID, b.ID) })
		return records, false, err
	}
	for _, ref := range refs {
		some, _, err := from.Job(ctx, ref, false)
		if err != nil && core.KindOf(err) != core.NotFound {
			return nil, false, err
		}
		for _, record := range some {
			if ref.Index != nil && record.ArrayMaster() { // the element has no record of its own yet
				*record = record.Element(*ref.Index)
			}
		}
		records, unknown = append(records, some...), unknown || err != nil
	}
	return records, unknown, nil
}
