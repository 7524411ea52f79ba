package state

import (
	"fmt"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/wire"
)

const judgeName = "judge"

// activateJudge activates an automation that may check and blame nodes, but not hold other ends.
func (r *replica) activateJudge() {
	r.install(plugin(core.PluginAutomation, judgeName, "1.0.0"), judgeName)
	c := activation(judgeName)
	c.Grants = append(c.Grants, "action:"+core.ActionCheck, "action:"+core.ActionBlame)
	r.activate(c)
}

func judging(t *testing.T) *replica {
	r := withNodes(atLevel(feature.Failures, newReplica(t)))
	r.activateJudge()
	return r
}

var (
	segfault = core.TaskFailure{Task: 3, Node: "n2", At: start, Signal: 11}
	crashed  = core.JobReport{State: core.JobFailed, ExitCode: 139, Failure: &core.Failure{First: segfault, OutputOffset: 70}}
)

func blaming(id core.JobID, node string) core.Action {
	return core.Action{Kind: core.ActionBlame, Job: id, Nodes: []string{node}, Cause: "gpu", Reason: "Xid 79"}
}

func (r *replica) checkCall() *core.CommandCall {
	r.t.Helper()
	for _, call := range r.commands() {
		if call.Command == core.CheckCommand {
			return call
		}
	}
	r.t.Fatal("no check is queued")
	return nil
}

// addFailureRecords adds a job that waits for a check, and one whose node was blamed.
func (r *replica) addFailureRecords() {
	r.activateJudge()
	r.addNode("blamed", 2, 0)
	var ids []core.JobID
	for range 2 {
		id := r.mustStart(r.submit(job(func(s *core.JobSpec) { s.Account = "again" }))[0], "blamed")
		r.tell(id, crashed)
		want(r.t, "check", r.act(judgeName, core.Action{Kind: core.ActionCheck, Job: id}), "")
		ids = append(ids, id)
	}
	faults := &core.NodeFaults{List: []core.NodeFault{{Node: "blamed", Cause: "gpu", Reason: "Xid 79"}}, Unchecked: "n9"}
	r.accepted(core.FinishCalls{Outcomes: []core.CommandOutcome{{ID: r.checkCall().ID, Faults: faults}}})
	want(r.t, "blame", r.act(judgeName, blaming(ids[0], "blamed")), "")
}

func TestAReportOfANodeCannotBlameOrWaive(t *testing.T) {
	r := withNodes(atLevel(feature.Failures, newReplica(t)))
	id := r.runAs(on(2))
	forged := core.Failure{First: segfault, OutputOffset: 70, Node: "n3", Cause: "gpu", Blamed: true, Waived: true}
	r.tell(id, core.JobReport{State: core.JobFailed, Failure: &forged})
	want(t, "failure", r.View().Job(id).Failed(), core.Failure{First: segfault, OutputOffset: 70})
}

func TestASuccessHasNoFailure(t *testing.T) {
	r := withNodes(atLevel(feature.Failures, newReplica(t)))
	id := r.runAs()
	r.tell(id, core.JobReport{State: core.JobCompleted, Failure: crashed.Failure})
	want(t, "failure", r.View().Job(id).Failed(), core.Failure{})
}

func TestNodeFailureNamesItsNodeAndCause(t *testing.T) {
	for name, c := range map[string]struct {
		fail func(*replica, core.JobID)
		want core.Failure
	}{
		"the first node is silent": {
			fail: func(r *replica, _ core.JobID) { r.markDown("n1") },
			want: core.Failure{Node: "n1", Cause: core.CauseDown},
		},
		"another node is silent": {
			fail: func(r *replica, id core.JobID) { r.markDown("n2"); r.report(id, core.JobCancelled) },
			want: core.Failure{Node: "n2", Cause: core.CauseDown},
		},
		"two nodes are silent": {
			fail: func(r *replica, _ core.JobID) { r.markDown("n2"); r.markDown("n1") },
			want: core.Failure{Node: "n2", Cause: core.CauseDown},
		},
		"a node cannot start it": {
			fail: func(r *replica, id core.JobID) {
				r.tell(id, core.JobReport{State: core.JobNodeFail, Unstarted: true, FaultyNode: "n2"})
			},
			want: core.Failure{Node: "n2", Cause: core.CauseLaunch},
		},
	} {
		r := withNodes(atLevel(feature.Failures, newReplica(t)))
		id := r.runAs(on(2), func(s *core.JobSpec) { s.NoRequeue = true })
		c.fail(r, id)
		wantState(r, id, core.JobNodeFail)
		want(t, name, r.View().Job(id).Failed(), c.want)
	}
}

func TestTheGrantOfBlameHoldsOnlyEndsThatAreNoSuccess(t *testing.T) {
	r := judging(t)
	good, narrow, wide := r.runAs(), r.runAs(), r.runAs(on(2))
	r.report(good, core.JobCompleted)
	r.tell(narrow, crashed)
	r.tell(wide, crashed)
	wantState(r, good, core.JobCompleted)
	wantState(r, narrow, core.JobCompleting)
	wantState(r, wide, core.JobCompleting)
	want(t, "CPUs that the wide job keeps", r.View().Node("n1").Allocated.CPUs, 1)
	r.consume(judgeName, r.View().NextEvent())
	wantState(r, narrow, core.JobFailed)
	want(t, "CPUs afterwards", r.View().Node("n1").Allocated.CPUs, 0)
	checkInvariants(t, r.View())
}

