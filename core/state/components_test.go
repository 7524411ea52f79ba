package state

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func hetReplica(t *testing.T) *replica {
	r := newReplica(t)
	r.Reach(wire.FeatureLevel)
	for _, name := range []string{"n0", "n1", "n2", "n3"} {
		r.addNode(name, 2, 0)
	}
	return r
}

func hetSubmission(key string, specs ...core.JobSpec) core.SubmitJobs {
	c := submission(key, specs...)
	core.JoinComponents(c.Jobs)
	return c
}

func (r *replica) submitHet(specs ...core.JobSpec) core.JobID {
	r.t.Helper()
	r.keys++
	return one[core.Submitted](r, hetSubmission(fmt.Sprint("key-", r.keys), specs...)).Jobs[0]
}

// hetStarts places each component on the node of its offset.
func (r *replica) hetStarts(leader core.JobID) (starts []core.Start) {
	for id := range r.View().Job(leader).Components() {
		starts = append(starts, core.Start{Job: id, Nodes: []string{fmt.Sprint("n", id-leader)}})
	}
	return starts
}

func (r *replica) runHet(changes ...func(*core.JobSpec)) core.JobID {
	r.t.Helper()
	leader := r.submitHet(job(changes...), job(), job())
	want(r.t, "refusals", r.plan(r.hetStarts(leader)...).Refused, nil)
	return leader
}

// wantHet compares the short state codes of all components.
func (r *replica) wantHet(leader core.JobID, states string) {
	r.t.Helper()
	var got []string
	for id := range r.View().Job(leader).Components() {
		got = append(got, r.View().Job(id).State.Code())
	}
	want(r.t, "states", strings.Join(got, " "), states)
}

// exitStopped reports the end of every job that was told to stop, until none is left.
func (r *replica) exitStopped() {
	for again := true; again; {
		again = false
		for job := range r.View().Allocated() {
			if job.State == core.JobCompleting {
				r.report(job.ID, core.JobCancelled)
				again = true
			}
		}
	}
}

func component(id core.JobID, offset uint32) core.JobRef { return core.JobRef{ID: id, Offset: &offset} }

func wantCode(t *testing.T, err error, code core.Code) {
	t.Helper()
	want(t, "code", core.MessageOf(err).Specific().Code(), code)
}

func TestMalformedHeterogeneousJobsAreRefused(t *testing.T) {
	r := hetReplica(t)
	short, swapped := hetSubmission("k", job(), job(), job()), hetSubmission("k", job(), job())
	short.Jobs = short.Jobs[:2]
	slices.Reverse(swapped.Jobs)
	for _, c := range []struct {
		code    core.Code
		command core.SubmitJobs
	}{
		{"component_missing", short},
		{"component_missing", swapped},
		{"components_count_invalid", hetSubmission("k", job())},
		{"components_count_invalid", hetSubmission("k", slices.Repeat([]core.JobSpec{job()}, core.MaxComponents+1)...)},
		{"components_in_array", hetSubmission("k", job(), job(array(t, "1-2")))},
		{"components_of_several_users", hetSubmission("k", job(), job(uid(7)))},
	} {
		wantCode(t, r.refused(core.Invalid, c.command), c.code)
	}
}

func TestPlanStartsAllComponentsOrNone(t *testing.T) {
	r := hetReplica(t)
	leader, other := r.submitHet(job(), job()), r.submit(job())[0]
	starts := r.hetStarts(leader)
	for name, plan := range map[string][]core.Start{
		"only the leader": starts[:1],
		"only the other":  starts[1:],
		"out of order":    {starts[1], starts[0]},
		"on one node":     {starts[0], {Job: leader + 1, Nodes: starts[0].Nodes}},
		"an unknown node": {starts[0], {Job: leader + 1, Nodes: []string{"gone"}}},
	} {
		want(t, name, r.plan(plan...).Started, nil)
	}
	want(t, "a job behind a part", r.plan(starts[0], core.Start{Job: other, Nodes: []string{"n3"}}).Started, []core.JobID{other})

	r.specify(func(s *core.ClusterSpec) {
		s.QOS = []core.QOS{{Name: "small", Limits: core.Limits{Group: core.Bounds{CPUs: most(2)}}}}
		for i := range s.Partitions {
			s.Partitions[i].QOS = "small"
		}
	})
	want(t, "over a limit together", r.plan(starts...).Started, nil)
	r.report(other, core.JobCompleted)
	want(t, "started", r.plan(starts...).Started, []core.JobID{leader, leader + 1})
	want(t, "payload", r.View().Payload(leader+1).Argv, []string{core.HoldCommand})
	checkInvariants(t, r.View())
}

