package stepmgr

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// watchFailures returns what the manager has said about the job's first failure so far.
func (f *fixture) watchFailures() func() []string {
	var told []string
	f.config.Failed = func(first core.TaskFailure, _ uint64) {
		f.locked(func() { told = append(told, fmt.Sprint(first.Node, ":", first.Step, ".", first.Task)) })
	}
	return func() (all []string) {
		f.locked(func() { all = slices.Clone(told) })
		return all
	}
}

func (c *caller) taskFails(rank uint32, node string) {
	c.last()
	failure := &wire.TaskFailure{Task: rank, Node: node, ExitCode: 1}
	c.link.Send(&wire.StepBody{Kind: &wire.StepBody_Progress{Progress: &wire.StepProgress{Job: 7, Failure: failure}}})
	c.last()
}

func TestTheFirstFailureLastsUntilALaterStepSucceeds(t *testing.T) {
	inBubble(t, func(f *fixture) {
		told := f.watchFailures()
		first, beside := f.srun("a", exact(1)), f.srun("b", exact(1))
		time.Sleep(time.Second)
		first.taskFails(4, "n0")
		first.taskFails(2, "n0") // it had ended earlier
		first.exit(wire.JobState_JOB_STATE_FAILED)
		beside.taskFails(1, "n0")
		beside.exit(completed)
		if got := told(); !slices.Equal(got, []string{"n0:0.4", "n0:0.2"}) || f.records[0].GetFirstFailure().GetTask() != 2 {
			t.Errorf("told %q, and recorded %v", got, f.records[0])
		}
		time.Sleep(time.Second)
		f.srun("c", exact(1)).exit(completed)
		if got := told(); !slices.Equal(got[2:], []string{":0.0"}) {
			t.Errorf("after a later success: %q", got)
		}
	})
}

func TestAStepCannotAccuseANodeThatItDoesNotRunOn(t *testing.T) {
	inBubble(t, func(f *fixture) {
		told := f.watchFailures()
		f.srun("a", exact(1)).taskFails(0, "n7")
		if got := told(); len(got) > 0 {
			t.Error(got)
		}
	})
}

func TestOnlyTheShutdownOfANeededNodeIsPassedOn(t *testing.T) {
	wantShutdown := func(f *fixture, request *wire.StepRequest, want ...string) {
		t.Helper()
		var told []string
		f.config.NodeFailed = func(node string) { f.locked(func() { told = append(told, node) }) }
		c := f.srun("a", request)
		c.last()
		c.link.Send(&wire.StepBody{Kind: &wire.StepBody_Progress{Progress: &wire.StepProgress{FailedNode: "n1"}}})
		time.Sleep(time.Second)
		f.locked(func() {
			if !slices.Equal(told, want) {
				t.Errorf("told %q, want %q", told, want)
			}
		})
	}
	withSecondNode(t, func(f *fixture) { wantShutdown(f, &wire.StepRequest{Overlap: true}, "n1") })
	withSecondNode(t, func(f *fixture) {
		f.config.Job.Spec.Terms = &core.Terms{NoKill: true}
		wantShutdown(f, &wire.StepRequest{Overlap: true})
	})
	withComponent(t, func(f *fixture) {
		for _, component := range f.components {
			component.Job.Spec.Terms.NoKill = true
		}
		wantShutdown(f, inSecond(1), "n1")
	})
}
