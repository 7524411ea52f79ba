package state

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// rebuildWithArchive is rebuildNow with the records of all attempts that have ended.
func (r *replica) rebuildWithArchive(saved []byte) *replica {
	next := atLevel(feature.RebuildRecords, newReplica(r.t))
	next.now, next.keys = r.now.Add(time.Hour), r.keys
	past, err := PackHistory(r.endedAttempts())
	must(err)
	one[core.Restored](next, core.RestoreState{
		Upload: next.uploadPacked(next.pack(past, saved)), Foreign: true, ClusterID: "lost", HistoryBytes: uint64(len(past)),
	})
	return next
}

// billedMinutes returns the usage of the only payer.
func (r *replica) billedMinutes() (minutes uint64) {
	for _, seconds := range r.costs() {
		minutes += (seconds + 30) / 60
	}
	return minutes
}

func TestArchiveBillsASavedAttemptAsTheLostClusterDid(t *testing.T) {
	const steps = 5
	for seed := range uint64(60) {
		random := rand.New(rand.NewPCG(seed, 0))
		lost := atLevel(feature.RebuildRecords, billedSite(t))
		id := lost.mustStart(lost.submit(job(cpus(1), requeueable))[0], "n1")
		var saved []byte
		saveAt := random.IntN(steps)
		for step := range steps {
			lost.now = lost.now.Add(time.Duration(10+10*random.IntN(3)) * time.Minute)
			switch {
			case step == saveAt:
				lost.addNode("spare", 1, 0) // the save has the time of the last entry
				saved = snapshot(t, lost.Store)
			case random.IntN(3) == 0:
			case lost.View().Job(id).State == core.JobRunning:
				lost.suspend(id)
			default:
				want(t, "resume", lost.code(core.ResumeJobs{JobSelection: selected(id), By: "ada"}), "")
			}
		}
		lost.now = lost.now.Add(10 * time.Minute)
		if random.IntN(2) == 0 {
			lost.requeue(id)
		} else {
			want(t, "cancel", lost.code(core.CancelJobs{JobSelection: selected(id), By: "ada"}), "")
		}
		lost.exitStopped()

		r := lost.rebuildWithArchive(saved)
		checkInvariants(t, r.View())
		want(t, fmt.Sprint("minutes with seed ", seed), r.billedMinutes(), lost.billedMinutes())
	}
}

func TestComponentSharesTheLossAndTheLateEndOfItsLeader(t *testing.T) {
	for name, test := range map[string]struct {
		rule      func(*core.JobSpec)
		survives  bool // the component's node
		states    string
		leaderRan time.Duration
		minutes   uint64 // of both
	}{
		"both nodes are away": {rule: requeueable, states: "PD PD", leaderRan: 30 * time.Minute, minutes: 60},
		"it is requeued":      {rule: requeueable, survives: true, states: "PD PD", leaderRan: 30 * time.Minute, minutes: 60},
		"it starts once":      {rule: startsOnce, survives: true, states: "NF NF", leaderRan: 30 * time.Minute, minutes: 60},
		"the leader runs on":  {rule: requeueable, survives: true, states: "PD PD", leaderRan: 100 * time.Minute, minutes: 170},
	} {
		lost := atLevel(feature.RebuildRecords, billedSite(t))
		leader := lost.submitHet(job(test.rule), job(test.rule))
		lost.plan(lost.hetStarts(leader)...)
		started := lost.now
		lost.now = lost.now.Add(10 * time.Minute)
		lost.addNode("spare", 1, 0)

		r, _ := lost.rebuildNow(snapshot(t, lost.Store))
		if test.survives {
			r.accepted(core.RegisterNode{Name: "n1", Agent: "a", BootID: "1/s", Capacity: core.Resources{CPUs: 99}})
		} else {
			r.markDown("n1")
		}
		r.markDown("n0")
		r.exitStopped()
		r.wantHet(leader, test.states)
		want(t, name+": minutes until the save", r.billedMinutes(), 20)

		r.now = r.now.Add(time.Hour)
		r.tell(leader, core.JobReport{State: core.JobCompleted, EndedAt: started.Add(test.leaderRan)})
		r.wantHet(leader, "CD CD")
		want(t, name+": minutes", r.billedMinutes(), test.minutes)
	}
}