func TestComponentsEndWithTheirLeadersResult(t *testing.T) {
	r := hetReplica(t)
	leader := r.runHet()
	want(t, "error", r.cancel(component(leader, 2)), nil)
	r.exitStopped()
	r.wantHet(leader, "R R CA")
	one[core.Reported](r, core.ReportJobs{Reports: []core.JobReport{{Job: leader, Attempt: 1, State: core.JobFailed, ExitCode: 3}}})
	r.wantHet(leader, "F CG CA")
	r.exitStopped()
	r.wantHet(leader, "F F CA")
	want(t, "exit code", r.View().Job(leader+1).ExitCode, 3)

	want(t, "error", r.revive(whole(leader), core.NotHeld), nil)
	r.wantHet(leader, "PD PD PD")
	want(t, "refusals", r.plan(r.hetStarts(leader)...).Refused, nil)
	checkInvariants(t, r.View())
}

func TestLostComponentStopsTheWholeJob(t *testing.T) {
	for _, node := range []string{"n0", "n1"} {
		for states, changes := range map[string][]func(*core.JobSpec){"PD PD PD": {requeueable}, "NF NF NF": nil} {
			r := hetReplica(t)
			leader := r.runHet(changes...)
			r.accepted(core.MarkNodes{Marks: []core.NodeMark{{Name: node, Down: true, Reason: "silent"}}})
			r.exitStopped()
			r.wantHet(leader, states)
			checkInvariants(t, r.View())
		}
	}
}

func TestSomeCommandsNeedTheWholeJob(t *testing.T) {
	r := hetReplica(t)
	running, pending := r.runHet(), r.submitHet(job(), job())
	for _, command := range []core.Command{
		core.CancelJobs{JobSelection: these(component(pending, 0)), By: "ann"},
		core.CancelJobs{JobSelection: these(whole(pending + 1)), By: "ann"},
		core.RequeueJobs{JobSelection: these(component(running, 1)), By: "ann"},
		core.SuspendJobs{JobSelection: these(whole(running + 1)), By: "root"},
	} {
		wantCode(t, one[core.Controlled](r, command).Errors[0], "component_not_alone")
	}
	wantCode(t, r.cancel(component(pending, 2)), "component_not_found")
	wantCode(t, r.cancel(component(pending+1, 0)), "component_not_found")

	one[core.Controlled](r, core.SuspendJobs{JobSelection: these(whole(running)), By: "root"})
	r.wantHet(running, "S S S")
	blocker := r.submit(job(func(s *core.JobSpec) { s.CPUsPerTask = 2 }))[0]
	r.mustStart(blocker, "n1")
	one[core.Controlled](r, core.ResumeJobs{JobSelection: these(whole(running)), By: "root"})
	r.wantHet(running, "S S S")
	r.report(blocker, core.JobCompleted)
	r.wantHet(running, "R R R")

	want(t, "error", r.revive(whole(running), core.NotHeld), nil)
	r.exitStopped()
	r.wantHet(running, "PD PD PD")
	want(t, "error", r.cancel(whole(pending)), nil)
	r.wantHet(pending, "CA CA")
}

func TestDependenciesOfComponents(t *testing.T) {
	r := hetReplica(t)
	first := r.submit(job())[0]
	needs := func(d core.Dependency) func(*core.JobSpec) {
		return func(s *core.JobSpec) { s.Terms = &core.Terms{Dependencies: []core.Dependency{d}, EndIfInvalid: true} }
	}
	single := job(needs(core.Dependency{Kind: core.Singleton}))
	alone := r.submitHet(single, single)
	doomed := r.submitHet(job(), job(needs(core.Dependency{Kind: core.AfterOK, On: whole(first)})))
	want(t, "error", r.cancel(whole(first)), nil)
	r.wantHet(doomed, "CA CA")
	want(t, "a singleton does not wait for its own leader", r.plan(r.hetStarts(alone)...).Refused, nil)
}

