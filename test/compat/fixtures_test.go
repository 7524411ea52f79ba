package compat

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/history/postgres/postgrestest"
	"github.com/rowelhq/rowel/test/testenv"
)

// fixture is the file fixture.json in an archive that record wrote. Beside it are:
//
//	controller/   Raft store, snapshot and job history, after kill -9
//	agent/        the spool, with a job's output, and a result and steps that were never reported
//	backup.snap   from rowel snapshot save
//	policy.wasm   the active policy, and its calls in cycles.bin
//	export.wasm   from 0.3.0: the active automation, and its calls in export.bin
//	archive.sql   a dump of the PostgreSQL archive; from 0.4.0 with imported jobs, which is schema 4
//	archive-3.sql from 0.4.0: a dump from before the import, with a heterogeneous job, which is schema 3
type fixture struct {
	Finished, Spooled, Held    string // job IDs
	Unexported                 string // a finished job whose export has not succeeded yet
	Components, HeldComponents string // the leaders of a finished and a held heterogeneous job
	Unreported                 spool.Attempt
	Spec                       string         // from rowel export
	Store, Live                map[string]any // the release's JSON output by command line, without and with a controller
	Archived                   map[string]any // the same with the archive
}

// TestFixtures starts this version on the files that each release wrote. With -update it records those of a new
// release, and never replaces any.
func TestFixtures(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	testenv.EachRelease(t, func(t *testing.T, release testenv.Version) {
		for _, logStore := range logStoresOf(release) {
			t.Run(logStore, func(t *testing.T) {
				t.Parallel()
				archive := filepath.Join(sourceTree(t), "test/compat/testdata", release.Name+"-"+logStore+".tar.gz")
				if _, err := os.Stat(archive); err != nil && *update {
					record(t, release, archive)
				} else if err != nil {
					t.Fatalf("%v; run: make compat TESTFLAGS=-update", err)
				}
				testFixture(t, release, logStore, archive)
				if logStore == bolt {
					t.Run("PostgreSQL", func(t *testing.T) { testArchive(t, logStore, archive, "archive.sql") })
				}
				if logStore == bolt && release.Level >= 6 {
					t.Run("PostgreSQL schema 3", func(t *testing.T) { testArchive(t, logStore, archive, "archive-3.sql") })
				}
			})
		}
	})
}

func unpack(t *testing.T, logStore, archive string) (c *cluster, f fixture) {
	c = newCluster(t, testenv.Binary(t))
	c.raftKeys = logStoreKey(logStore)
	c.configure("1h", "")
	run(t, c.dir, "tar", "--touch", "--no-same-owner", "-xzf", archive) // the agent drops old output
	text, err := os.ReadFile(filepath.Join(c.dir, "fixture.json"))
	check(t, err)
	check(t, json.Unmarshal(text, &f))
	return c, f
}

// prints checks that each command line still gives the release's output.
func (c *cluster) prints(released map[string]any) {
	c.t.Helper()
	if len(released) == 0 {
		c.t.Error("the fixture has no output to compare")
	}
	for line, want := range released {
		compareJSON(c.t, line, want, c.readJSON([]string{line})[line])
	}
}

