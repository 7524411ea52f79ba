package compat

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

// closedPartition keeps the entries of a fixture's tables pending, however old the fixture grows.
const closedPartition = `
partition "closed" {
  nodes = "n1"
  state = "down"
}
`

// rootTable has two entries. The recording cancels the second.
const rootTable = `DIR=/tmp
#SCRON --partition=closed --job-name=nightly --time=10
30 2 * * mon-fri du -s $DIR
#SCRON --partition=closed --job-name=cancelled
@weekly true
`

// backupFixture is the file fixture.json in an archive that recordBackup wrote. Beside it are:
//
//	controller/    Raft store and job history, after kill -9
//	saved.backup   from rowel backup save, with the same content
type backupFixture struct {
	Failed  string            // the ID of a job that only the history has, with its script
	Tables  map[string]string // from scrontab -l, by user
	Offline map[string]any    // the release's JSON output by command line, without a controller
	Live    map[string]any    // the same with one
}

// TestBackupAndScrontabFixtures reads the scrontab tables and the history of each release, from its data directory and
// from its backup.
func TestBackupAndScrontabFixtures(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	testenv.EachRelease(t, func(t *testing.T, release testenv.Version) {
		if release.Level < 7 {
			return
		}
		archive := filepath.Join(sourceTree(t), "test/compat/testdata", release.Name+"-backup.tar.gz")
		if _, err := os.Stat(archive); err != nil && *update {
			recordBackup(t, release, archive)
		} else if err != nil {
			t.Fatalf("%v; run: make compat TESTFLAGS=-update", err)
		}

		upgraded := newCluster(t, testenv.Binary(t))
		run(t, upgraded.dir, "tar", "--no-same-owner", "-xzf", archive)
		text, err := os.ReadFile(filepath.Join(upgraded.dir, "fixture.json"))
		check(t, err)
		var f backupFixture
		check(t, json.Unmarshal(text, &f))
		upgraded.prints(f.Offline)
		upgraded.start("controller")
		upgraded.has(f)
		if os.Getuid() == 0 { // the fixture's entries are root's
			upgraded.installsTable()
		}

		rebuilt := newCluster(t, testenv.Binary(t))
		rebuilt.start("controller")
		rebuilt.rowel("backup", "restore", "--foreign", filepath.Join(upgraded.dir, "saved.backup"))
		rebuilt.has(f)
	})
}

func (c *cluster) has(f backupFixture) {
	c.t.Helper()
	c.await("exit 3", "sacct", "--batch-script", "--jobs", f.Failed)
	c.prints(f.Live)
	c.await("^nightly PENDING\n$", "squeue", "--noheader", "--name=nightly", "--format=%j %T")
	c.await("^nightly\n$", "squeue", "--noheader", "--format=%j") // no job is left to store a table
	if len(f.Tables) == 0 {
		c.t.Error("the fixture has no table to compare")
	}
	for user, table := range f.Tables {
		c.await("^"+regexp.QuoteMeta(table)+"$", "scrontab", "-l", "-u", user)
	}
}

const yearlyTable = "# comment\n#SCRON --job-name=yearly --partition=closed\n@yearly true\n"

// installsTable replaces the caller's table with yearlyTable, and checks the job of its entry.
func (c *cluster) installsTable() {
	c.t.Helper()
	c.rowel("scrontab", writeFile(c.t, c.dir, "table", yearlyTable))
	job := strings.TrimSpace(c.rowel("squeue", "--noheader", "--name=yearly", "--format=%i"))
	c.await("^#!/bin/sh\ntrue\n$", "scontrol", "write", "batch_script", job, "-")
}

func recordBackup(t *testing.T, release testenv.Version, archive string) {
	testenv.Root(t, "record the tables of two users")
	c := newCluster(t, release.Binary(t))
	check(t, os.Symlink(c.binary, filepath.Join(c.dir, "rowel")))
	c.binary = filepath.Join(c.dir, "rowel") // a job stores its command line
	killController, killAgent := c.start("controller"), c.start("agent")
	c.await("n1", "nodes")
	c.rowel("apply", "--yes", writeFile(t, c.dir, "spec.hcl", fixtureSpec+closedPartition))

	f := backupFixture{Tables: map[string]string{}}
	f.Failed = c.submit("./rowel run --job-name=step true; exit 3")
	c.await("FAILED", "history", "--jobs", f.Failed)
	c.await(`^$`, "squeue", "--noheader", "--states=all")

	c.activateReleased(release, "scrontab", "{}", "--grant=action:hold", "--grant=action:requeue_finished", "--grant=action:update")
	c.rowel("scrontab", writeFile(t, c.dir, "table", rootTable))
	c.rowel("scancel", strings.TrimSpace(c.rowel("squeue", "--noheader", "--name=cancelled", "--format=%i")))
	c.await("#DISABLED: @weekly", "scrontab", "-l")
	c.rowel("scrontab", "-u", "daemon", writeFile(t, c.dir, "table", "# no entries\n"))
	for _, user := range []string{"root", "daemon"} {
		f.Tables[user] = c.rowel("scrontab", "-l", "-u", user)
	}

	c.rowel("backup", "save", "saved.backup")
	f.Live = c.readJSON([]string{"history --steps --jobs " + f.Failed})
	killAgent()
	killController()
	f.Offline = c.readJSON([]string{"backup inspect saved.backup"})
	text, err := json.MarshalIndent(f, "", "  ")
	check(t, err)
	writeFile(t, c.dir, "fixture.json", string(text))
	run(t, c.dir, "tar", "--sparse", "--exclude=controller/cache", "-czf", archive, "fixture.json", "controller", "saved.backup")
}
