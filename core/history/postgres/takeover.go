package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/rowelhq/rowel/core"
)

// Rows are keyed by the cluster's name, so a cluster and the one that replaces it write the same rows. The successor may be
// a drill, and the predecessor may be a pair of lost controllers that have returned. Only an administrator knows which.
// Until TakeOver, the successor therefore writes only if its predecessors have been silent since it began. A successor that
// holds back also leaves its own time as it is, so a pause of its predecessor does not release it. After TakeOver, the
// predecessors are refused.

// silenceTime is how long a cluster must not have written to count as stopped.
const silenceTime = 3 * checkEvery

// touch is part of every write, and is repeated while there is none. It fails once the cluster is refused.
const touch = `INSERT INTO rowel_marks (cluster_id, cluster, mark, written_at) VALUES ($1, $2, '', now())
ON CONFLICT (cluster_id) DO UPDATE SET written_at = excluded.written_at`

// The constraint also refuses the writes of earlier releases. It comes with no new schema version, which would lock out
// their other clusters in the same database.
const (
	refusalConstraint = "rowel_cluster_is_replaced"
	hasRefusals       = "SELECT EXISTS (SELECT FROM pg_attribute WHERE attrelid = 'rowel_marks'::regclass AND attname = 'refused_after')"
	addRefusals       = "ALTER TABLE rowel_marks ADD COLUMN refused_after timestamptz, ADD CONSTRAINT " + refusalConstraint +
		" CHECK (refused_after IS NULL OR written_at <= refused_after)"
)

const takeOverCommand = `"rowel backup take-over-archive"`

var (
	errTakenOver = errors.New("another cluster of this name has taken the database over. If that one replaces this cluster, " +
		"stop these controllers; otherwise run " + takeOverCommand + " here")
	errPredecessorWrites = errors.New("the cluster that this one replaces has used the database lately. In a drill, leave it so; " +
		"otherwise stop its controllers, and run " + takeOverCommand)
)

// explainRefusal returns errTakenOver in place of the database's error for that.
func explainRefusal(err error) error {
	var refusal *pgconn.PgError
	if errors.As(err, &refusal) && refusal.ConstraintName == refusalConstraint {
		return errTakenOver
	}
	return err
}

// guard keeps one run of follow from writing beside another cluster.
type guard struct {
	*Archive
	clusterID string
	checkedAt time.Time
	checked   []string // the predecessors of that time
}

// check returns an error if the cluster must not write now. It also shows that the cluster runs.
func (g *guard) check(ctx context.Context) error {
	predecessors := g.predecessors()
	if time.Since(g.checkedAt) < checkEvery && slices.Equal(predecessors, g.checked) {
		return nil
	}
	err := within(ctx, func(ctx context.Context) error {
		if err := g.checkPredecessors(ctx, predecessors); err != nil {
			return err
		}
		_, err := g.pool.Exec(ctx, touch, g.clusterID, g.cluster)
		return err
	})
	if err != nil {
		return err
	}
	g.checkedAt, g.checked = time.Now(), predecessors
	return nil
}

func (a *Archive) predecessors() []string {
	if a.lineage == nil {
		return nil
	}
	return a.lineage.RecoveredFrom()
}

func (g *guard) checkPredecessors(ctx context.Context, predecessors []string) error {
	if len(predecessors) == 0 {
		return nil
	}
	const begin = "INSERT INTO rowel_marks (cluster_id, cluster, mark, written_at) VALUES ($1, $2, '', now()) ON CONFLICT DO NOTHING"
	if _, err := g.pool.Exec(ctx, begin, g.clusterID, g.cluster); err != nil {
		return err
	}
	const query = `SELECT count(*), count(*) FILTER (WHERE m.written_at > least(own.written_at, now() - make_interval(secs => $3)))
		FROM rowel_marks m JOIN rowel_marks own USING (cluster)
		WHERE m.cluster_id = ANY ($1) AND own.cluster_id = $2 AND to_jsonb(m) ->> 'refused_after' IS NULL`
	var accepted, writing int
	if err := g.pool.QueryRow(ctx, query, predecessors, g.clusterID, silenceTime.Seconds()).Scan(&accepted, &writing); err != nil {
		return err
	}
	g.awaitsTakeOver.Store(accepted > 0 && writing == 0)
	if writing > 0 {
		return errPredecessorWrites
	}
	return nil
}

// Warnings says what an administrator has left to do for the database.
func (a *Archive) Warnings() []string {
	if !a.awaitsTakeOver.Load() {
		return nil
	}
	return []string{"the PostgreSQL database still accepts the writes of the cluster that this one replaces, whose controllers " +
		"may return: unless this is a drill, run " + takeOverCommand}
}

// TakeOver makes a cluster the only one of its name whose writes the database accepts, and returns how many others are
// refused from now on. Errors are of kind Unavailable.
func (a *Archive) TakeOver(ctx context.Context, clusterID string) (refused int, _ error) {
	err := a.migrate(ctx, jobsVersion)
	if err == nil {
		err = within(ctx, func(ctx context.Context) error {
			return a.transact(ctx, func(tx pgx.Tx) (err error) {
				refused, err = a.refuseOthers(ctx, tx, clusterID)
				return err
			})
		})
	}
	if err != nil {
		return 0, core.Errorf(core.Unavailable, "take the database over: %w", err)
	}
	a.awaitsTakeOver.Store(false)
	select {
	case a.tookOver <- struct{}{}:
	default:
	}
	return refused, nil
}

func (a *Archive) refuseOthers(ctx context.Context, tx pgx.Tx, clusterID string) (refused int, _ error) {
	if _, err := tx.Exec(ctx, "SELECT pg_advisory_xact_lock($1)", migrationLock); err != nil {
		return 0, err
	}
	var isPrepared bool
	if err := tx.QueryRow(ctx, hasRefusals).Scan(&isPrepared); err != nil {
		return 0, err
	}
	if !isPrepared {
		if _, err := tx.Exec(ctx, addRefusals); err != nil {
			return 0, fmt.Errorf("add the column refused_after: %w", err)
		}
	}
	const listPredecessors = `INSERT INTO rowel_marks (cluster_id, cluster, mark, written_at)
		SELECT unnest($1::text[]), $2, '', 'epoch' ON CONFLICT DO NOTHING`
	if _, err := tx.Exec(ctx, listPredecessors, a.predecessors(), a.cluster); err != nil {
		return 0, err
	}
	if _, err := tx.Exec(ctx, "UPDATE rowel_marks SET refused_after = NULL WHERE cluster_id = $1", clusterID); err != nil {
		return 0, err
	}
	const refuse = "UPDATE rowel_marks SET refused_after = coalesce(refused_after, written_at) WHERE cluster = $1 AND cluster_id <> $2"
	done, err := tx.Exec(ctx, refuse, a.cluster, clusterID)
	return int(done.RowsAffected()), err
}
