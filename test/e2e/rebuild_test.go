package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/history/postgres/postgrestest"
	"github.com/rowelhq/rowel/test/testenv"
)

func archiveIn(db *postgrestest.Server) string {
	return fmt.Sprintf("accounting {\n  postgres { dsn = %q }\n}\n", db.DSN())
}

// submitNoted submits a job that runs a command, notes its start in the file NAME, and waits for NAME.go.
func (c *cluster) submitNoted(name, first string, options ...string) string {
	script := fmt.Sprintf("%s; echo ran >>%s; while [ -e %[2]s -a ! -e %[2]s.go ]; do sleep 0.05; done", first, name)
	submit := []string{"sbatch", "--parsable", "-D", c.dir, "-o/dev/null", "--mem=10", "-J", name, "--wrap", script}
	return strings.TrimSpace(c.rowel(append(submit, options...)...))
}

func TestRebuildRecordsWhatItEndsAndStartsNoJobTwice(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	db := postgrestest.New(t)
	c := newCluster(t, 1, archiveIn(db)+"health { down_after = \"15s\" }\n")
	defer func() {
		if t.Failed() {
			t.Log(c.rowel("sacct", "-DP", "--format=JobID,JobName,State,Reason,NodeList"))
		}
	}()
	lostNode, backup := c.addAgent("n1", 8), filepath.Join(c.dir, "nightly.backup")
	survivor := c.addAgent("n2", 8)
	raised := c.submitNoted("raised", "true", "-wn2", "-t1")
	c.awaitFile("raised", "ran", 1)
	c.submitNoted("again", "true", "-H", "-wn2", "--requeue")
	c.submitNoted("once", "true", "-H", "-wn2", "--no-requeue")
	c.submitNoted("wide", rowel+" srun -N1 -n1 -wn2 sleep 600 & sleep 1", "-H", "-N2", "--no-requeue") // only its second node survives
	c.submitNoted("stepped", rowel+" srun true", "-H", "-wn1", "--no-requeue")                         // only the archive knows of it
	cancelled := c.submitNoted("cancelled", "true", "-H", "-wn2", "--no-requeue")
	c.rowel("backup", "save", backup)

	c.rowel("scontrol", "update", "JobId="+raised, "TimeLimit=90")
	c.rowel("release", "--me")
	c.submitNoted("unknown", "true", "-wn2")
	names := []string{"again", "once", "wide", "stepped", "cancelled", "unknown"}
	for _, name := range names {
		c.awaitFile(name, "ran", 1)
	}
	eventually(t, hangTimeout, "the step is archived", func() bool { return len(rowsOf(t, db, "rowel_steps")) > 0 })
	db.Kill() // it must not hear of the cancellation
	c.rowel("scancel", cancelled)
	c.awaitOutput("CANCELLED", "sacct", "-Xn", "-j", cancelled, "--format=State")

	controller := c.replicas[0]
	controller.kill()
	lostNode.kill()
	survivor.kill()
	survivor.start() // it has only its spool
	db.Start()
	eventually(t, hangTimeout, "the database answers", func() bool { return rows(t, db) != nil })
	removeAll(t, controller.data)
	lendMachineCode(t, controller.data)
	controller.start()
	eventually(t, hangTimeout, "the new controller is ready", controller.ready)
	listing := c.rowel("backup", "restore", "--foreign", "--skip-jobs=100", backup)
	for _, want := range []string{
		"job 2 (again) was requeued", "job 3 (once) was not", "job 4 (wide) was not", "job 5 (stepped) was not", "job 7 (unknown) was not",
		"have not reconnected yet: n1",
	} {
		if !strings.Contains(listing, want) {
			t.Errorf("the restore does not say %q:\n%s", want, listing)
		}
	}
	c.awaitOutput("1:30:00", "squeue", "-h", "-j", raised, "--format=%l")
	c.rowel("release", "--me")
	c.awaitFile("again", "ran", 2)
	const states = "again|NODE_FAIL\nagain|RUNNING\nonce|NODE_FAIL\nwide|NODE_FAIL\nstepped|NODE_FAIL\ncancelled|CANCELLED by %d\nunknown|NODE_FAIL\n"
	c.awaitOutput(fmt.Sprintf(states, os.Getuid()), "sacct", "-XDnP", "--format=JobName,State")

	c.rowel("backup", "take-over-archive")
	eventually(t, hangTimeout, "the archive has the ended attempts", func() bool { return len(rows(t, db)) == len(names) })
	for _, name := range append(names, "raised") {
		writeFile(t, c.dir, name+".go", "", 0o644)
	}
	lostNode.start()
	c.awaitOutput("raised|COMPLETED", "sacct", "-XnP", "--format=JobName,State")
	for _, name := range slices.Delete(names, 0, 1) {
		if runs, _ := os.ReadFile(filepath.Join(c.dir, name)); string(runs) != "ran\n" {
			t.Errorf("%s has noted %q", name, runs)
		}
	}
}

func TestDrillStopsNothingInProductionAndANodeOnlyWarns(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	db := postgrestest.New(t)
	production, drill := newCluster(t, 1, archiveIn(db)), newCluster(t, 1, archiveIn(db))
	node, backup := production.addAgent("n1", 1), filepath.Join(production.dir, "nightly.backup")
	production.addAgent("n2", 1)
	production.rowel("backup", "save", backup)
	drill.rowel("backup", "restore", "--foreign", "--skip-jobs=100", backup)
	drill.awaitOutput("has used the database lately", "status")

	production.restartAgent(node, drill)
	node.awaitLogged("node registered")
	drilled := drill.finish(drill.submit(drill.script("drilled", "true"))[0], hangTimeout)
	production.restartAgent(node, production)
	production.awaitOutput("the agents of n1 say that another cluster has replaced this one", "status")

	real := strings.TrimSpace(production.rowel("sbatch", "--parsable", "--wait", "-wn2", "-o/dev/null", "--wrap=true"))
	eventually(t, hangTimeout, "job "+real+" is archived", func() bool { return rows(t, db)[1] == 1 })
	time.Sleep(2 * time.Second) // the drill would have copied its job by now
	if archived := rows(t, db); drilled.State != core.JobCompleted || len(archived) != 1 {
		t.Errorf("the drill's job is %s, and the archive has %v", drilled.State, archived)
	}
}
