package history_test

import (
	"context"
	"io"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/history"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	failedScript = "#!/bin/sh\n"
	keptForRerun = "#omitted:\nA=b\n"
)

func (c *cluster) failedJob() *core.Job {
	id := c.submitScript([]byte(failedScript))
	c.start(id)
	c.end(id, core.JobFailed)
	return c.View().Job(id)
}

func wantTexts(t *testing.T, when string, h *history.History, job *core.Job, want string) {
	t.Helper()
	if got := scriptOf(t, h, job); got != want {
		t.Errorf("%s: job %d has %q, want %q", when, job.ID, got, want)
	}
}

func TestEnvironmentForARerunExpiresAndIsInNoBackup(t *testing.T) {
	c, h, restored := newCluster(t), openNew(t), openNew(t)
	job := c.failedJob()
	followTo(t, h, c)
	restoreInto(t, restored, h, c.View().Index())
	wantTexts(t, "restored", restored, job, failedScript)
	if late, err := h.ScriptWithRerun(job, job.EndedAt.Add(time.Second)); err != nil || len(late.GetEnvironment()) > 0 {
		t.Errorf("expired, but not yet deleted: %v, %v", late, err)
	}

	keep := history.Retention{
		RerunLife: new(core.JobRules).RerunEnvironmentLife,
		Kept:      func(context.Context) (history.Mark, error) { return nil, io.EOF }, // the archive is down
	}
	week := job.EndedAt.Add(7 * 24 * time.Hour)
	_, _ = h.PruneOnce(t.Context(), keep, week.Add(-time.Second))
	wantTexts(t, "within the week", h, job, failedScript+keptForRerun)
	_, _ = h.PruneOnce(t.Context(), keep, week.Add(time.Second))
	wantTexts(t, "after it", h, job, failedScript)
}

func TestEnvironmentsOfRelease060GoOnlyByAPurge(t *testing.T) {
	c, h, restored := newCluster(t), openNew(t), openNew(t)
	partial, whole := c.failedJob(), c.failedJob()
	batch := &wire.ImportBatch{BackupIndex: 1}
	for job, environment := range map[*core.Job]string{partial: keptForRerun, whole: "A=b\n"} {
		script := &wire.JobScript{Script: []byte(failedScript), Environment: []byte(environment)}
		batch.Own = append(batch.Own, &wire.ImportedJob{Job: wire.FromJob(job), Script: script})
	}
	if _, err := h.RestoreOwn(batch, false); err != nil {
		t.Fatal(err)
	}
	if _, err := h.ExpireRerunEnvironments(t.Context(), partial.EndedAt.AddDate(1, 0, 0)); err != nil {
		t.Fatal(err)
	}
	wantTexts(t, "after a year", h, partial, failedScript+keptForRerun)
	restoreInto(t, restored, h, 1)
	wantTexts(t, "restored", restored, partial, failedScript)

	if deleted, err := h.PurgeRerunEnvironments(t.Context()); deleted != 1 || err != nil {
		t.Errorf("purged %d: %v", deleted, err)
	}
	wantTexts(t, "purged", h, partial, failedScript)
	wantTexts(t, "purged", h, whole, failedScript+"A=b\n")
}
