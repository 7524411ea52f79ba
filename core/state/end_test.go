package state

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/test/testenv"
)

// A kind of job is submitted and started by run, which returns the record whose script runs on n0.
var jobKinds = map[string]func(s *site, change func(*core.JobSpec)) core.JobID{
	"batch":     func(s *site, c func(*core.JobSpec)) core.JobID { return s.start(s.submit(job(c))[0]) },
	"two nodes": func(s *site, c func(*core.JobSpec)) core.JobID { return s.start(s.submit(job(c, on(2)))[0]) },
	"element": func(s *site, c func(*core.JobSpec)) core.JobID {
		return s.start(s.submit(job(c, array(s.t, "0-1")))[0])
	},
	"heterogeneous": func(s *site, c func(*core.JobSpec)) core.JobID { return s.start(s.submitHet(job(c), job())) },
	"was suspended": func(s *site, c func(*core.JobSpec)) core.JobID {
		id := s.start(s.submit(job(c))[0])
		s.apply(core.SuspendJobs{JobSelection: selecting(id)})
		s.apply(core.ResumeJobs{JobSelection: selecting(id)})
		return id
	},
}

func selecting(id core.JobID) core.JobSelection {
	return core.JobSelection{Refs: []core.JobRef{whole(id)}}
}

func exits(report core.JobReport) func(*site, core.JobID) {
	return func(s *site, id core.JobID) {
		report.Job, report.Attempt = id, 1
		s.apply(core.ReportJobs{Reports: []core.JobReport{report}})
	}
}

func cancels(s *site, id core.JobID) {
	s.apply(core.CancelJobs{JobSelection: selecting(id), By: "ann"})
}

func requeues(s *site, id core.JobID) {
	s.apply(core.RequeueJobs{JobSelection: selecting(id), By: "ann"})
}
func silence(s *site, _ core.JobID) { s.markDown("n0") }
func reboots(s *site, _ core.JobID) { s.boot("n0") }
func stops(s *site, _ core.JobID)   { s.stop() }

func preempts(s *site, id core.JobID) {
	urgent := s.submit(job(func(spec *core.JobSpec) { spec.Partition, spec.CPUsPerTask = "top", 8 }))[0]
	s.apply(core.ApplyPlan{Plan: core.Plan{Preempts: []core.Preempt{{Start: core.Start{Job: urgent, Nodes: []string{"n0"}}, Victims: []core.JobID{id}}}}})
	cancels(s, urgent)
}

var succeeds = exits(core.JobReport{State: core.JobCompleted, Ran: time.Second})

type endSteps = []func(*site, core.JobID)

// waysToEnd has the final state of a job, and of one with --requeue. Each further attempt succeeds.
var waysToEnd = map[string]struct {
	steps           endSteps
	plain, requeued core.JobState
	attempts        uint32 // of the job with --requeue
}{
	"success":              {endSteps{succeeds}, core.JobCompleted, core.JobCompleted, 1},
	"failure":              {endSteps{exits(core.JobReport{State: core.JobFailed, ExitCode: 3})}, core.JobFailed, core.JobFailed, 1},
	"failed launch":        {endSteps{exits(core.JobReport{State: core.JobFailed, Reason: core.ReasonJobLaunchFailure})}, core.JobFailed, core.JobFailed, 1},
	"failed prolog":        {endSteps{exits(core.JobReport{State: core.JobBootFail, Unstarted: true})}, core.JobBootFail, core.JobCompleted, 2},
	"time limit":           {endSteps{exits(core.JobReport{State: core.JobTimeout})}, core.JobTimeout, core.JobTimeout, 1},
	"out of memory":        {endSteps{exits(core.JobReport{State: core.JobOutOfMemory})}, core.JobOutOfMemory, core.JobOutOfMemory, 1},
	"preemption":           {endSteps{preempts}, core.JobPreempted, core.JobPreempted, 1},
	"cancellation":         {endSteps{cancels}, core.JobCancelled, core.JobCancelled, 1},
	"silence":              {endSteps{silence}, core.JobNodeFail, core.JobCompleted, 2},
	"reboot":               {endSteps{reboots}, core.JobNodeFail, core.JobCompleted, 2},
	"requeue":              {endSteps{requeues}, core.JobCompleted, core.JobCompleted, 2},
	"late success":         {endSteps{silence, succeeds}, core.JobCompleted, core.JobCompleted, 1},
	"later success":        {endSteps{silence, stops, succeeds}, core.JobCompleted, core.JobCompleted, 1},
	"node removal":         {endSteps{func(s *site, _ core.JobID) { s.apply(core.RemoveNodes{Names: []string{"n0"}, Force: true}) }}, core.JobNodeFail, core.JobCompleted, 2},
	"cancel, silent":       {endSteps{cancels, silence, stops, succeeds}, core.JobCancelled, core.JobCancelled, 1},
	"cancel, reboot":       {endSteps{cancels, reboots}, core.JobCancelled, core.JobCancelled, 1},
	"cancel, exit 0":       {endSteps{cancels, succeeds}, core.JobCancelled, core.JobCancelled, 1},
	"cancel a requeue":     {endSteps{requeues, cancels, silence}, core.JobCancelled, core.JobCancelled, 1},
	"cancel a preemption":  {endSteps{preempts, cancels, silence}, core.JobCancelled, core.JobCancelled, 1},
	"silent in the epilog": {endSteps{exits(core.JobReport{State: core.JobFailed, ExitCode: 3, Completing: true}), silence}, core.JobFailed, core.JobFailed, 1},
}

