package scheduler_test

import (
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
)

type withPeers struct{ scheduler.Policy }

func (withPeers) Inputs() []string { return []string{abi.InputPeers} }

func TestPeerPreemptionIsOptInAndCannotLoop(t *testing.T) {
	greedy := newPolicy("greedy@1.0.0", func(p *abi.Picture) (*abi.Plan, error) {
		return sdk.Run(func(c *sdk.Cycle) { c.Preempt(0, []uint32{0}, []uint32{0}) }, p), nil
	})
	for name, test := range map[string]struct {
		allowed bool
		policy  scheduler.Policy
		want    int
		limit   *uint32
	}{
		"partition only": {true, greedy, 0, nil},
		"policy only":    {false, withPeers{greedy}, 0, nil},
		"both":           {true, withPeers{greedy}, 5, nil},
		"with a limit":   {true, withPeers{greedy}, 2, new(uint32(2))},
	} {
		c := newCluster(t, size(1, 1000))
		c.specify(func(s *core.ClusterSpec) {
			s.Partitions = []core.Partition{{Name: "main", Default: true, Preempt: core.PreemptRequeue, PreemptPeers: test.allowed}}
			s.Jobs.MaxPeerRestarts = test.limit
		})
		victim, preempted := c.submit(1), 0
		c.submit(1)
		for range 8 {
			c.pass(core.DefaultMaxRequeueDelay)
			c.planned() // the default policy starts the victim again, and never preempts it
			c.wants(victim, core.JobRunning)
			out, err := c.scheduler(scheduler.Config{}, test.policy, greedy).Cycle(t.Context())
			if err != nil || out.Refused > 0 {
				t.Fatalf("%s: %+v, %v", name, out, err)
			}
			if out.Preempted > 0 {
				preempted++
				c.end(victim)
			}
		}
		if preempted != test.want {
			t.Errorf("%s: preempted %d times, want %d", name, preempted, test.want)
		}
	}
}