func testFixture(t *testing.T, release testenv.Version, logStore, archive string) {
	c, f := unpack(t, logStore, archive)
	c.rowel("raft", "verify", "controller")
	c.prints(f.Store)
	c.rowel("plugin", "replay", "policy.wasm", "cycles.bin")

	// The controller accepts this result only until the machine reboots, so it is read directly.
	if r, err := spool.At(c.spoolDir()).Read(f.Unreported); err != nil || r.End == nil || r.End.ExitCode != 4 {
		t.Errorf("the spool has %+v (%v), want exit code 4", r, err)
	}

	if f.Unexported != "" {
		c.rowel("plugin", "replay", "export.wasm", "export.bin")
		c.configure("1h", c.exportBlock(release))
		writeFile(t, c.dir, "exported", "")
	}
	c.start("controller")
	c.awaitUpgradedSpec(release, f.Spec)
	c.prints(f.Live)
	c.start("agent")
	c.await("^"+f.Spooled+"\n$", "logs", f.Spooled)
	if job := f.Unreported.Job.String(); release.Level >= 4 {
		c.await(`(?m)^`+f.Finished+`\.0\|early$`, "sacct", "-P", "--jobs", f.Finished, "--format=jobid,jobname")
		c.await(`(?m)^`+job+`\.0\|late\|COMPLETED$`, "sacct", "-P", "--jobs", job, "--format=jobid,jobname,state")
	}
	c.await(`"policy": "strict-c@`, "job", "show", c.submit("true", "--wait"), "--json") // the stored plugin runs

	if f.Unexported != "" {
		exported := filepath.Join(c.dir, "exported")
		for deadline := time.Now().Add(2 * time.Minute); ; time.Sleep(200 * time.Millisecond) {
			text, _ := os.ReadFile(exported)
			if regexp.MustCompile(`"id": ?"?` + f.Unexported + `\b`).Match(text) {
				break
			}
			if time.Now().After(deadline) {
				t.Fatalf("job %s was not exported: %s", f.Unexported, text)
			}
		}
		c.await(`(?m)^n1\|fan$`, "sacctmgr", "-P", "show", "event", "start=2026-01-01", "format=nodename,reason")
	}

	queue := f.Held + `_\[1-2\] PENDING\n`
	if release.Level >= 6 {
		c.testLevel6(f)
		c.rowel("cancel", f.HeldComponents)
		queue += f.HeldComponents + `\+0 PENDING\n` + f.HeldComponents + `\+1 PENDING\n`
	}

	c.rowel("cancel", f.Held)
	c.rowel("snapshot", "restore", "backup.snap")
	c.await("^"+queue+"$", "squeue", "--noheader", "--sort=i", "--format=%i %T")
}

// testArchive reads the release's PostgreSQL archive, and adds a job with a step to it.
func testArchive(t *testing.T, logStore, archive, file string) {
	db := postgrestest.New(t)
	c, f := unpack(t, logStore, archive)
	dump, err := os.ReadFile(filepath.Join(c.dir, file))
	check(t, err)
	var connection *pgx.Conn
	for deadline := time.Now().Add(time.Minute); connection == nil; time.Sleep(50 * time.Millisecond) {
		if connection, err = pgx.Connect(t.Context(), db.DSN()); time.Now().After(deadline) {
			check(t, err)
		}
	}
	_, err = connection.Exec(t.Context(), string(dump))
	check(t, err)
	defer connection.Close(t.Context())
	released := archivedRows(t, connection)

	c.configure("1h", archiveBlock(db))
	c.start("controller")
	c.await("COMPLETED", "history", "--archive", "--jobs", f.Finished)
	if f.Components != "" {
		c.awaitImported("--archive") // schema 3 gains them
	}
	c.prints(f.Archived)
	c.start("agent")
	job := c.submit(c.binary+" run --job-name=new true", "--wait")
	c.await(`(?m)^`+job+`\.0\|new$`, "sacct", "--archive", "-P", "--jobs", job, "--format=jobid,jobname")

	for table, rows := range released {
		for _, row := range rows { // a row may gain columns
			var copies int
			check(t, connection.QueryRow(t.Context(), "SELECT count(*) FROM public."+table+" t WHERE to_jsonb(t) @> $1::jsonb", row).Scan(&copies))
			if copies != 1 {
				t.Errorf("%s has %d copies of %s", table, copies, row)
			}
		}
	}
}

// archivedRows returns the rows of the archive as JSON, by table.
func archivedRows(t *testing.T, connection *pgx.Conn) map[string][]string {
	column := func(query string) []string {
		rows, _ := connection.Query(t.Context(), query) // CollectRows returns the error
		values, err := pgx.CollectRows(rows, pgx.RowTo[string])
		check(t, err)
		return values
	}
	tables := map[string][]string{}
	for _, table := range column(`SELECT tablename::text FROM pg_tables WHERE tablename ~ '^rowel_(jobs|steps|components|imports)$'`) {
		tables[table] = column("SELECT to_jsonb(t)::text FROM public." + table + " t")
	}
	return tables
}

func archiveBlock(db *postgrestest.Server) string {
	return fmt.Sprintf("accounting {\n  postgres { dsn = %q }\n}\n", db.DSN())
}

func (c *cluster) spoolDir() string { return filepath.Join(c.dir, "agent", "spool") }