// Each of these follows the end, with a snapshot from before it.
var afterTheEnd = map[string]func(s *site, saved []byte){
	"nothing":        func(*site, []byte) {},
	"restore":        func(s *site, saved []byte) { s.restore(saved) },
	"an old restore": func(s *site, saved []byte) { s.count(); s.forget(); s.restore(saved) },
}

func TestEveryWayToEndEveryKindOfJob(t *testing.T) {
	testenv.Slow(t)
	for kind, run := range jobKinds {
		for way, end := range waysToEnd {
			for _, requeue := range []bool{false, true} {
				for later, follow := range afterTheEnd {
					t.Run(fmt.Sprintf("%s/%s/requeue=%t/%s", kind, way, requeue, later), func(t *testing.T) {
						s := newSite(t, wire.FeatureLevel)
						id := run(s, func(spec *core.JobSpec) { spec.Requeue, spec.NoRequeue = requeue, !requeue })
						parts := append(slices.Collect(s.View().Job(id).Components()), id)
						dependents := map[core.JobID]core.Dependency{}
						for _, part := range parts {
							for _, d := range []core.Dependency{{Kind: core.AfterOK}, {Kind: core.AfterNotOK}, {Kind: core.AfterAny}} {
								d.On = whole(part)
								dependents[s.dependOn(d)] = d
							}
						}
						saved := snapshot(t, s.Store)
						for _, step := range end.steps {
							step(s, id)
						}
						s.drain()
						follow(s, saved)
						s.drain()

						state, attempts := end.plain, uint32(1)
						if requeue {
							state, attempts = end.requeued, end.attempts
						}
						want(t, "state", s.last(id).State, state)
						want(t, "attempts", s.last(id).Attempt, attempts)
						for _, part := range parts {
							if unstarted := s.last(part).StartedAt.IsZero(); !unstarted {
								want(t, "state of a component", s.last(part).State, state)
							}
						}
						for dependent, d := range dependents {
							met := d.Kind == core.AfterAny || (d.Kind == core.AfterOK) == (state == core.JobCompleted)
							if awaits := s.View().Job(dependent).Awaits; met != (awaits == nil) || !met && !awaits.Never {
								t.Errorf("%v awaits %+v", d, awaits)
							}
						}
						s.checkBooks()
					})
				}
			}
		}
	}
}

func TestEveryWayToEndAPendingJob(t *testing.T) {
	for way, test := range map[string]struct {
		end   func(*site, core.JobID)
		terms core.Terms
		state core.JobState
	}{
		"cancellation": {cancels, core.Terms{}, core.JobCancelled},
		"deadline": {func(s *site, id core.JobID) {
			s.now = s.now.Add(3 * time.Hour)
			s.apply(core.ApplyPlan{Plan: core.Plan{Expired: []core.JobID{id}}})
		}, core.Terms{End: start.Add(2 * time.Hour)}, core.JobDeadline},
		"dependency": {
			func(s *site, _ core.JobID) { cancels(s, 1) },
			core.Terms{EndIfInvalid: true, Dependencies: []core.Dependency{{Kind: core.AfterOK, On: whole(1)}}},
			core.JobCancelled,
		},
	} {
		for kind, submit := range map[string]func(*site, core.JobSpec) core.JobID{
			"batch":         func(s *site, spec core.JobSpec) core.JobID { return s.submit(spec)[0] },
			"array":         func(s *site, spec core.JobSpec) core.JobID { array(s.t, "0-3")(&spec); return s.submit(spec)[0] },
			"heterogeneous": func(s *site, spec core.JobSpec) core.JobID { return s.submitHet(spec, job()) },
		} {
			t.Run(kind+"/"+way, func(t *testing.T) {
				s := newSite(t, wire.FeatureLevel)
				s.submit(job())
				id := submit(s, job(func(spec *core.JobSpec) { spec.Terms = new(test.terms) }))
				dependent := s.dependOn(core.Dependency{Kind: core.AfterNotOK, On: whole(id)})
				test.end(s, id)
				s.drain()
				want(t, "state", s.last(id).State, test.state)
				want(t, "dependency", s.View().Job(dependent).Awaits, nil)
				s.checkBooks()
			})
		}
	}
}

