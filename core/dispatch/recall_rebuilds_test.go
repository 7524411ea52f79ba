package dispatch_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// secondCluster replaces the rebuilt cluster.
type secondCluster struct{}

func (secondCluster) ClusterID() string       { return "second" }
func (secondCluster) RecoveredFrom() []string { return []string{"lost", "own"} }

const secondOutage = time.Hour

func (r rebuilt) repeatRestore() rebuilt {
	r.skipped += secondOutage
	r.restore()
	synctest.Wait() // the leader ends all sessions when it notices the restore
	return r
}

func (r rebuilt) rebuildFromOwnBackup(edits ...func(*core.RestoreState)) rebuilt {
	r.stop()
	saved := r.save()
	r.skipped += secondOutage
	return restoreElsewhere(r.room, saved, secondCluster{}, edits...)
}

func TestWideAttemptThatOutlastsAnEarlierRestoreHasNoResult(t *testing.T) {
	for name, again := range map[string]func(rebuilt) rebuilt{
		"the restore is repeated":  rebuilt.repeatRestore,
		"a later backup elsewhere": func(r rebuilt) rebuilt { return r.rebuildFromOwnBackup() },
	} {
		for endsAfter, want := range map[time.Duration]core.JobState{-time.Second: core.JobCompleted, time.Second: core.JobPending} {
			inRoom(t, func(t *testing.T, lost *room) {
				r := rebuildWithWideJob(lost)
				defer func() { r.stop() }()
				answer := r.result(r.launch(startedLater, "n1", "n2"), core.JobReport{
					State: core.JobCompleted, Ran: time.Minute, EndedAt: r.View().Rebuild().At.Add(endsAfter),
				})
				r = again(r)
				r.recall("n1", answer, 1, startedFirst, startedLater)
				if got := r.job(startedLater).State; got != want {
					t.Errorf("%s; it ends %v after the first: the job is %s", name, endsAfter, got)
				}
			})
		}
	}
}

func TestWideAttemptOfTheFirstRebuildKeepsItsResultInTheSecond(t *testing.T) {
	inRoom(t, func(t *testing.T, lost *room) {
		r := rebuildWithWideJob(lost)
		defer func() { r.stop() }()
		hello := helloOf("n1", 1, startedFirst, startedLater)
		hello.Cluster = r.binding()
		r = r.rebuildFromOwnBackup()
		launch := r.launch(startedLater, "n1", "n2")
		endedAt := launch.GetStartedAt().AsTime().Add(time.Minute)
		r.greet(hello, r.result(launch, core.JobReport{State: core.JobCompleted, Ran: time.Minute, EndedAt: endedAt}))
		if got := r.job(startedLater).State; got != core.JobCompleted {
			t.Errorf("the job is %s: %v", got, r.refusal)
		}
	})
}

// Each result must be what it is if the node returns to the first rebuild.
func TestNodeThatHasMissedARebuildRecallsItsResultsToTheNext(t *testing.T) {
	for _, isMarkedDown := range []bool{false, true} {
		for _, isHeterogeneous := range []bool{false, true} {
			for _, state := range []core.JobState{core.JobCompleted, core.JobFailed, core.JobCancelled} {
				var records [2]string
				for rebuilds := range records {
					inRoom(t, func(t *testing.T, lost *room) {
						r := rebuildWithShape(lost, isHeterogeneous, true)
						defer func() { r.stop() }()
						answer := r.savedResult(state)
						later := r.result(r.launch(startedLater, "n1"), core.JobReport{State: core.JobCompleted, Ran: time.Minute})
						answer.Results = append(answer.Results, later.Results...)
						if isMarkedDown {
							r.markDown("n1", "n2")
						}
						if rebuilds > 0 {
							r = r.rebuildFromOwnBackup()
						}
						r.recall("n1", answer, 1)
						records[rebuilds] = r.recordsOfSaved()
						if got := r.job(startedLater).State; got != core.JobCompleted {
							t.Errorf("marked down: %t: the later job is %s", isMarkedDown, got)
						}
					})
				}
				if records[0] != records[1] {
					t.Errorf("%s; marked down: %t, heterogeneous: %t: got %q, want %q", state, isMarkedDown, isHeterogeneous, records[1], records[0])
				}
			}
		}
	}
}

func TestNodeThatHasMissedARebuildIsBilledForNeitherOutage(t *testing.T) {
	for name, lose := range map[string]func(rebuilt){
		"it stays away": func(r rebuilt) { r.markDown("n1") },
		"it has rebooted": func(r rebuilt) {
			hello := helloOf("n1")
			hello.Node.BootId = "second/spool"
			r.greet(hello, &wire.Recalled{})
		},
	} {
		inRoom(t, func(t *testing.T, lost *room) {
			r := rebuildAfter(lost, func() {
				first := registration("n1", "before")
				first.BootID = "first/spool"
				lost.apply(first)
				lost.skipped = time.Hour // for the new log
			})
			defer func() { r.stop() }()
			savedAt := r.View().Rebuild().SavedAt
			r = r.rebuildFromOwnBackup()
			lose(r)
			if job := r.job(1); job.State != core.JobNodeFail || !job.EndedAt.Equal(savedAt) {
				t.Errorf("%s: the job is %s at %v, and was saved at %v", name, job.State, job.EndedAt, savedAt)
			}
		})
	}
}

func TestRerunInEitherRebuildAsksForNoResult(t *testing.T) {
	rerun, recovers := func(c *core.RestoreState) { c.Rerun = true }, func(*core.RestoreState) {}
	for _, edits := range [][2]func(*core.RestoreState){{rerun, recovers}, {recovers, rerun}} {
		inRoom(t, func(t *testing.T, lost *room) {
			r := rebuild(lost, edits[0]).rebuildFromOwnBackup(edits[1])
			defer r.stop()
			if isAsked, isWelcomed := r.greet(helloOf("n1", 1), &wire.Recalled{}); isAsked || !isWelcomed {
				t.Errorf("asked: %t, welcomed: %t", isAsked, isWelcomed)
			}
		})
	}
}
