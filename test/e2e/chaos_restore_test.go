package e2e

import (
	"context"
	"crypto/rand"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// period is a span of the test's own clock.
type period struct{ from, until time.Time }

// rollbacks holds the periods from a save until its restore. The restore undoes their writes.
type rollbacks struct {
	running sync.Mutex // held during a restore: a second upload would replace its own

	mu      sync.Mutex
	periods []period // guarded by mu
	pending int      // guarded by mu; restores without an outcome yet
}

func (r *rollbacks) inProgress() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.pending > 0
}

// touch reports whether a restore may have undone what happened in a period.
func (r *rollbacks) touch(p period) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.periods, func(q period) bool { return p.from.Before(q.until) && q.from.Before(p.until) })
}

// chaosRetention is jobs.retention in the seeds that restore an old backup.
const chaosRetention = 2 * time.Second

// backup is a file of rowel snapshot save.
type backup struct {
	path  string
	began time.Time
}

func (c *chaos) saveBackup(limit time.Duration) (backup, error) {
	b := backup{filepath.Join(c.dir, rand.Text()+".snap"), time.Now()}
	ctx, cancel := timeout(c.t, limit)
	defer cancel()
	_, err := c.runAsOperator(ctx, "snapshot", "save", b.path)
	return b, err
}

// restoreSnapshot saves a snapshot, and restores it at the fault's end. In between, exports may fail.
func (c *chaos) restoreSnapshot(f chaosFault) func() {
	repair := func() {}
	if f.variant%3 > 0 {
		repair = c.failExports(f)
	}
	saved, err := c.saveBackup(3 * time.Second)
	if err != nil {
		c.logf("save a snapshot: error %v", err)
		return repair
	}
	return func() { c.restoreInBackground(saved, func() {}, repair) }
}

// restoreOldBackup saves a snapshot while jobs of each kind run and others wait for them. It restores it once those that
// ran have finished and have left the state.
func (c *chaos) restoreOldBackup(chaosFault) func() {
	staged := c.stageJobs()
	ordinary, array, het := staged.submitKinds("saved", "", "")
	for _, dependencies := range [][]core.Dependency{
		dependingOn(core.AfterOK, core.JobRef{ID: ordinary}),
		dependingOn(core.AfterAny, core.JobRef{ID: array}),
		dependingOn(core.AfterOK, core.JobRef{ID: het + 1}),
	} {
		dependent := staged.job("dependent", "")
		dependent.Spec.Terms.Dependencies = dependencies
		c.submit(dependent)
	}
	var saved backup
	eventually(c.t, hangTimeout, "a snapshot is saved", func() bool {
		var err error
		saved, err = c.saveBackup(serviceBound)
		c.logf("save a snapshot: error %v", err)
		return err == nil
	})
	staged.letExit()
	if !c.overlapsScenario {
		for _, id := range []core.JobID{ordinary, array, het} {
			c.finish(id, chaosRecovery)
		}
	}
	var before jobRecords // written before the round ends
	refs := []core.JobRef{{ID: ordinary}, {ID: array, Index: new(uint32(0))}, {ID: het}, {ID: het + 1}}
	c.finalChecks = append(c.finalChecks, func(after jobRecords) {
		for _, ref := range refs {
			c.checkResultKept(before.last(ref), after.last(ref))
		}
	})
	return func() { c.restoreInBackground(saved, func() { before = c.awaitForgotten(refs) }, func() {}) }
}

// awaitForgotten waits until jobs have left the state, and returns the records as of then. It gives up after a while,
// because a fault may keep a job from ending.
func (c *chaos) awaitForgotten(refs []core.JobRef) jobRecords {
	ctx, cancel := timeout(c.t, 10*chaosRetention)
	defer cancel()
	left := "no controller answers"
	for waitFor(ctx, 300*time.Millisecond) {
		state, err := c.client.Jobs(ctx, api.JobFilter{All: true})
		at := slices.IndexFunc(refs, func(ref core.JobRef) bool { return jobRecords(state).last(ref) != nil })
		if at >= 0 {
			left = describeComponent(jobRecords(state).last(refs[at]))
		} else if err == nil {
			records, err := c.readRecords(ctx)
			c.logf("the backup's jobs have left the state; read the history: error %v", err)
			return records
		}
	}
	c.logf("the backup's jobs are still in the state: %s", left)
	return nil
}

// checkResultKept requires that a restore has not changed a job that ran at the save and had succeeded since.
func (c *chaos) checkResultKept(before, after *core.Job) {
	if before == nil || before.State != core.JobCompleted || core.RestartCount(before.Attempt) > 0 {
		return
	}
	if after == nil || after.State != before.State || after.Attempt != before.Attempt || !after.EndedAt.Equal(before.EndedAt) {
		c.t.Errorf("a restore has changed job %s, which was COMPLETED at %s, to %+v", before.DisplayID(), before.EndedAt, after)
	}
}

// restoreInBackground restores a backup between two calls. The round waits for all three.
func (c *chaos) restoreInBackground(saved backup, before, after func()) {
	r := &c.rollbacks
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pending++
	c.operator.Go(func() {
		defer after()
		before()
		c.restoreUntilDone(saved.path)
		r.mu.Lock()
		defer r.mu.Unlock()
		r.periods, r.pending = append(r.periods, period{saved.began, time.Now()}), r.pending-1
	})
}

// restoreUntilDone repeats a restore until it succeeds, since one with an unknown outcome could take effect at any time.
func (c *chaos) restoreUntilDone(path string) {
	c.rollbacks.running.Lock()
	defer c.rollbacks.running.Unlock()
	all, cancel := timeout(c.t, chaosRecovery)
	defer cancel()
	for {
		ctx, cancel := context.WithTimeout(all, serviceBound)
		printed, err := c.runAsOperator(ctx, "snapshot", "restore", path)
		cancel()
		c.logf("restore: %q, error %v", printed, err)
		if err == nil {
			return
		}
		if !waitFor(all, 300*time.Millisecond) {
			c.t.Errorf("no restore succeeded within %s: %v", chaosRecovery, err)
			return
		}
	}
}

// noteFinished notes the listed jobs that have a final result. A late result can replace NODE_FAIL.
func (l *chaosLoad) noteFinished(jobs []*core.Job) {
	for _, job := range jobs {
		name := job.Spec.Name
		if job.ArrayID != 0 {
			name = fmt.Sprint(name, "_", job.ArrayIndex)
		}
		if job.State.Terminal() && job.State != core.JobNodeFail && job.Spec.On().HetOffset == 0 && job.ArrayPending.Empty() {
			l.finished.LoadOrStore(name, time.Now())
		}
	}
}

// rolledBack reports whether a restore may have removed a job or queued it again.
func (l *chaosLoad) rolledBack(job chaosJob) bool {
	life := period{job.submitted, time.Now()}
	ended, found := l.readMark(job.name, scriptEnded, 0)
	if _, again := l.readMark(job.name, scriptBegan, 1); found && !again && !l.lostItsNode(nil, job.submitted) {
		life.until = slices.MaxFunc([]time.Time{ended.at, job.acknowledged}, time.Time.Compare)
		if began, _ := l.readMark(job.name, scriptBegan, 0); began.at.After(life.until) { // a restore has reset the count
			life.until = began.at
		}
	}
	if seen, found := l.finished.Load(job.name); found && seen.(time.Time).Before(life.until) {
		life.until = slices.MaxFunc([]time.Time{seen.(time.Time), job.acknowledged}, time.Time.Compare)
	}
	return l.rollbacks.touch(life)
}