func TestCancelledComponentStaysCancelled(t *testing.T) {
	cancelPart := func(s *site, id core.JobID) { want(s.t, "error", s.cancel(component(id, 1)), nil) }
	partSilent := func(s *site, _ core.JobID) { s.markDown("n1") }
	for name, test := range map[string]struct {
		steps endSteps
		want  string
	}{
		"its node hangs":               {endSteps{cancelPart, partSilent}, "R CA"},
		"both nodes hang":              {endSteps{cancelPart, silence, partSilent}, "NF CA"},
		"the leader's node hangs":      {endSteps{cancelPart, stops, silence}, "NF CA"},
		"the job is being requeued":    {endSteps{silence, cancelPart}, "CA CA"},
		"the job is requeued on order": {endSteps{cancelPart, stops, requeues}, "PD PD"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, wire.FeatureLevel)
			id := jobKinds["heterogeneous"](s, requeueable)
			for _, step := range append(test.steps, stops) {
				step(s, id)
			}
			s.wantHet(id, test.want)
		})
	}
}

func TestEndsOfReleasedLevelsKeepTheirResults(t *testing.T) {
	s := newSite(t, feature.Ends-1)
	id := jobKinds["batch"](s, requeueable)
	cancels(s, id)
	silence(s, id)
	wantState(s.replica, id, core.JobNodeFail)
	want(t, "exit code", s.View().Job(id).ExitCode, 0)
}

// TestUsageEqualsTheHistoryUnderRandomEnds mixes all of the above with snapshots that are saved and restored at any time.
func TestUsageEqualsTheHistoryUnderRandomEnds(t *testing.T) {
	testenv.Slow(t)
	source := newRandom(t)
	for range 20 {
		s, r := newSite(t, wire.FeatureLevel), &random{Rand: rand.New(rand.NewPCG(source.Uint64(), 0))}
		saved := [][]byte{snapshot(t, s.Store)}
		for range 80 {
			target := pick(r, append(slices.Collect(s.View().Jobs()), nil))
			if target == nil || r.IntN(8) == 0 {
				kind := pick(r, []string{"batch", "two nodes", "element", "heterogeneous"})
				jobKinds[kind](s, func(spec *core.JobSpec) { spec.Requeue = r.IntN(2) == 0 })
				continue
			}
			id, before := target.ID, s.View()
			pick(r, []func(){
				func() { s.start(id) },
				func() { s.start(id) },
				func() { s.report(id, core.JobCompleted) },
				func() { s.report(id, core.JobTimeout) },
				func() { cancels(s, id) },
				func() { requeues(s, id) },
				func() { s.apply(core.SuspendJobs{JobSelection: selecting(id)}) },
				func() { s.apply(core.ResumeJobs{JobSelection: selecting(id)}) },
				func() {
					s.apply(core.ReportUsage{Cleared: []core.NodeUsage{{Job: id, Attempt: target.Attempt, Node: pick(r, siteNodes)}}})
				},
				func() { s.markDown(pick(r, siteNodes)) },
				func() { s.boot(pick(r, siteNodes)) },
				func() { s.boot(pick(r, siteNodes)) },
				func() { s.dependOn(core.Dependency{Kind: core.AfterAny, On: whole(id)}) },
				s.stop, s.count, s.forget,
				func() { saved = append(saved, snapshot(t, s.Store)) },
				func() { s.restore(pick(r, saved)) },
			})()
			s.record()
			if s.counted() != s.recorded() {
				t.Fatalf("after the entries %d to %d, the budget has %d s and the history %d s", before.Index()+1, s.index, s.counted(), s.recorded())
			}
		}
		s.drain()
		s.checkBooks()
		for job := range s.View().Pending() {
			if job.Awaits != nil && !s.isPending(job.Awaits.List[0].On.ID) {
				t.Errorf("job %d waits for a finished job: %+v", job.ID, job.Awaits)
			}
		}
		if t.Failed() {
			return
		}
	}
}