func TestLateResultBringsTheSuspensionsSinceTheSave(t *testing.T) {
	for _, isSuspendedAtTheSave := range []bool{false, true} {
		lost := atLevel(feature.RebuildRecords, billedSite(t))
		leader := lost.submitHet(job(requeueable), job(requeueable))
		lost.plan(lost.hetStarts(leader)...)
		started := lost.now
		lost.now = lost.now.Add(10 * time.Minute)
		if isSuspendedAtTheSave {
			want(t, "suspend", lost.code(core.SuspendJobs{JobSelection: selected(leader), By: "ada"}), "")
		}
		lost.now = lost.now.Add(5 * time.Minute)
		lost.addNode("spare", 1, 0)

		r, _ := lost.rebuildNow(snapshot(t, lost.Store))
		r.markDown("n0")
		r.markDown("n1")
		r.tell(leader, core.JobReport{State: core.JobCompleted, EndedAt: started.Add(50 * time.Minute), Suspended: 20 * time.Minute})
		r.wantHet(leader, "CD CD")
		for id := range r.View().Job(leader).Components() {
			want(t, "run time", r.View().Job(id).Elapsed(r.now).Round(time.Minute), 30*time.Minute)
		}
		want(t, fmt.Sprint("minutes, if suspended at the save: ", isSuspendedAtTheSave), r.billedMinutes(), 60)
	}
}

func TestOnlyARebuildMovesTheEndOfAComponent(t *testing.T) {
	for name, isRebuilt := range map[string]bool{"without a rebuild": false, "a failure after a rebuild": true} {
		r := atLevel(feature.RebuildRecords, billedSite(t))
		leader := r.submitHet(job(requeueable), job(requeueable))
		r.plan(r.hetStarts(leader)...)
		if isRebuilt {
			r, _ = r.rebuildNow(snapshot(t, r.Store))
			for _, node := range []string{"n0", "n1"} {
				r.accepted(core.RegisterNode{Name: node, Agent: "a", BootID: "1/s", Capacity: core.Resources{CPUs: 99}})
			}
		}
		r.now = r.now.Add(10 * time.Minute)
		r.markDown("n0")
		r.exitStopped()
		stopped := r.now

		r.now = r.now.Add(time.Hour)
		usage := core.Usage{CPUTime: time.Minute}
		r.tell(leader, core.JobReport{State: core.JobCompleted, EndedAt: r.now, Usage: usage, SystemTime: time.Second})
		r.wantHet(leader, "CD CD")
		want(t, name+": the component's end", r.View().Job(leader+1).EndedAt, stopped)
		result := r.View().Job(leader)
		want(t, name+": the leader's usage", []any{result.Usage, result.Placements[0].SystemTime}, []any{usage, time.Second})
		want(t, name+": its index", result.ModifyIndex, r.View().Index())
	}
}

func TestSuspensionIsNoLongerThanItsAttempt(t *testing.T) {
	for total, minutes := range map[time.Duration]uint64{-time.Hour: 60, 100 * time.Hour: 0} {
		lost := atLevel(feature.RebuildRecords, billedSite(t))
		id := lost.mustStart(lost.submit(job(cpus(1)))[0], "n1")
		saved, started := snapshot(t, lost.Store), lost.now

		r, _ := lost.rebuildNow(saved)
		r.accepted(core.RecoverJobs{Suspensions: []core.RecalledSuspension{{Job: id, Attempt: 1, Total: total}}})
		want(t, "of one that continues", r.View().Job(id).Paused().Earlier.Round(time.Minute), time.Duration(60-minutes)*time.Minute)

		r, _ = lost.rebuildNow(saved)
		r.markDown("n1")
		r.tell(id, core.JobReport{State: core.JobCompleted, EndedAt: started.Add(time.Hour), Suspended: total})
		want(t, "the bill of a late result", r.billedMinutes(), minutes)
		want(t, "its suspension", r.View().Job(id).Paused().Earlier.Round(time.Minute), time.Duration(60-minutes)*time.Minute)
	}
}

func TestLossThatAnotherNodeThanTheFirstReportsIsANodeFailure(t *testing.T) {
	loss := core.JobReport{State: core.JobNodeFail, Reason: core.ReasonNodeDown, FaultyNode: "n1"}
	for name, test := range map[string]struct {
		level     uint32
		isRebuilt bool
		state     core.JobState
		minutes   uint64
	}{
		"in service":          {level: feature.ReportedLosses, state: core.JobNodeFail, minutes: 20},
		"during an outage":    {level: feature.ReportedLosses, isRebuilt: true, state: core.JobNodeFail, minutes: 20},
		"at an earlier level": {level: feature.ReportedLosses - 1, state: core.JobRequeued, minutes: 20},
	} {
		r := atLevel(test.level, billedSite(t))
		id := r.mustStart(r.submit(job(on(2), cpus(1), requeueable))[0], "n0", "n1")
		r.now = r.now.Add(10 * time.Minute)
		r.addNode("spare", 1, 0) // the save has the time of the last entry
		if test.isRebuilt {
			r, _ = r.rebuildNow(snapshot(t, r.Store))
			r.accepted(core.RegisterNode{Name: "n0", Agent: "a", BootID: "1/s", Capacity: core.Resources{CPUs: 99}})
		}
		r.tell(id, loss)
		wantState(r, id, core.JobCompleting)
		r.exitStopped()

		wantState(r, id, core.JobPending)
		ended := r.endedAttempts()[0]
		want(t, name, ended.State, test.state)
		want(t, name+": the node is named", ended.Failed().Node == "n1", test.state == core.JobNodeFail)
		want(t, name+": minutes", r.billedMinutes(), test.minutes)
	}
}

