package postgres

import (
	"bytes"
	"context"
	"errors"

	"github.com/jackc/pgx/v5"

	"github.com/rowelhq/rowel/core/history"
)

// A database that is restored, or replaced by a replica that lags, has lost rows, and its marks show that. The pool
// reconnects without an error, so the marks are compared with those in memory.

const (
	jobMark  = "SELECT mark FROM rowel_marks WHERE cluster_id = $1"
	stepMark = "SELECT mark FROM rowel_step_marks WHERE cluster_id = $1"
)

var errWentBack = errors.New("the database has lost rows, as after its restore or failover: they are copied again")

type querier interface {
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
}

// checkMark returns errWentBack if the stored mark is before the one that was written last.
func checkMark(ctx context.Context, db querier, query, clusterID string, written history.Mark) error {
	if len(written) == 0 {
		return nil
	}
	var stored []byte
	err := db.QueryRow(ctx, query, clusterID).Scan(&stored)
	if err != nil && !errors.Is(err, pgx.ErrNoRows) {
		return err
	}
	if bytes.Compare(stored, written) < 0 {
		return errWentBack
	}
	return nil
}

// checkMarks notices a loss while no job ends.
func (a *Archive) checkMarks(ctx context.Context, clusterID string, jobs, steps history.Mark) error {
	return within(ctx, func(ctx context.Context) error {
		if err := checkMark(ctx, a.pool, jobMark, clusterID, jobs); err != nil {
			return err
		}
		return checkMark(ctx, a.pool, stepMark, clusterID, steps)
	})
}

// sendAfter writes rows in one transaction, unless the database lacks earlier ones.
func (a *Archive) sendAfter(ctx context.Context, query, clusterID string, written history.Mark, rows *pgx.Batch) error {
	return a.transact(ctx, func(tx pgx.Tx) error {
		if err := checkMark(ctx, tx, query, clusterID, written); err != nil {
			return err
		}
		return tx.SendBatch(ctx, rows).Close()
	})
}