func TestNodesOfACompletingJobAreReleasedOneByOne(t *testing.T) {
	s := newSite(t, wire.FeatureLevel)
	id := jobKinds["two nodes"](s, requeueable)
	clear := func(attempt uint32, node string) uint32 {
		s.accepted(core.ReportUsage{Cleared: []core.NodeUsage{{Job: id, Attempt: attempt, Node: node}}})
		checkInvariants(t, s.View())
		return s.View().Node(node).Jobs
	}
	want(t, "jobs on the node of a running job", clear(1, "n0"), 1)
	exits(core.JobReport{State: core.JobCompleted, Completing: true})(s, id)
	want(t, "jobs after another attempt's release", clear(2, "n0"), 1)
	want(t, "jobs on a node that is not the job's", clear(1, "n2"), 0)
	want(t, "jobs on the released node", clear(1, "n0"), 0)
	want(t, "jobs after a second release", clear(1, "n0"), 0)
	_, err := s.View().TryActions("bank", []core.Action{{Kind: core.ActionPower, Power: core.PoweringDown, Nodes: []string{"n0"}}}, s.now)
	wantCode(t, err, "power_state_conflict") // the job needs its final report
	next := s.mustStart(s.submit(job(func(spec *core.JobSpec) { spec.Exclusive = true }))[0], "n0")
	succeeds(s, id)
	wantState(s.replica, next, core.JobRunning)
	s.drain()
	s.checkBooks()
}

func TestRestoreWithoutTheRecordOfAJob(t *testing.T) {
	s := newSite(t, wire.FeatureLevel)
	id := jobKinds["batch"](s, requeueable)
	dependent := s.dependOn(core.Dependency{Kind: core.AfterAny, On: whole(id)})
	saved, savedAt := snapshot(t, s.Store), s.now
	succeeds(s, id)
	s.count()
	s.forget()
	s.restoreState(saved, false)
	wantState(s.replica, id, core.JobNodeFail)
	want(t, "end", s.View().Job(id).EndedAt, savedAt)
	want(t, "dependency", s.View().Job(dependent).Awaits, nil)
	s.refused(core.Invalid, core.RestoreState{Upload: s.uploadState(saved), HistoryBytes: 9})
}

func TestNewClusterBillsALostJobUntilTheSave(t *testing.T) {
	old := newSite(t, wire.FeatureLevel)
	id := jobKinds["batch"](old, func(*core.JobSpec) {})
	old.count()
	saved := snapshot(t, old.Store)
	r := newReplica(t)
	r.now = r.now.Add(24 * time.Hour)
	r.accepted(core.RegisterNode{Name: "n0", BootID: "next", Capacity: core.Resources{CPUs: 8}})
	r.restoreState(saved, true)
	wantState(r, id, core.JobNodeFail)
	want(t, "elapsed", r.View().Job(id).Elapsed(r.now), time.Second)
	want(t, "usage", r.costs()[cluster.Payer{User: "ann"}], 1)
}

func TestDryRunListsWhatARestoreDoes(t *testing.T) {
	s := newSite(t, wire.FeatureLevel)
	runs, ends := s.run("n0"), s.run("n0")
	ids := s.submit(job(), job(), job(), job(array(t, "0-5")))
	saved := snapshot(t, s.Store)
	succeeds(s, ends)
	succeeds(s, s.start(ids[1]))
	s.start(ids[2])
	succeeds(s, s.start(ids[3]))
	succeeds(s, s.start(ids[3]))
	s.run("n0")
	s.submit(job())
	before := s.View().Digest()
	restored, effects, err := s.View().TryRestore(s.pack(nil, saved), core.RestoreState{}, s.now)
	var got []string
	for _, e := range effects {
		got = append(got, e.Effect+" "+e.Job)
	}
	want(t, "error", err, nil)
	want(t, "effects", got, []string{"kill 5", "kill 9", "drop 10", "rerun 4", "rerun 5", "rerun 6_[0-1]"})
	want(t, "digest", s.View().Digest(), before)
	want(t, "result", s.restoreState(saved, false), restored)
	wantState(s.replica, runs, core.JobRunning)
}
