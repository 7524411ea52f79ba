package postgres

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/history"
	"github.com/rowelhq/rowel/core/wire"
)

// stepSource is a Source that also has steps.
type stepSource interface {
	StepsAfter(mark history.Mark, limit int) ([]core.StepBatch, history.Mark, error)
}

const insertStep = `INSERT INTO rowel_steps (cluster, job, attempt, step, submitted_at, name, state, exit_code, signal,
	started_at, ended_at, node_list, tasks, cpus, memory_mib, gpus, cpu_seconds, max_rss_bytes, record)
VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $16, $17, $18, $19) ON CONFLICT DO NOTHING`

const moveStepMark = `INSERT INTO rowel_step_marks (cluster_id, mark) VALUES ($1, $2)
ON CONFLICT (cluster_id) DO UPDATE SET mark = greatest(rowel_step_marks.mark, excluded.mark)`

// stepCopier copies the steps of one cluster.
type stepCopier struct {
	*Archive
	clusterID string
	source    stepSource // nil: there are no steps
	mark      history.Mark
	migrated  bool
}

func (a *Archive) newStepCopier(ctx context.Context, clusterID string, source Source) (*stepCopier, error) {
	c := &stepCopier{Archive: a, clusterID: clusterID}
	c.source, _ = source.(stepSource)
	err := within(ctx, func(ctx context.Context) error {
		return a.pool.QueryRow(ctx, stepMark, clusterID).Scan((*[]byte)(&c.mark))
	})
	if err != nil && !errors.Is(err, pgx.ErrNoRows) && !isUndefinedTable(err) {
		return nil, fmt.Errorf("read the position of the step archive: %w", err)
	}
	return c, nil
}

// catchUp copies all steps that the source has. The first step creates the tables: by then every controller is
// upgraded, while an earlier migration would lock the older ones out of the database.
func (c *stepCopier) catchUp(ctx context.Context) error {
	for c.source != nil {
		batches, next, err := c.source.StepsAfter(c.mark, batchRows)
		if err != nil || len(batches) == 0 {
			return err
		}
		if !c.migrated {
			if err := c.migrate(ctx, stepsVersion); err != nil {
				return err
			}
			c.migrated = true
		}
		if err := within(ctx, func(ctx context.Context) error { return c.write(ctx, batches, next) }); err != nil {
			return fmt.Errorf("write steps: %w", err)
		}
		c.mark = next
	}
	return nil
}

func (c *stepCopier) write(ctx context.Context, batches []core.StepBatch, mark history.Mark) error {
	rows := &pgx.Batch{}
	for _, batch := range batches {
		if err := c.queueSteps(rows, batch.Steps); err != nil {
			return err
		}
	}
	rows.Queue(touch, c.clusterID, c.cluster)
	rows.Queue(moveStepMark, c.clusterID, []byte(mark))
	return c.sendAfter(ctx, stepMark, c.clusterID, c.mark, rows)
}

func (a *Archive) queueSteps(rows *pgx.Batch, steps []core.Step) error {
	for _, s := range steps {
		record, err := proto.Marshal(wire.FromStep(&s))
		if err != nil {
			return err
		}
		rows.Queue(insertStep, a.cluster, int64(s.Job), int64(s.Attempt), int64(s.ID), s.JobSubmittedAt,
			text(s.Name), s.State.String(), s.ExitCode, s.Signal, s.StartedAt, s.EndedAt, text(s.Nodes),
			int64(s.Tasks), int64(s.CPUs), int64(s.MemoryMiB), int64(s.GPUs),
			s.Usage.CPUTime().Seconds(), int64(s.Usage.MaxRSS), record)
	}
	return nil
}

// Steps returns finished steps as history.History does. Of steps with the same key, from clusters that reused
// a job ID, it returns the newest. Errors are of kind Unavailable.
func (a *Archive) Steps(
	ctx context.Context, jobs []core.JobID, from core.StepKey, limit int,
) (steps []core.Step, more bool, err error) {
	ctx, end, err := a.beginQuery(ctx)
	if err != nil {
		return nil, false, err
	}
	defer end()
	rows, _ := a.pool.Query(ctx, `SELECT DISTINCT ON (job, attempt, step) record FROM rowel_steps
		WHERE cluster = $1 AND job = ANY ($2) AND (job, attempt, step) >= ($3, $4, $5)
		ORDER BY job, attempt, step, submitted_at DESC LIMIT $6`,
		a.cluster, numbers(jobs), int64(from.Job), int64(from.Attempt), int64(from.ID), limit+1) // rows has the error
	var record []byte
	_, err = pgx.ForEachRow(rows, []any{&record}, func() error {
		var message wire.StepRecord
		if err := proto.Unmarshal(record, &message); err != nil {
			return err
		}
		step, err := wire.ToStep(&message)
		steps = append(steps, step)
		return err
	})
	if err != nil && !isUndefinedTable(err) {
		return nil, false, core.Errorf(core.Unavailable, "read steps from the database: %w", err)
	}
	return steps[:min(len(steps), limit)], len(steps) > limit, nil
}

func isUndefinedTable(err error) bool {
	var refusal *pgconn.PgError
	return errors.As(err, &refusal) && refusal.Code == "42P01"
}
