package stepmgr

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core/wire"
)

func (c *caller) loseTasks(node string, state wire.JobState) {
	c.last()
	c.link.Send(&wire.StepBody{Kind: &wire.StepBody_Result{Result: &wire.StepResult{State: state, InterruptedNode: node}}})
	time.Sleep(time.Second)
}

func TestInterruptionLastsUntilTheNodeWorksAgainOrIsDropped(t *testing.T) {
	const failed = wire.JobState_JOB_STATE_FAILED
	onBoth := func() *wire.StepRequest { return &wire.StepRequest{Overlap: true} }
	for name, test := range map[string]struct {
		play func(*fixture, *caller)
		want bool
	}{
		"the step fails by itself":    {play: func(_ *fixture, c *caller) { c.exit(failed) }},
		"it loses the second node":    {play: func(_ *fixture, c *caller) { c.loseTasks("n1", failed) }, want: true},
		"its tasks there exit with 0": {play: func(_ *fixture, c *caller) { c.loseTasks("n1", completed) }, want: true},
		"it names the script's node":  {play: func(_ *fixture, c *caller) { c.loseTasks("n0", failed) }},
		"it names a foreign node":     {play: func(_ *fixture, c *caller) { c.loseTasks("n7", failed) }},
		"the node was dropped": {play: func(f *fixture, c *caller) {
			f.loseSecondNode()
			c.loseTasks("n1", failed)
		}},
		"the node is dropped later": {play: func(f *fixture, c *caller) {
			c.loseTasks("n1", failed)
			f.loseSecondNode()
		}},
		"a later step succeeds there": {play: func(f *fixture, c *caller) {
			c.loseTasks("n1", failed)
			f.srun("b", onBoth()).exit(completed)
		}},
		"a later step fails there": {want: true, play: func(f *fixture, c *caller) {
			c.loseTasks("n1", failed)
			f.srun("b", onBoth()).exit(failed)
		}},
		"a later step succeeds elsewhere": {want: true, play: func(f *fixture, c *caller) {
			c.loseTasks("n1", failed)
			f.srun("b", exact(1)).exit(completed)
		}},
		"an earlier step succeeds there": {want: true, play: func(f *fixture, c *caller) {
			beside := f.srun("b", onBoth())
			beside.last()
			c.loseTasks("n1", failed)
			beside.exit(completed)
		}},
	} {
		withSecondNode(t, func(f *fixture) {
			c := f.srun("a", onBoth())
			c.last()
			test.play(f, c)
			synctest.Wait()
			if got := f.Interrupted(); got != test.want {
				t.Errorf("%s: interrupted: %t", name, got)
			}
		})
	}
}
