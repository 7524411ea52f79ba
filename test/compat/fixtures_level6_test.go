package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core/history/postgres/postgrestest"
	"github.com/rowelhq/rowel/test/testenv"
)

// level6Spec has a reservation that never begins during a test.
const level6Spec = `
jobs {
  store_scripts      = true
  store_environments = true
}
partition "second" {
  nodes = "n2"
}
qos "grant" {
  no_decay = true
}
reservation "course" {
  start = "2099-03-01T08:00:00Z"
  end   = "2099-03-01T11:00:00Z"
  nodes = "n1"
  users = ["root"]
  part "n1" {
    cpus = 2
  }
}
`

// importedJobs is above the IDs of the fixture's own jobs, and the highest that is imported.
const importedJobs = "360"

// recordHistory runs a heterogeneous job and imports three jobs, with a dump of the archive between. It returns a
// list of their IDs.
func (c *cluster) recordHistory(f *fixture, db *postgrestest.Server) (jobs string) {
	second := fmt.Sprintf(agentConfig, filepath.Join(c.dir, "n2"), c.address()) // components share no node
	c.startWith("agent", writeFile(c.t, c.dir, "n2.hcl", strings.Replace(second, `"n1"`, `"n2"`, 1)))
	c.await("n2", "nodes")
	f.Components = c.submit("./rowel run --job-name=across --het-group=0,1 true", "--wait", "--export=ALL,STORED=yes", ":", "--partition=second")
	c.await(`\+0\|COMPLETED\n(?s:.*)\+1\|COMPLETED\n`, "sacct", "--archive", "-P", "--jobs", f.Components, "--format=jobid,state")
	c.await(`(?s)across.*across`, "sacct", "--archive", "-P", "--jobs", f.Components, "--format=jobid,jobname")
	c.dump(db, "archive-3.sql")

	fake, err := testenv.Build("fakesacct", nil, "./test/testdata/fakesacct")
	check(c.t, err)
	slurm, now := c.t.TempDir(), time.Now()
	for _, name := range []string{"sacct", "scontrol"} {
		check(c.t, os.Symlink(fake, filepath.Join(slurm, name)))
	}
	importer := c.command(c.t.Context(), "import", "slurm", "--live", "--yes", "--only=history", "--slurm-bin", slurm,
		"--history-since", now.Add(-60*time.Hour).UTC().Format("2006-01-02T15:04:05")) // one job ends each day
	importer.Env = append(importer.Env, "FAKE_JOBS="+importedJobs, fmt.Sprint("FAKE_END=", now.Unix()))
	_, err = output(importer)
	check(c.t, err)
	c.awaitImported("--archive")
	return f.Components + ",358,359," + importedJobs
}

func (c *cluster) awaitImported(options ...string) {
	c.t.Helper()
	c.await(`^358\n358.batch\n359\n359.batch\n360\n360.batch\n$`,
		append([]string{"sacct", "-nP", "--jobs=358,359,358.batch,359.batch,360,360.batch", "--format=jobid"}, options...)...)
}

// recordBudget leaves 10 of 600 CPU minutes to the QOS grant.
func (c *cluster) recordBudget(release testenv.Version) {
	c.activateReleased(release, "budget", "{}", "--grant=action:allow")
	c.rowel("sacctmgr", "-i", "modify", "qos", "grant", "set", "GrpTRESMins=cpu=600")
	c.rowel("sacctmgr", "-i", "modify", "qos", "grant", "set", "GrpTRESRaw=cpu=590")
	c.awaitBalance()
}

func (c *cluster) awaitBalance() {
	c.t.Helper()
	c.await(`GrpTRESMins=cpu=600\(590\)`, "scontrol", "show", "assoc_mgr", "qos=grant", "flags=qos")
}

// testLevel6 reads the stored scripts and the imported jobs, and has the release's module enforce its budget.
func (c *cluster) testLevel6(f fixture) {
	c.awaitImported()
	c.await("--het-group=0,1", "sacct", "--batch-script", "--jobs", f.Components)
	c.await("(?m)^STORED=yes$", "sacct", "--env-vars", "--jobs", f.Components)
	c.await("(?m)^echo 3$", "sacct", "--batch-script", "--jobs", importedJobs)
	c.await(`CoreCnt=2\b`, "scontrol", "show", "reservation", "course")

	c.awaitBalance()
	c.submit("true", "--qos=grant", "--time=5", "--wait")
	tooLong := c.submit("true", "--qos=grant", "--time=60")
	c.await("^QOSGrpCPUMinutesLimit\n$", strings.Fields("squeue --noheader --format=%r --jobs "+tooLong)...)
	c.rowel("cancel", tooLong)
}