// A surviving node recalls the later suspensions of a job before the job fails with another node.
func TestEndAsOfTheSaveHasOnlyTheSuspensionsUntilThen(t *testing.T) {
	for seed := range uint64(80) {
		random := rand.New(rand.NewPCG(seed, 0))
		rule := []func(*core.JobSpec){requeueable, startsOnce}[random.IntN(2)]
		lost := atLevel(feature.RebuildRecords, billedSite(t))
		id := lost.mustStart(lost.submit(job(cpus(1), rule))[0], "n1")
		toggle := func(r *replica) {
			if r.View().Job(id).State == core.JobRunning {
				r.suspend(id)
			} else {
				want(t, "resume", r.code(core.ResumeJobs{JobSelection: selected(id), By: "ada"}), "")
			}
		}
		for range random.IntN(4) {
			lost.now = lost.now.Add(10 * time.Minute)
			toggle(lost)
		}
		lost.now = lost.now.Add(10 * time.Minute)
		lost.addNode("spare", 1, 0) // the save has the time of the last entry
		saved := lost.View().Job(id)
		ran := saved.Ran(lost.now).Round(time.Minute)

		r, _ := lost.rebuildNow(snapshot(t, lost.Store))
		if random.IntN(4) > 0 {
			total := lost.now.Sub(saved.StartedAt) - ran + 25*time.Minute
			r.accepted(core.RecoverJobs{Suspensions: []core.RecalledSuspension{{Job: id, Attempt: 1, Total: total}}})
		}
		for range random.IntN(3) {
			r.now = r.now.Add(time.Minute)
			toggle(r)
		}
		r.markDown("n1")
		r.exitStopped()

		checkInvariants(t, r.View())
		ended := r.endedAttempts()[0]
		want(t, fmt.Sprint("run time with seed ", seed), ended.Elapsed(r.now).Round(time.Minute), ran)
		want(t, fmt.Sprint("minutes with seed ", seed), r.billedMinutes(), uint64(ran/time.Minute))
	}
}

func TestArchiveKeepsTheWaiverOfASavedAttempt(t *testing.T) {
	for name, rule := range map[string]func(*core.JobSpec){"requeued": requeueable, "final": startsOnce} {
		lost := atLevel(feature.RebuildRecords, billedSite(t))
		lost.bill(func(spec *core.ClusterSpec) { spec.Jobs.BillNodeFailures = new(false) })
		lost.mustStart(lost.submit(job(cpus(1), rule))[0], "n1")
		lost.now = lost.now.Add(10 * time.Minute)
		lost.addNode("spare", 1, 0) // the save has the time of the last entry
		saved := snapshot(t, lost.Store)
		lost.now = lost.now.Add(10 * time.Minute)
		lost.markDown("n1")

		r := lost.rebuildWithArchive(saved)
		want(t, name+": minutes", r.billedMinutes(), 0)
		want(t, name+": waived", r.endedAttempts()[0].Failed().Waived, true)
	}
}

func TestRepeatedRebuildKeepsTheBillOfASuspendedAttempt(t *testing.T) {
	for _, isSuspendedAtTheSave := range []bool{false, true} {
		lost := atLevel(feature.RebuildRecords, billedSite(t))
		id := lost.mustStart(lost.submit(job(cpus(1)))[0], "n1")
		lost.now = lost.now.Add(10 * time.Minute)
		if isSuspendedAtTheSave {
			lost.suspend(id)
		}
		lost.addNode("spare", 1, 0) // the save has the time of the last entry
		saved := snapshot(t, lost.Store)

		r, _ := lost.rebuildNow(saved)
		r.accepted(core.RecoverJobs{Suspensions: []core.RecalledSuspension{{Job: id, Attempt: 1, Total: 20 * time.Minute}}})
		want(t, "minutes after the rebuild", r.billedMinutes(), 50)
		one[core.Restored](r, core.RestoreState{Upload: r.uploadPacked(r.pack(nil, saved)), Foreign: true, ClusterID: "lost"})
		want(t, "minutes after its repetition", r.billedMinutes(), 50)
	}
}
