package automation

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestPowerGivesANodeItsTimeAfterAClockStep(t *testing.T) {
	t.Parallel()
	for _, step := range []time.Duration{2 * time.Hour, -2 * time.Hour} {
		t.Run(step.String(), func(t *testing.T) {
			s := newSite(t, 0)
			s.specify(func(spec *core.ClusterSpec) {
				spec.Nodes = []core.NodeSpec{{Nodes: "c[0-1]", Cloud: core.CloudNode{CPUs: 4, MemoryMiB: 1000}}}
			})
			s.shipped("power", `{"resume_seconds": 20, "suspend_seconds": 10}`)
			s.submit(2)
			s.pass(0)
			s.wantCalls("", "resume c[0-1]")
			s.now = s.now.Add(step)
			s.runners[0].restartDeadlines(s.now)
			s.pass(0)
			s.pass(19 * time.Second)
			s.wantCalls("")
			s.boot("c0")
			s.pass(time.Second)
			s.wantCalls("", "suspend c1")
			s.pass(0)
			s.pass(10 * time.Second)
			if state := s.store.View().Node("c1").Power.State; state != core.PoweredDown {
				t.Errorf("after its time to power down, c1 is %q", state)
			}
		})
	}
}
