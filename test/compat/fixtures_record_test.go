package compat

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/history/postgres/postgrestest"
	"github.com/rowelhq/rowel/test/testenv"
)

// fixtureSpec has no time limit in its default partition, because a fixture's running job grows old.
const fixtureSpec = `
partition "batch" {
  default = true
  nodes   = "n1"
}
qos "short" {
  priority = 5
}
licenses = "matlab:2"
`

const fixtureTLS = `
tls {
  ca   = "tls/ca.pem"
  cert = "tls/ctl-1.pem"
  key  = "tls/ctl-1.key"
}
`

// record runs a release's controller and agent, kills them, and packs their files. The commands whose output it keeps
// must print the same on any machine, for any user and at any later time.
func record(t *testing.T, release testenv.Version, archive string) {
	db := postgrestest.New(t)
	c := newCluster(t, release.Binary(t))
	check(t, os.Symlink(c.binary, filepath.Join(c.dir, "rowel")))
	if release.Level >= 6 {
		c.binary = filepath.Join(c.dir, "rowel") // a job stores its command line
	}
	c.rowel("tls", "init", "rowel") // tokens require TLS; the keys are not packed
	c.rowel("tls", "issue", "controller", "ctl-1")
	c.configure("1s", archiveBlock(db)+fixtureTLS+c.exportBlock(release))
	killController, killAgent := c.start("controller"), c.start("agent")
	c.await("n1", "nodes")
	spec := fixtureSpec
	if release.Level >= 6 {
		spec += level6Spec
	}
	c.rowel("apply", "--yes", writeFile(t, c.dir, "spec.hcl", spec))
	c.rowel("token", "create", "grafana", "--role=viewer")
	c.recordPolicy(release)

	var f fixture
	f.Spooled = strings.TrimSpace(c.rowel("run", "sh", "-c", "echo $SLURM_JOB_ID")) // its output stays in the spool
	f.Finished = c.submit("./rowel run --job-name=early true", "--wait", "--comment=only in the history")
	steps := "sacct -P --format=jobid,jobname,state --jobs " + f.Finished
	reads := []string{"history --jobs " + f.Finished, "partition show batch", "plugin history", "audit"}
	if release.Level >= 4 {
		c.await("early", strings.Fields(steps+" --archive")...)
		c.rowel("plugin", "data", "put", "carbon", writeFile(t, c.dir, "carbon", "212\n"))
		c.rowel("tls", "revoke", "--serial=52:9f:04:c1", "--reason=lost")
		reads = append(reads, "tls revoked", "plugin data list", "plugin state show strict-c")
	}
	if release.Level >= 5 {
		f.Unexported = c.recordAutomation(release)
		c.rowel("sacctmgr", "-i", "add", "qos", "edited", "priority=7")
		c.rowel("node", "drain", "n1", "--reason=fan")
		c.rowel("node", "resume", "n1")
	}
	c.await("COMPLETED", strings.Fields(steps+" --archive")...)
	archived := []string{"history --archive --jobs " + f.Finished}
	if release.Level >= 6 {
		jobs := c.recordHistory(&f, db)
		reads = append(reads, "history --steps --jobs "+jobs, "reservation show")
		archived = append(archived, "history --archive --steps --jobs "+jobs)
	}
	c.await(`^$`, "squeue", "--noheader", "--states=all")
	_, _ = c.try("plugin", "remove", "strict-c@1.0.0")
	c.await("deactivate it first", "audit", "--json") // a stored error text

	f.Held = c.submit("echo element $SLURM_ARRAY_TASK_ID", "--hold", "--array=1-2", "--qos=short", "--licenses=matlab")
	if release.Level >= 6 {
		f.HeldComponents = c.submit("true", "--hold", ":", "--partition=second", "--cpus-per-task=2")
		reads = append(reads, "job show "+f.HeldComponents)
	}
	if release.Level >= 6 {
		c.recordBudget(release)
	}
	c.rowel("snapshot", "save", "backup.snap")
	c.await("SnapshotService.Save", "audit", "--json")
	inLog := c.submit("true", "--hold", "--dependency=afterok:"+f.Held, "--time=5", "--mem=10M")
	lock := writeFile(t, c.dir, "lock", "")
	running := c.submit(`./rowel run --job-name=late sh -c 'echo started; while test -e lock; do sleep 0.2; done'; exit 4`)
	c.await("started", "logs", running)

	f.Spec = c.rowel("export")
	f.Live = c.readJSON(append(reads, "job show "+f.Held, "job show "+inLog, "job show "+running))
	f.Archived = c.readJSON(archived)
	killAgent()
	killController()
	check(t, os.Remove(lock))
	f.Unreported = awaitResult(t, spool.At(c.spoolDir()), running)
	f.Store = c.readJSON([]string{"raft inspect controller", "snapshot inspect backup.snap"})

	c.dump(db, "archive.sql")
	text, err := json.MarshalIndent(f, "", "  ")
	check(t, err)
	writeFile(t, c.dir, "fixture.json", string(text))
	files := []string{"fixture.json", "controller", "agent", "backup.snap", "policy.wasm", "cycles.bin", "archive.sql"}
	if release.Level >= 5 {
		files = append(files, "export.wasm", "export.bin")
	}
	if release.Level >= 6 {
		files = append(files, "archive-3.sql")
	}
	pack := []string{
		"tar", "--sparse", "--exclude=links/key", "--exclude=links/port", "--exclude=controller/cache", "--exclude=commands",
		"-czf", archive,
	}
	run(t, c.dir, append(pack, files...)...)
}

