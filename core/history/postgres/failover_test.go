package postgres

import (
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/jackc/pgx/v5"

	"github.com/rowelhq/rowel/core/history/postgres/postgrestest"
	"github.com/rowelhq/rowel/test/testenv"
)

// openBoth returns an archive whose DSN has two hosts.
func openBoth(t *testing.T, first, second *postgrestest.Server) *Archive {
	dsn := first.DSN() + " host=" + first.Host() + "," + second.Host()
	a, err := Open(Config{DSN: dsn, Cluster: "prod", Logger: hclog.NewNullLogger()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(a.Close)
	return a
}

// demote has a server refuse writes as a standby does, also in the sessions that it has.
func demote(t *testing.T, s *postgrestest.Server) {
	admin := open(t, s)
	awaitConnection(t, admin)
	conn, err := admin.pool.Acquire(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Release()
	for _, statement := range []string{"ALTER SYSTEM SET default_transaction_read_only = on", "SELECT pg_reload_conf()"} {
		if _, err := conn.Exec(t.Context(), statement); err != nil {
			t.Fatal(err)
		}
	}
	for readOnly := ""; readOnly != "on"; {
		if err := conn.QueryRow(t.Context(), "SHOW transaction_read_only").Scan(&readOnly); err != nil {
			t.Fatal(err)
		}
	}
}

func TestArchiveLeavesAServerThatBecomesAStandby(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	first, second, r := postgrestest.New(t), postgrestest.New(t), newReplica(t)
	awaitConnection(t, open(t, first))
	a := openBoth(t, first, second)
	defer lead(a, r)()
	endJobs(t, 2, r)
	wantJobs(t, open(t, first), 2)

	demote(t, first)
	endJobs(t, 3, r)
	wantJobs(t, open(t, second), 5)
}

func TestLocksOfASilentLeaderExpire(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	s := postgrestest.New(t)
	silent, next := open(t, s), open(t, s)
	awaitConnection(t, silent)
	err := silent.transact(t.Context(), func(tx pgx.Tx) error {
		if _, err := tx.Exec(t.Context(), "SELECT pg_advisory_xact_lock($1)", migrationLock); err != nil {
			t.Fatal(err)
		}
		if err := next.migrate(t.Context(), jobsVersion); err != nil {
			t.Errorf("the next leader is blocked: %v", err)
		}
		return nil
	})
	if err == nil {
		t.Error("the silent leader could still commit")
	}
}
