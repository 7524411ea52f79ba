package postgres

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/rowelhq/rowel/core"
)

const insertComponent = `INSERT INTO rowel_components (cluster, job, submitted_at, het_job, het_offset)
VALUES ($1, $2, $3, $4, $5) ON CONFLICT DO NOTHING`

// ofLeaders selects the components of the leaders @ids.
const ofLeaders = "FROM rowel_components WHERE cluster = @cluster AND het_job = ANY (@ids)"

// prepareComponents creates the table of components if jobs has one. By then every controller is upgraded, while an
// earlier migration would lock the older ones out of the database.
func (a *Archive) prepareComponents(ctx context.Context, jobs []*core.Job) error {
	if !slices.ContainsFunc(jobs, func(job *core.Job) bool { return job.HetLeader() != 0 }) {
		return nil
	}
	return a.migrate(ctx, componentsVersion)
}

// componentsOf returns the IDs of the archived components of the leaders among ids.
func (a *Archive) componentsOf(ctx context.Context, ids []core.JobID) ([]int64, error) {
	var exists bool // a failed query would be logged by the database
	if len(ids) > 0 {
		if err := a.pool.QueryRow(ctx, "SELECT to_regclass('rowel_components') IS NOT NULL").Scan(&exists); err != nil {
			return nil, err
		}
	}
	if !exists {
		return nil, nil
	}
	rows, err := a.pool.Query(ctx, "SELECT job "+ofLeaders, pgx.NamedArgs{"cluster": a.cluster, "ids": numbers(ids)})
	if err != nil {
		return nil, err
	}
	return pgx.CollectRows(rows, pgx.RowTo[int64])
}

func numbers(ids []core.JobID) []int64 {
	list := make([]int64, len(ids))
	for i, id := range ids {
		list[i] = int64(id)
	}
	return list
}
