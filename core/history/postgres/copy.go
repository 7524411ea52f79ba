package postgres

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/history"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	// copyEvery is how often the history is looked at for what is new.
	copyEvery = time.Second

	// checkEvery is how often an idle cluster asks whether the database has lost rows.
	checkEvery = 10 * time.Second

	// batchRows is how many rows one transaction writes.
	batchRows = 500

	// answerTimeout bounds one transaction or question: a database that hangs is away.
	answerTimeout = 30 * time.Second

	// A database that is away is tried again after firstRetry, then after twice as long each
	// time up to lastRetry.
	firstRetry = time.Second
	lastRetry  = 30 * time.Second
)

// Source is the history that is copied.
type Source interface {
	After(mark history.Mark, limit int) ([]*core.Job, history.Mark, error)
}

// Run copies the history of a cluster to the database until ctx is done. It returns nil then,
// and at no other time: whatever is wrong, it says so once and tries again.
func (a *Archive) Run(ctx context.Context, clusterID string, source Source) error {
	defer a.trouble.Store(nil)
	backoff := retry.New(firstRetry, lastRetry, retry.HalfJitter)
	for {
		err := explainRefusal(a.follow(ctx, clusterID, source))
		if ctx.Err() != nil {
			return nil
		}
		text := strings.Join(strings.Fields(err.Error()), " ") // pgx has a line for each address
		if said := a.trouble.Swap(&text); said == nil {
			a.logger.Warn("cannot copy job history to the database, retrying", "error", err)
			backoff.Reset()
		}
		select {
		case <-ctx.Done():
			return nil
		case <-a.tookOver:
		case <-time.After(backoff.Next()):
		}
	}
}

// follow copies what is new again and again, and returns the first error.
func (a *Archive) follow(ctx context.Context, clusterID string, source Source) error {
	if err := a.migrate(ctx, jobsVersion); err != nil {
		return err
	}
	mark, err := a.Mark(ctx, clusterID)
	if err != nil {
		return err
	}
	steps, err := a.newStepCopier(ctx, clusterID, source)
	if err != nil {
		return err
	}
	imports, stored := newImportCopier(a, clusterID, source), mark
	checked, others := time.Now(), guard{Archive: a, clusterID: clusterID}
	for {
		if time.Since(checked) >= checkEvery {
			if err := a.checkMarks(ctx, clusterID, stored, steps.mark); err != nil {
				return err
			}
			checked = time.Now()
		}
		jobs, next, err := source.After(mark, batchRows)
		if err != nil {
			return err
		}
		if err := others.check(ctx); err != nil { // after the read, which may be the first with a rebuild's records
			return err
		}
		// Steps go first: once a job is in the database, the history may drop it with its steps.
		if err := steps.catchUp(ctx); err != nil {
			return err
		}
		if len(jobs) > 0 {
			if err := within(ctx, func(ctx context.Context) error { return a.write(ctx, clusterID, jobs, stored, next) }); err != nil {
				return err
			}
			stored = next
		}
		busy := len(jobs) == batchRows
		if !busy {
			if busy, err = imports.copyNext(ctx); err != nil {
				return err
			}
		}
		if a.trouble.Swap(nil) != nil {
			a.logger.Info("copying job history to the database resumed")
		}
		mark = next
		if !busy && !retry.Sleep(ctx, copyEvery) {
			return ctx.Err()
		}
	}
}

const upsert = `INSERT INTO rowel_jobs (cluster, job, attempt, submitted_at, array_job, array_index, name, user_name, uid, account, partition,
	qos, state, queued_again, reason, exit_code, signal, started_at, ended_at, nodes, cpus, memory_mib, gpus, cpu_seconds, max_rss_bytes, record)
VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $16, $17, $18, $19, $20, $21, $22, $23, $24, $25, $26)
ON CONFLICT (cluster, job, attempt, submitted_at) DO UPDATE SET state = excluded.state, queued_again = excluded.queued_again,
	reason = excluded.reason, exit_code = excluded.exit_code, signal = excluded.signal, started_at = excluded.started_at, ended_at = excluded.ended_at,
	nodes = excluded.nodes, cpus = excluded.cpus, memory_mib = excluded.memory_mib, gpus = excluded.gpus, cpu_seconds = excluded.cpu_seconds,
	max_rss_bytes = excluded.max_rss_bytes, record = excluded.record`

