package postgres

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core/history/postgres/postgrestest"
)

func awaitConnection(t *testing.T, a *Archive) {
	t.Helper()
	deadline := time.Now().Add(30 * time.Second)
	for err := a.pool.Ping(t.Context()); err != nil; err = a.pool.Ping(t.Context()) {
		if time.Now().After(deadline) {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Millisecond)
	}
}

func requirePassword(t *testing.T, s *postgrestest.Server, password string) {
	admin := open(t, s)
	awaitConnection(t, admin)
	var rules string
	if err := admin.pool.QueryRow(t.Context(), "SHOW hba_file").Scan(&rules); err != nil {
		t.Fatal(err)
	}
	if _, err := admin.pool.Exec(t.Context(), "ALTER ROLE rowel PASSWORD '"+password+"'"); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(rules, []byte("local all all scram-sha-256\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	s.Kill()
	s.Start()
}

func TestEachConnectionReadsThePassfile(t *testing.T) {
	s, passfile := postgrestest.New(t), filepath.Join(t.TempDir(), "pgpass")
	requirePassword(t, s, "secret")
	a, err := Open(Config{DSN: s.DSN() + " passfile=" + passfile, Cluster: "prod", Logger: hclog.NewNullLogger()})
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	if err := os.WriteFile(passfile, []byte("*:*:*:rowel:secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	awaitConnection(t, a)
}
