package state

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/lifecycle"
)

// A log of a released level must give that release's state, so each rule begins exactly at its level.
func TestEachRuleBeginsAtItsLevel(t *testing.T) {
	lostHet := func(r *replica, changes ...func(*core.JobSpec)) core.JobID {
		r.addNode("n0", 4, 0)
		leader := r.runHet(changes...)
		r.markDown("n0")
		r.exitStopped()
		return leader
	}
	for name, c := range map[string]struct {
		level   uint32
		applies func(*replica) bool
	}{
		"attempts are kept": {feature.Attempts, func(r *replica) bool {
			requeueRunning(r, r.runAs())
			return len(attempts(r)) == 1
		}},
		"aftercorr on an element means its array": {feature.ElementReview, func(r *replica) bool {
			r.submit(job(array(t, "1-2")))
			r.submit(job(array(t, "1-2"), after(dependency(core.AfterCorr, element(1, 1)))))
			return r.View().Job(2).Awaits.List[0].On.Index == nil
		}},
		"an array remembers a forgotten failure": {feature.ArrayOutcomes, func(r *replica) bool {
			r.report(r.mustStart(r.submit(job(array(t, "1-2")))[0], "n1"), core.JobFailed)
			r.forgetAll()
			return r.View().Job(1).ArrayFailed
		}},
		"a release restarts the age": {feature.ReleaseTimes, func(r *replica) bool {
			r.apply(releaseOf(whole(r.submit(job(func(s *core.JobSpec) { s.Hold = true }))[0])))
			return !r.View().Job(1).Paused().Released.IsZero()
		}},
		"outages are kept": {feature.Outages, func(r *replica) bool {
			r.markDown("n1")
			r.register("new")
			return len(slices.Collect(r.View().Outages())) == 1
		}},
		"nodes get uneven shares of tasks": {feature.Shares, func(r *replica) bool {
			id := r.runAs(func(s *core.JobSpec) { s.Nodes, s.Tasks = 2, 3 })
			return r.View().Job(id).Placements[1].CPUs == 1
		}},
		"an element can depend on another of its array": {feature.ElementDependencies, func(r *replica) bool {
			r.submit(job(array(t, "1-2")))
			change := core.JobChanges{Dependencies: &core.Dependencies{List: []core.Dependency{dependency(core.AfterOK, element(1, 1))}}}
			return r.code(core.UpdateJobs{JobSelection: these(element(1, 2)), Changes: change, By: "ann"}) == ""
		}},
		"a list of partitions keeps its range of nodes": {feature.PartitionAlternatives, func(r *replica) bool {
			r.specify(func(s *core.ClusterSpec) {
				s.Partitions = []core.Partition{{Name: "a", Default: true, MaxNodes: 2}, {Name: "b"}}
			})
			r.submit(job(among("a,b"), func(s *core.JobSpec) { s.Tasks, s.MaxNodes = 3, 3 }))
			return r.View().Job(1).Spec.MaxNodes == 3
		}},
		"QOS that preempt each other do not": {feature.OrderedPreemption, func(r *replica) bool {
			r.specify(func(s *core.ClusterSpec) {
				specifyTiers(s)
				s.QOS = []core.QOS{{Name: "high", Preempts: []string{"low"}}, {Name: "low"}}
			})
			victim := r.runAs(in(core.PreemptCancel), func(s *core.JobSpec) { s.QOS = "high" })
			id := r.urgent(func(s *core.JobSpec) { s.QOS = "low" })
			return len(r.preempt(id, "n1", victim).Preempted) == 0
		}},
		"a preemptor notes its victim's exit": {feature.OrderedPreemption, func(r *replica) bool {
			r.specify(specifyTiers)
			victim, id := r.runAs(in(core.PreemptCancel), cpus(4)), r.urgent()
			r.preempt(id, "n1", victim)
			r.report(victim, core.JobCancelled)
			return !r.View().Job(id).Paused().Freed.IsZero()
		}},
		"a success outranks a requeue by an automation": {feature.Results, func(r *replica) bool {
			r.automate("mender")
			r.act("mender", core.Action{Kind: core.ActionRequeue, Job: r.runAs()})
			r.report(1, core.JobCompleted)
			return r.View().Job(1).State == core.JobCompleted
		}},
		"a lost attempt outlasts the retention": {feature.Results, func(r *replica) bool {
			r.runAs(requeueable)
			r.markDown("n1")
			r.forgetAll()
			return len(attempts(r)) == 1
		}},
		"suspensions count in whole seconds": {feature.Budgets, func(r *replica) bool {
			r.suspend(r.runAs())
			r.now = r.now.Add(time.Millisecond)
			r.apply(core.ResumeJobs{JobSelection: selected(1), By: "ada"})
			return r.View().Job(1).Paused().Earlier == time.Second
		}},
		"a reset of usage is an event": {feature.Budgets, func(r *replica) bool {
			r.automate("bank")
			return len(r.eventsOf(func() { r.accepted(core.ResetUsage{}) })) == 1
		}},
		"an automation cannot hold a requeuing job": {feature.NextAttempts, func(r *replica) bool {
			r.automate("mender")
			id := r.jobIn("requeuing")
			r.act("mender", core.Action{Kind: core.ActionHold, Job: id})
			return r.code(core.HoldJobs{JobSelection: selected(id), Hold: core.HeldByUser, By: "ann"}) == ""
		}},
		"a job that is stopping can be cancelled": {feature.Ends, func(r *replica) bool {
			r.runAs(on(2))
			r.markDown("n2")
			must(r.cancel(whole(1)))
			return r.View().Job(1).CancelledBy != ""
		}},
		"cancelling a requeuing component ends its job": {feature.Ends, func(r *replica) bool {
			r.addNode("n0", 4, 0)
			r.requeue(r.runHet())
			must(r.cancel(component(1, 1)))
			return r.View().Job(1).CancelledBy != ""
		}},
		"a cancelled component keeps its job from a requeue": {feature.Ends, func(r *replica) bool {
			r.addNode("n0", 4, 0)
			r.runHet(requeueable)
			must(r.cancel(component(1, 1)))
			r.markDown("n0")
			return r.View().Job(1).State == core.JobNodeFail
		}},
		"a lost node decides the end of a stopped script": {feature.Results, func(r *replica) bool {
			e := r.staged()
			stopped := &core.Job{Spec: new(job()), State: core.JobCompleting, Reason: core.ReasonNodeDown}
			end, _ := e.Jobs.ReportedEnd(stopped, lifecycle.Ending{JobReport: core.JobReport{State: core.JobFailed}})
			return end.State == core.JobNodeFail
		}},
		"the ID of a command counts restores": {feature.RestoredWork, func(r *replica) bool {
			e := r.staged()
			before := e.Outbox.CallID(0)
			e.Restores++
			return e.Outbox.CallID(0) != before
		}},
		"a restore tells automations of the jobs that it ends": {feature.RestoredWork, func(r *replica) bool {
			r.automate("watcher")
			saved := snapshot(t, r.Store)
			r.runAs()
			r.restoreState(saved, false)
			return len(waitingEnds(r.View(), "watcher")) > 0
		}},
		"a resumed drain creates no node": {feature.CloudRules, func(r *replica) bool {
			r.accepted(core.DrainNode{Name: "later", Drain: true, Since: start})
			r.accepted(core.DrainNode{Name: "later"})
			return r.View().Node("later") == nil
		}},
		"components follow a late result": {feature.Ends, func(r *replica) bool {
			r.report(lostHet(r), core.JobCompleted)
			return r.View().Job(2).State == core.JobCompleted
		}},
		"their attempts outlast the retention": {feature.Ends, func(r *replica) bool {
			lostHet(r, requeueable)
			r.forgetAll()
			return len(attempts(r)) == 3
		}},
		"a job that is cancelled after a restore gets an unused attempt": {feature.Ends, func(r *replica) bool {
			r.automate("watcher")
			requeueRunning(r, r.runAs())
			r.restoreState(snapshot(t, r.Store), false)
			want(t, "events", kinds(r.eventsOf(func() { must(r.cancel(whole(1))) })), "ended")
			return r.View().Job(1).Attempt == core.AttemptsBetweenRestores
		}},
	} {
		for level, applies := range map[uint32]bool{c.level - 1: false, c.level: true} {
			want(t, fmt.Sprint(name, " at level ", level), c.applies(withNodes(atLevel(level, newReplica(t)))), applies)
		}
	}
}
