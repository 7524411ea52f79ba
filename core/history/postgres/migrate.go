package postgres

import (
	"context"
	"embed"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/rowelhq/rowel/core"
)

// migrations make the tables from those of the version before: N.sql leads to version N. One
// that was released never changes.
//
//go:embed migrations/*.sql
var migrations embed.FS

// The schema versions that added the tables of jobs, steps, components and imports, and the newest that this version knows.
const (
	jobsVersion       = 1
	stepsVersion      = 2
	componentsVersion = 3
	importsVersion    = 4
	schemaVersion     = importsVersion
)

// migrationLock keeps controllers from migrating at the same time. The number is this
// program's own.
const migrationLock = 0x726f77656c // "rowel"

// migrate brings the tables up to a version, all or nothing. Those of a newer version are an error
// of kind Conflict: they may have what this one does not know.
func (a *Archive) migrate(ctx context.Context, target int) error {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	return a.transact(ctx, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, "SELECT pg_advisory_xact_lock($1)", migrationLock); err != nil {
			return err
		}
		if _, err := tx.Exec(ctx, "CREATE TABLE IF NOT EXISTS rowel_schema (version integer NOT NULL)"); err != nil {
			return err
		}
		var version int
		if err := tx.QueryRow(ctx, "SELECT coalesce(max(version), 0) FROM rowel_schema").Scan(&version); err != nil {
			return err
		}
		if version > schemaVersion {
			return core.Errorf(core.Conflict, "the database schema has version %d, and this version of Rowel supports %d: upgrade this controller", version, schemaVersion)
		}
		for next := version + 1; next <= target; next++ {
			script, err := migrations.ReadFile(fmt.Sprintf("migrations/%d.sql", next))
			if err != nil {
				return err
			}
			if _, err := tx.Exec(ctx, string(script)); err != nil {
				return fmt.Errorf("migrate the tables to version %d: %w", next, err)
			}
			if _, err := tx.Exec(ctx, "INSERT INTO rowel_schema VALUES ($1)", next); err != nil {
				return err
			}
		}
		return nil
	})
}