func TestACheckHoldsTheEndUntilItsResultWasSeen(t *testing.T) {
	r := judging(t)
	id := r.runAs(on(2))
	r.tell(id, crashed)
	want(t, "check", r.act(judgeName, core.Action{Kind: core.ActionCheck, Job: id, Seconds: 7}), "")
	r.consume(judgeName, r.View().NextEvent())
	wantState(r, id, core.JobCompleting)
	call := r.checkCall()
	want(t, "call", fmt.Sprint(call.Nodes, " ", call.Wait), "n[1-2] 7s")

	faults := &core.NodeFaults{List: []core.NodeFault{{Node: "n2", Cause: "gpu", Reason: "Xid 79"}}, Unchecked: "n1"}
	events := r.eventsOf(func() { r.accepted(core.FinishCalls{Outcomes: []core.CommandOutcome{{ID: call.ID, Faults: faults}}}) })
	want(t, "events", events, []core.AutomationEvent{{Kind: core.EventChecked, Slot: judgeName, Job: id, Attempt: 1, Faults: faults}})
	wantState(r, id, core.JobCompleting)
	r.consume(judgeName, r.View().NextEvent())
	wantState(r, id, core.JobFailed)
}

func TestANodeThatGoesDownDuringTheVerdictCanStillBeBlamed(t *testing.T) {
	r := judging(t)
	id := r.runAs(on(2))
	r.tell(id, crashed)
	r.markDown("n1")
	want(t, "blame", r.act(judgeName, blaming(id, "n1")), "")
	r.consume(judgeName, r.View().NextEvent())
	wantState(r, id, core.JobNodeFail)
}

func TestChecksAndBlameAreRefusedWhereTheyDoNotApply(t *testing.T) {
	r := judging(t)
	id, pending := r.runAs(on(2)), r.submit(job())[0]
	want(t, "while it runs", r.act(judgeName, blaming(id, "n2")), "end_not_held")
	r.tell(id, crashed)
	want(t, "another node", r.act(judgeName, blaming(id, "n3")), "blame_of_other_node")
	want(t, "an unknown node", r.act(judgeName, core.Action{Kind: core.ActionCheck, Nodes: []string{"n9"}}), "node_not_found")
	want(t, "a pending job", r.act(judgeName, core.Action{Kind: core.ActionCheck, Job: pending}), "job_not_started")
	want(t, "another attempt", r.act(judgeName, core.Action{Kind: core.ActionCheck, Job: id, Attempt: 2}), "job_restarted")

	both := activationAsOperator(judgeName)
	both.Grants = append(both.Grants, "action:"+core.ActionBlame)
	r.activate(both)
	good := r.runAs()
	r.report(good, core.JobCompleted)
	want(t, "a success", r.act(judgeName, blaming(good, "n1")), "blame_after_success")
}

func TestBelowLevel8NoFailureIsRecordedOrHeld(t *testing.T) {
	r := withNodes(atLevel(feature.Failures-1, newReplica(t)))
	r.activateJudge()
	failed, lost := r.runAs(), r.runAs(func(s *core.JobSpec) { s.NoRequeue = true })
	r.report(failed, core.JobFailed)
	r.markDown("n1")
	wantState(r, failed, core.JobFailed)
	want(t, "failure", r.View().Job(lost).Failed(), core.Failure{})
}

func TestABlamedAttemptIsANodeFailureInEveryBook(t *testing.T) {
	for kind, run := range jobKinds {
		for _, billed := range []bool{true, false} {
			for later, follow := range afterTheEnd {
				t.Run(fmt.Sprintf("%s/billed=%t/%s", kind, billed, later), func(t *testing.T) {
					s := newSite(t, wire.FeatureLevel)
					s.bill(func(spec *core.ClusterSpec) { spec.Jobs.BillNodeFailures = &billed })
					s.activateJudge()
					id := run(s, func(*core.JobSpec) {})
					dependent := s.dependOn(core.Dependency{Kind: core.AfterOK, On: whole(id)})
					saved := snapshot(t, s.Store)
					s.now = s.now.Add(time.Hour)
					s.tell(id, crashed)
					s.accepted(actions(s.View(), judgeName, blaming(id, "n0"), core.Action{Kind: core.ActionRequeue, Job: id, Reason: "again"}))
					s.stop()
					exits(crashed)(s, id) // a repeated report is no late result
					if awaits := s.View().Job(dependent).Awaits; awaits == nil || awaits.Never {
						t.Errorf("its dependent awaits %+v", awaits)
					}
					s.drain()
					s.consume(judgeName, s.View().NextEvent())
					follow(s, saved)
					s.drain()

					first := s.history[[2]uint64{uint64(id), 1}]
					want(t, "first attempt", fmt.Sprint(first.State, " ", first.ExitCode), "NODE_FAIL 139")
					want(t, "its failure", first.Failed(), core.Failure{
						First: segfault, OutputOffset: 70, Node: "n0", Cause: "gpu", Blamed: true, Waived: !billed,
					})
					want(t, "last attempt", s.last(id).State, core.JobCompleted)
					want(t, "its failure", s.last(id).Failed(), core.Failure{})
					want(t, "the hour is billed", s.costs()[cluster.Payer{User: "ann"}] >= 3600, billed)
					s.checkBooks()
				})
			}
		}
	}
}

