package api

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/history"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	defaultHistoryLimit = 1000
	maxHistoryLimit     = 100_000
	historyPage         = 25_000 // finished jobs
)

// history returns jobs of now and before.
func (s jobService) history(ctx context.Context, q *wire.HistoryRequest) (*wire.HistoryResponse, error) {
	limit := int(q.GetLimit())
	if limit == 0 {
		limit = defaultHistoryLimit
	}
	filter := history.Filter{
		Users: q.GetUsers(), Accounts: q.GetAccounts(), Partitions: q.GetPartitions(), Names: q.GetNames(), QOS: q.GetQos(), Nodes: q.GetNodes(),
		Since: moment(q.GetSince()), Until: moment(q.GetUntil()), Limit: min(limit, maxHistoryLimit), Attempts: q.GetAttempts(),
		SubmittedBefore: moment(q.GetSubmittedBefore()),
		From:            history.Position{EndedAt: moment(q.GetFrom().GetEndedAt()), ID: core.JobID(q.GetFrom().GetId())},
	}
	filter.Users = s.server.usersOfFilter(ctx, filter.Users)
	filter.Accounts, filter.QOS = s.server.config.View().Rules().FoldFilter(filter.Accounts, filter.QOS)
	for _, id := range q.GetIds() {
		filter.IDs = append(filter.IDs, core.JobID(id))
	}
	for _, state := range q.GetStates() {
		filter.States = append(filter.States, core.JobState(state))
	}
	from, err := s.server.historyStore(q.GetArchive())
	if err != nil {
		return nil, err
	}
	limit = filter.Limit
	if q.GetPaged() {
		filter.Limit = min(max(limit, defaultHistoryLimit), historyPage)
	}
	live := s.server.unarchivedJobs(filter) // first, because a job passes from the state to the history
	past, truncated, err := from.Query(ctx, filter)
	if err != nil {
		return nil, err
	}
	if q.GetExternal() {
		live = append(live, s.server.externalIn(filter, past)...)
	}
	var next *wire.HistoryPosition
	if q.GetPaged() {
		if truncated {
			last := past[len(past)-1]
			next = &wire.HistoryPosition{EndedAt: wire.FromTime(last.EndedAt), Id: uint64(last.ID)}
		}
		slices.SortFunc(live, newestSubmission)
		truncated, live = len(live) > limit, live[:min(len(live), limit)]
		limit = len(live) + len(past)
	}
	jobs := history.Merge(past, live)
	access := s.server.jobAccessOf(ctx)
	if len(filter.Users)+len(filter.Accounts)+len(filter.Names) > 0 { // to list jobs by user would tell whose they are
		jobs = slices.DeleteFunc(jobs, func(job *core.Job) bool { return !access.seesFullRecord(job) })
	}
	slices.SortStableFunc(jobs, newestSubmission)
	if len(jobs) > limit {
		jobs, truncated = jobs[:limit], true
	}
	return &wire.HistoryResponse{Jobs: access.visibleRecords(jobs), Truncated: truncated, Next: next}, nil
}

func newestSubmission(a, b *core.Job) int {
	return cmp.Or(b.SubmittedAt.Compare(a.SubmittedAt), cmp.Compare(b.ID, a.ID))
}

// maxEnded bounds the jobs of one answer to a controller that copies the history.
const maxEnded = 1000

// ended gives the history as this controller has it.
func (s jobService) ended(ctx context.Context, q *wire.EndedRequest) (*wire.EndedResponse, error) {
	jobs, last, err := s.server.config.Ended(q.GetAfter(), int(min(q.GetLimit(), maxEnded)))
	if err != nil {
		return nil, err
	}
	answer, access := &wire.EndedResponse{Last: last}, s.server.jobAccessOf(ctx)
	for _, job := range jobs {
		if !access.seesFullRecord(job) { // a copy with parts left out would be a false one
			return nil, core.Refuse(core.Denied, "job_history_private")
		}
		answer.Jobs = append(answer.Jobs, access.fullRecord(job))
	}
	return answer, nil
}

// unarchivedJobs returns the jobs of the state that match a filter: pending and running ones, and finished ones that
// may not be in the history yet.
func (s *Server) unarchivedJobs(filter history.Filter) []*core.Job {
	var jobs []*core.Job
	view := s.config.View()
	for _, records := range append(candidatesOf(view, &filter), view.AttemptsEndedSince(0)) {
		for job := range records {
			if filter.Takes(job) {
				jobs = append(jobs, job)
			}
		}
	}
	return jobs
}

// candidatesOf returns the records that a filter may take, each once. Workflow tools poll by ID or by user, which must
// not cost a pass over the whole queue.
func candidatesOf(view *state.View, filter *history.Filter) []iter.Seq[*core.Job] {
	if len(filter.IDs) > 0 {
		named := map[core.JobID]*core.Job{}
		for _, id := range filter.IDs {
			records, _ := view.Resolve(core.JobRef{ID: id}) // none if the job is only in the history
			for _, job := range records {
				named[job.ID] = job
			}
		}
		return []iter.Seq[*core.Job]{maps.Values(named)}
	}
	candidates := []iter.Seq[*core.Job]{view.Allocated(), view.Terminal()}
	if len(filter.States) == 0 || slices.Contains(filter.States, core.JobPending) {
		candidates = append(candidates, pendingOf(view, filter.Users))
	}
	return candidates
}

// historyStore returns the store of finished jobs: the controller's own, or the external database.
func (s *Server) historyStore(archive bool) (Past, error) {
	if !archive {
		return s.config.History, nil
	}
	if s.config.Archive == nil {
		return nil, core.Refuse(core.NotFound, "archive_missing")
	}
	return s.config.Archive, nil
}

// inHistory finds a job that the state has forgotten.
func (s *Server) inHistory(ctx context.Context, ref core.JobRef) ([]*core.Job, error) {
	jobs, _, err := s.config.History.Query(ctx, history.Filter{IDs: []core.JobID{ref.ID}, Limit: core.MaxArrayElements})
	jobs = core.WithoutSuperseded(jobs)
	if err == nil && len(jobs) > 0 && (jobs[0].HetLeader() != 0 || ref.Offset != nil) {
		slices.SortFunc(jobs, func(a, b *core.Job) int { return cmp.Compare(a.ID, b.ID) })
		return slices.DeleteFunc(jobs, func(job *core.Job) bool {
			return ref.Index != nil || ref.Offset != nil && (job.HetLeader() != ref.ID || job.Spec.On().HetOffset != *ref.Offset)
		}), nil
	}
	if err != nil || ref.Index == nil {
		return jobs, err
	}
	for _, job := range jobs {
		isElement := job.ArrayPending.Contains(*ref.Index) || (!job.ArrayMaster() && job.ArrayIndex == *ref.Index)
		if job.ArrayID == ref.ID && isElement {
			return []*core.Job{job}, nil
		}
	}
	return nil, nil
}

func moment(t *timestamppb.Timestamp) time.Time {
	if t == nil {
		return time.Time{}
	}
	return t.AsTime()
}
