package history_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/history"
)

// savedAs returns a closed history file that fill has written.
func savedAs(t *testing.T, fill func(*history.History)) string {
	path := filepath.Join(t.TempDir(), history.FileName)
	old := open(t, path)
	fill(old)
	closeFile(t, old)
	return path
}

// wantLack expects no error for an empty lack.
func wantLack(t *testing.T, h *history.History, path, lack string) {
	t.Helper()
	if err := h.CheckCovers(t.Context(), path); (err == nil) != (lack == "") || (err != nil && !strings.Contains(err.Error(), lack)) {
		t.Errorf("got %v, want the lack %q", err, lack)
	}
}

func TestOldHistoryIsCoveredOnlyWithAllItsRecords(t *testing.T) {
	c, h := newCluster(t), openNew(t)
	follows := func(old *history.History) { followTo(t, old, c) }
	c.run("ada", core.JobCompleted)
	path := savedAs(t, follows)
	wantLack(t, h, path, "lacks job 1")
	follows(h)
	wantLack(t, h, path, "")

	c.recordSteps(c.start(c.submit("ada", "")), "step", 0, 2500)
	path = savedAs(t, follows)
	wantLack(t, h, path, "lacks step 2.0")
	follows(h)
	wantLack(t, h, path, "")

	imports := func(old *history.History) { importJobs(t, old, 1, slurmJob(900, 10)) }
	path = savedAs(t, imports)
	wantLack(t, h, path, "imported job 900")
	imports(h)
	wantLack(t, h, path, "")
}

func TestOldHistoryIsNotCoveredWithoutItsScripts(t *testing.T) {
	c, h := newCluster(t), openNew(t)
	c.apply(core.ReplaceSpec{By: "root", Spec: core.ClusterSpec{Jobs: core.JobRules{StoreScripts: true}}})
	c.cancel(c.submitScript([]byte("#!/bin/sh\n")))
	path := savedAs(t, func(old *history.History) { followTo(t, old, c) })
	followTo(t, h, c)
	wantLack(t, h, path, "")
	prune(t, h, history.Retention{MaxSize: 1}, epoch)
	wantLack(t, h, path, "") // a full history gives them up
	prune(t, h, history.Retention{}, epoch)
	wantLack(t, h, path, "script of job 1")
}

func TestOldHistoryIsCoveredAfterRetention(t *testing.T) {
	for name, keep := range map[string]history.Retention{"by age": {MaxAge: 1}, "by size": {MaxSize: 1}} {
		t.Run(name, func(t *testing.T) {
			c, h := newCluster(t), openNew(t)
			job := c.start(c.submit("ada", ""))
			c.recordSteps(job, "step", 0, 2)
			c.end(job, core.JobCompleted)
			fill := func(to *history.History) {
				followTo(t, to, c)
				importJobs(t, to, 1, slurmJob(900, 10))
			}
			path := savedAs(t, fill)
			fill(h)
			prune(t, h, keep, muchLater)
			wantLack(t, h, path, "")
		})
	}
}