// upsertPresumed is for an end that no node has reported. A cluster that was restored may know less than the database.
const upsertPresumed = upsert + ` WHERE rowel_jobs.state = excluded.state AND rowel_jobs.ended_at <= excluded.ended_at`

// A leader that has just lost its office may still write: its mark must not take back that
// of the next one.
const moveMark = `INSERT INTO rowel_marks (cluster_id, cluster, mark, written_at) VALUES ($1, $2, $3, now())
ON CONFLICT (cluster_id) DO UPDATE SET mark = greatest(rowel_marks.mark, excluded.mark), written_at = excluded.written_at`

// write puts rows and the mark that they lead to into the database, all or nothing. Rows that
// are there already are replaced. from is the mark that the database had last.
func (a *Archive) write(ctx context.Context, clusterID string, jobs []*core.Job, from, mark history.Mark) error {
	if err := a.prepareComponents(ctx, jobs); err != nil {
		return err
	}
	batch := &pgx.Batch{}
	if err := a.queueJobs(batch, jobs); err != nil {
		return err
	}
	batch.Queue(moveMark, clusterID, a.cluster, []byte(mark))
	if err := a.sendAfter(ctx, jobMark, clusterID, from, batch); err != nil {
		return fmt.Errorf("write %d rows: %w", len(jobs), err)
	}
	return nil
}

func (a *Archive) queueJobs(batch *pgx.Batch, jobs []*core.Job) error {
	for _, job := range jobs {
		row, err := a.row(job)
		if err != nil {
			return err
		}
		if job.PresumedEnd() && job.Imported() == "" {
			batch.Queue(upsertPresumed, row...)
		} else {
			batch.Queue(upsert, row...)
		}
		if leader := job.HetLeader(); leader != 0 {
			batch.Queue(insertComponent, a.cluster, int64(job.ID), job.SubmittedAt, int64(leader), int64(job.Spec.On().HetOffset))
		}
	}
	return nil
}

// row returns a record in the order of upsert.
func (a *Archive) row(job *core.Job) ([]any, error) {
	record, err := proto.Marshal(wire.FromJob(job))
	if err != nil {
		return nil, fmt.Errorf("encode job %s: %w", job.DisplayID(), err)
	}
	var all core.Resources
	nodes := []string{}
	for _, placement := range job.Placements {
		all, nodes = all.Plus(placement.Resources), append(nodes, placement.Node)
	}
	var array, index *int64
	if job.ArrayID != 0 {
		id, at := int64(job.ArrayID), int64(job.ArrayIndex)
		array, index = &id, &at
	}
	var started *time.Time
	if !job.StartedAt.IsZero() {
		started = &job.StartedAt
	}
	spec := job.Spec
	return []any{
		a.cluster, int64(job.ID), int64(history.AttemptOf(job)), job.SubmittedAt, array, index, text(spec.Name), text(spec.User), int64(spec.UID),
		text(spec.Account), text(spec.Partition), text(spec.QOS), job.State.String(), job.QueuedAgain(), text(job.Reason.String()), job.ExitCode, job.Signal,
		started, job.EndedAt, nodes, int64(all.CPUs), int64(all.MemoryMiB), int64(all.Gres.Count("gpu")),
		job.Usage.CPUTime.Seconds(), int64(job.Usage.MaxRSS), record,
	}, nil
}

// text makes what a user wrote fit for PostgreSQL, which takes neither NUL nor broken UTF-8.
func text(s string) string {
	return strings.ReplaceAll(strings.ToValidUTF8(s, "\uFFFD"), "\x00", "\uFFFD")
}

// within gives a step its time.
func within(ctx context.Context, do func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	return do(ctx)
}