func TestComponentsShareTheVerdictOnTheirJob(t *testing.T) {
	for name, end := range map[string]func(*site, core.JobID){
		"blamed": func(s *site, id core.JobID) {
			s.tell(id, core.JobReport{State: core.JobFailed, Completing: true})
			s.tell(id, crashed)
			wantState(s.replica, id+1, core.JobRunning)
			want(t, "blame", s.act(judgeName, blaming(id, "n1")), "")
			s.consume(judgeName, s.View().NextEvent())
		},
		"a component's node is down": func(s *site, _ core.JobID) { s.markDown("n1") },
	} {
		s := newSite(t, wire.FeatureLevel)
		s.bill(func(spec *core.ClusterSpec) { spec.Jobs.BillNodeFailures = new(false) })
		s.activateJudge()
		part := job(func(spec *core.JobSpec) { spec.NoRequeue = true })
		id := s.start(s.submitHet(part, part, part))
		end(s, id)
		s.drain()
		for component := range core.JobID(3) {
			got := s.last(id + component)
			want(t, name, fmt.Sprint(got.State, " ", got.Failed().Node, " ", got.Failed().Waived), "NODE_FAIL n1 true")
		}
		s.checkBooks()
	}
}

func TestComponentsFailWithTheirLeaderIfNoNodeIsBlamed(t *testing.T) {
	s := newSite(t, wire.FeatureLevel)
	s.activateJudge()
	id := s.start(s.submitHet(job(), job()))
	s.tell(id, crashed)
	s.consume(judgeName, s.View().NextEvent())
	s.stop()
	wantState(s.replica, id+1, core.JobFailed)
}

func TestAStartThatANodeHasFailedIsWaived(t *testing.T) {
	for _, test := range []struct {
		level  uint32
		faulty string
		billed bool
	}{
		{level: feature.WaivedStarts, faulty: "n0"},
		{level: feature.WaivedStarts, billed: true}, // the job may be the cause
		{level: feature.WaivedStarts - 1, faulty: "n0", billed: true},
	} {
		s := newSite(t, test.level)
		id := s.start(s.submit(job())[0])
		s.now = s.now.Add(time.Minute)
		s.tell(id, core.JobReport{State: core.JobBootFail, Unstarted: true, FaultyNode: test.faulty})
		want(t, fmt.Sprintf("%+v", test), s.costs()[cluster.Payer{User: "ann"}] > 0, test.billed)
		s.drain()
		s.checkBooks()
	}
}

func TestALateResultIsBilledAfterItsNodeFailureWasWaived(t *testing.T) {
	s := newSite(t, wire.FeatureLevel)
	s.bill(func(spec *core.ClusterSpec) { spec.Jobs.BillNodeFailures = new(false) })
	id := s.start(s.submit(job())[0])
	s.now = s.now.Add(time.Hour)
	s.markDown("n0")
	want(t, "cost of the lost attempt", s.costs()[cluster.Payer{User: "ann"}], 0)
	s.tell(id, core.JobReport{State: core.JobCompleted, Ran: time.Hour, EndedAt: s.now})
	s.drain()
	want(t, "failure", s.last(id).Failed(), core.Failure{})
	want(t, "the hour is billed", s.costs()[cluster.Payer{User: "ann"}] >= 3600, true)
	s.checkBooks()
}

func TestANodeEndsOnlyItsOwnDrain(t *testing.T) {
	r := withNodes(atLevel(feature.Failures, newReplica(t)))
	self := func(drain bool) core.Code {
		return r.code(core.DrainNode{Name: "n1", Drain: drain, Reason: "epilog", By: "ann", Self: true})
	}
	drain := func() string {
		node := r.View().Node("n1")
		return fmt.Sprint(node.Drain, " ", node.DrainedBy, " ", node.DrainReason)
	}
	self(true)
	want(t, "its own drain", drain(), "true root@n1 epilog")
	want(t, "resume", self(false), "")
	want(t, "drained", r.View().Node("n1").Drain, false)

	r.accepted(core.DrainNode{Name: "n1", Drain: true, Reason: "fan", By: "ada"})
	self(true)
	want(t, "resume after an operator's drain", self(false), "drain_not_of_node")
	want(t, "the operator's drain", drain(), "true ada fan")

	r.specify(func(s *core.ClusterSpec) { s.Rights.NodesEndDrains = true })
	want(t, "resume with the site's consent", self(false), "")
	want(t, "drained", r.View().Node("n1").Drain, false)
}
