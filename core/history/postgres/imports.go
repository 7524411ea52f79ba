package postgres

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// importSource is a Source that also has imported jobs.
type importSource interface {
	Batches(after []byte) (*wire.ListBatchesResponse, error)
	Batch(id []byte) (*wire.ImportBatch, error)
}

// importCopier copies the imported jobs of one cluster.
type importCopier struct {
	*Archive
	clusterID string
	source    importSource // nil: there are none
	cursor    []byte
	waiting   [][]byte // the IDs of listed batches
}

func newImportCopier(a *Archive, clusterID string, source Source) *importCopier {
	c := &importCopier{Archive: a, clusterID: clusterID}
	c.source, _ = source.(importSource)
	return c
}

// HasBatch reports whether a batch of imported jobs is in the database.
func (a *Archive) HasBatch(ctx context.Context, clusterID string, id []byte) (has bool, err error) {
	err = within(ctx, func(ctx context.Context) error {
		const query = "SELECT EXISTS (SELECT FROM rowel_imports WHERE cluster_id = $1 AND batch = $2)"
		return a.pool.QueryRow(ctx, query, clusterID, id).Scan(&has)
	})
	if err != nil && !isUndefinedTable(err) {
		return false, fmt.Errorf("read the archived imports: %w", err)
	}
	return has, nil
}

// copyNext copies one batch that the database lacks, and returns false if there is none. The first batch creates the
// table of imports: by then every controller is upgraded.
func (c *importCopier) copyNext(ctx context.Context) (copied bool, err error) {
	for c.source != nil {
		if len(c.waiting) == 0 {
			list, err := c.source.Batches(c.cursor)
			if err != nil || len(list.GetIds()) == 0 {
				return false, err
			}
			if err := c.migrate(ctx, importsVersion); err != nil {
				return false, err
			}
			c.waiting, c.cursor = list.GetIds(), list.GetLast()
		}
		id := c.waiting[0]
		c.waiting = c.waiting[1:]
		has, err := c.HasBatch(ctx, c.clusterID, id)
		if err != nil {
			return false, err
		}
		if !has {
			return true, within(ctx, func(ctx context.Context) error { return c.write(ctx, id) })
		}
	}
	return false, nil
}

func (c *importCopier) write(ctx context.Context, id []byte) error {
	batch, err := c.source.Batch(id)
	if err != nil {
		return err
	}
	rows := &pgx.Batch{}
	for _, imported := range batch.GetJobs() {
		job, jobErr := wire.ToJob(imported.GetJob())
		steps, err := wire.ToSteps(imported.GetSteps())
		if err := errors.Join(jobErr, err); err != nil {
			return err
		}
		if err := errors.Join(c.queueJobs(rows, []*core.Job{job}), c.queueSteps(rows, steps)); err != nil {
			return err
		}
	}
	rows.Queue(touch, c.clusterID, c.cluster)
	rows.Queue("INSERT INTO rowel_imports VALUES ($1, $2) ON CONFLICT DO NOTHING", c.clusterID, id)
	if err := c.transact(ctx, func(tx pgx.Tx) error { return tx.SendBatch(ctx, rows).Close() }); err != nil {
		return fmt.Errorf("write %d imported jobs: %w", len(batch.GetJobs()), err)
	}
	return nil
}