// dump writes the PostgreSQL archive to a file, without the lines that depend on the server's version.
func (c *cluster) dump(db *postgrestest.Server, file string) {
	dump := run(c.t, c.dir, testenv.Program(c.t, "pg_dump", "postgresql"), "--inserts", "--no-owner", db.DSN())
	writeFile(c.t, c.dir, file, regexp.MustCompile(`(?m)^(\\|SET ).*\n`).ReplaceAllString(dump, ""))
}

// exportBlock defines a command that fails until the file "exported" exists.
func (c *cluster) exportBlock(release testenv.Version) string {
	if release.Level < 5 {
		return ""
	}
	return `command "export" { argv = ["/bin/sh", "-c", "test -e $0 && cat >>$0", "` + c.dir + `/exported"] }` + "\n"
}

// recordAutomation activates the release's export, records its calls, and returns a job whose export is unfinished.
func (c *cluster) recordAutomation(release testenv.Version) (job string) {
	run(c.t, c.dir, "cp", releasedPlugin(c.t, release, "export"), "export.wasm")
	c.activateReleased(release, "export", "{}", "--grant=command:export")
	recorder := c.command(c.t.Context(), "plugin", "record", "export.bin", "--automation=export", "--duration=5s")
	check(c.t, recorder.Start())
	for start := time.Now(); time.Since(start) < 3*time.Second; time.Sleep(time.Second) {
		job = c.submit("true", "--wait")
	}
	check(c.t, recorder.Wait())
	c.await(`[1-9]\d* calls?`, "plugin", "replay", "export.wasm", "export.bin")
	return job
}

// recordPolicy activates the release's example in C, which is small, and records some of its calls.
func (c *cluster) recordPolicy(release testenv.Version) {
	sdk := filepath.Join(release.Tree(c.t), "sdk", "c")
	example := "inorder.c"
	if release.Level <= 9 {
		example = "strict.c"
	}
	text, err := os.ReadFile(filepath.Join(sdk, example))
	check(c.t, err)
	source := strings.ReplaceAll(string(text), "inorder-c", "strict-c") // the name in all fixtures
	if release.Level >= 4 {
		source = strings.NewReplacer(`[\"jobs\"]`, `[\"jobs\",\"state\"]`,
			"rowel_plan_begin();", `rowel_plan_begin(); rowel_state_set("key", 3, "value", 5);`).Replace(source)
	}
	run(c.t, c.dir, testenv.Program(c.t, "clang", "clang"), "--target=wasm32-wasi", "-O2", "-mexec-model=reactor", "-Wl,--strip-all",
		"-I", sdk, "-o", "policy.wasm", writeFile(c.t, c.dir, "policy.c", source))
	c.rowel("plugin", "install", "policy.wasm")
	c.rowel("plugin", "activate", "strict-c@1.0.0")
	recorder := c.command(c.t.Context(), "plugin", "record", "cycles.bin", "--duration=5s")
	check(c.t, recorder.Start())
	for start := time.Now(); time.Since(start) < 5*time.Second; time.Sleep(time.Second) {
		c.submit("true", "--wait")
	}
	check(c.t, recorder.Wait())
	c.await(`[1-9]\d* (calls|cycles)`, "plugin", "replay", "policy.wasm", "cycles.bin")
}

// awaitResult waits until the shim of a job has written its end.
func awaitResult(t *testing.T, s *spool.Spool, job string) spool.Attempt {
	attempt, err := spool.ParseAttempt(job + ".1")
	check(t, err)
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(200 * time.Millisecond) {
		if r, err := s.Read(attempt); err == nil && r.End != nil {
			return attempt
		} else if time.Now().After(deadline) {
			t.Fatalf("job %s has no result in the spool: %v", job, err)
		}
	}
}