func TestPreemptingOneComponentPreemptsAll(t *testing.T) {
	r := hetReplica(t)
	r.specify(func(s *core.ClusterSpec) {
		s.Partitions = []core.Partition{{Name: "main", Default: true, Preempt: core.PreemptRequeue}, {Name: "safe"}, {Name: "top", Tier: 1}}
	})
	in := func(partition string) func(*core.JobSpec) { return func(s *core.JobSpec) { s.Partition = partition } }
	urgent := r.submit(job(in("top"), func(s *core.JobSpec) { s.CPUsPerTask = 2 }))[0]
	preempt := func(victim core.JobID) []core.JobID {
		plan := core.Plan{Preempts: []core.Preempt{{Start: core.Start{Job: urgent, Nodes: []string{"n1"}}, Victims: []core.JobID{victim}}}}
		return one[core.Planned](r, core.ApplyPlan{Plan: plan}).Preempted
	}
	protected := r.runHet(in("safe"))
	want(t, "victims", preempt(protected+1), nil)
	want(t, "error", r.cancel(whole(protected)), nil)
	r.exitStopped()

	leader := r.runHet()
	want(t, "victims", preempt(leader+1), []core.JobID{leader + 1, leader, leader + 2})
	r.exitStopped()
	r.wantHet(leader, "PD PD PD")
}

func TestComponentsStayTogetherUnderRandomCommands(t *testing.T) {
	for seed := range uint64(60) {
		random, r := rand.New(rand.NewPCG(seed, 0)), hetReplica(t)
		leader := r.submitHet(job(func(s *core.JobSpec) { s.Requeue = seed%2 == 0 }), job(), job())
		for range 60 {
			if r.View().Job(leader) == nil {
				leader = r.submitHet(job(requeueable), job(), job())
			}
			r.now = r.now.Add(time.Hour) // past any requeue delay
			commands := make([]core.Command, 1+random.IntN(3))
			for i := range commands {
				commands[i] = randomHetCommand(random, r, leader)
			}
			r.apply(commands...)
			if random.IntN(3) == 0 {
				r.exitStopped()
				checkSettled(t, r.View(), leader)
			}
			if checkInvariants(t, r.View()); t.Failed() {
				t.Fatalf("seed %d: after %+v", seed, commands)
			}
		}
		restored := hetReplica(t)
		if err := restored.Restore(bytes.NewReader(snapshot(t, r.Store))); err != nil || restored.View().state.Checksum != r.View().state.Checksum {
			t.Fatalf("seed %d: the restored state differs: %v", seed, err)
		}
	}
}

func randomHetCommand(random *rand.Rand, r *replica, leader core.JobID) core.Command {
	offset := random.Uint32N(3)
	id, node := leader+core.JobID(offset), fmt.Sprint("n", offset)
	jobs := []core.JobSelection{
		these(whole(leader)), these(component(leader, offset)), {Filter: core.JobFilter{Nodes: []string{node}}},
	}[random.IntN(3)]
	states := []core.JobState{core.JobCompleted, core.JobFailed, core.JobTimeout, core.JobNodeFail}
	switch random.IntN(14) {
	case 0:
		return core.CancelJobs{JobSelection: jobs, By: "ann"}
	case 1, 2:
		return core.RequeueJobs{JobSelection: jobs, By: "ann", Finished: true}
	case 3:
		return core.SuspendJobs{JobSelection: jobs, By: "root"}
	case 4:
		return core.ResumeJobs{JobSelection: jobs, By: "root"}
	case 5:
		return core.ReleaseJobs{JobSelection: these(whole(leader)), By: "root"}
	case 6, 7, 8:
		return core.ReportJobs{Reports: []core.JobReport{{
			Job: id, Attempt: r.View().Job(id).Attempt, State: states[random.IntN(len(states))],
			Completing: random.IntN(4) == 0, Unstarted: random.IntN(8) == 0,
		}}}
	case 9:
		return core.Forget{EndedBefore: r.now, HistoryIndex: r.index}
	}
	return core.ApplyPlan{Plan: core.Plan{Starts: r.hetStarts(leader)}}
}

// checkSettled checks a job of which no component is being stopped.
func checkSettled(t *testing.T, v *View, id core.JobID) {
	leader := v.Job(id)
	for other := id + 1; other < id+3; other++ {
		switch job := v.Job(other); {
		case leader == nil || job == nil:
			want(t, "forgotten together", job == leader, true)
		case job.Attempt != leader.Attempt:
			t.Errorf("%s has attempt %d, and its leader %d", job.DisplayID(), job.Attempt, leader.Attempt)
		case job.State == leader.State, job.State.Terminal() && leader.State.Terminal():
		case leader.State.Allocated() && slices.Contains([]core.JobState{core.JobCancelled, core.JobTimeout, core.JobCompleted}, job.State):
		default:
			t.Errorf("%s is %v, and its leader %v", job.DisplayID(), job.State, leader.State)
		}
	}
}
