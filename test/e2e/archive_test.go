package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/history/postgres/postgrestest"
)

// TestDatabaseGetsEachJobOnce kills the database, the leader that copies to it, and both at once, while jobs
// come and end all the time.
func TestDatabaseGetsEachJobOnce(t *testing.T) {
	t.Parallel()
	db := postgrestest.New(t)
	c := newCluster(t, 3, fmt.Sprintf("accounting {\n  postgres { dsn = %q }\n}\n", db.DSN()))
	c.addAgent("n1", 8)
	got, marks := &acknowledged{names: map[core.JobID]string{}}, marksDir(t, c)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	clients := c.submitUntil(ctx, 2, got, marks)
	more := func() {
		t.Helper()
		before := len(rows(t, db))
		eventually(t, hangTimeout, "more jobs are in the database", func() bool { return len(rows(t, db)) > before })
	}
	submissions := func() {
		t.Helper()
		before := got.count()
		eventually(t, hangTimeout, "submissions go on", func() bool { return got.count() > before+20 })
	}

	more()
	got.duringBurst(db.Kill)
	submissions()
	db.Start()
	more()
	leader := c.leader()
	got.duringBurst(leader.kill)
	more()
	leader.start()
	eventually(t, hangTimeout, "the killed leader is ready again", leader.ready) // without it the next one would leave no majority
	db.Kill()
	leader = c.leader()
	got.duringBurst(leader.kill)
	submissions()
	db.Start()
	more()
	leader.start()

	stop()
	clients.Wait()
	c.checkRanOnce(got, marks)
	eventually(t, hangTimeout, "every job is in the database", func() bool { return len(rows(t, db)) >= got.count() })
	found := rows(t, db)
	for id, name := range got.names {
		if found[id] != 1 {
			t.Errorf("job %d (%s) has %d rows", id, name, found[id])
		}
	}
	if len(found) != len(got.names) {
		t.Errorf("%d jobs were acknowledged, and the database has %d", len(got.names), len(found))
	}
}

// TestArchiveIsReadFromTheCommandLine asks for a job by an account that only the database knows it by.
func TestArchiveIsReadFromTheCommandLine(t *testing.T) {
	t.Parallel()
	db := postgrestest.New(t)
	c := newCluster(t, 1, fmt.Sprintf("accounting {\n  postgres { dsn = %q }\n}\n", db.DSN()))
	c.addAgent("n1", 2)
	c.finish(c.submit(c.script("past", ""))[0], hangTimeout)
	eventually(t, hangTimeout, "the job is in the database", func() bool { return len(rows(t, db)) == 1 })
	connection, err := pgx.Connect(t.Context(), db.DSN())
	if err != nil {
		t.Fatal(err)
	}
	defer connection.Close(context.WithoutCancel(t.Context()))
	if _, err := connection.Exec(t.Context(), "UPDATE rowel_jobs SET account = 'archived'"); err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct{ words, want string }{
		{"history -A archived --noheader -P -o jobid", ""},
		{"history -A archived --noheader -P -o jobid --archive", "1\n"},
		{"report -A archived --json", `"jobs": 0,`},
		{"report -A archived --json --archive", `"jobs": 1,`},
	} {
		stdout, stderr, code := cli(t, c, "", strings.Fields(tc.words)...)
		if code != 0 || !strings.Contains(stdout, tc.want) || tc.want == "" && stdout != "" {
			t.Errorf("rowel %s: exit code %d, %q, want %q\n%s", tc.words, code, stdout, tc.want, stderr)
		}
	}
}
