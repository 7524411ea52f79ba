package step

import (
	"testing"
	"testing/synctest"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func TestHoldReportsARefusalOnlyOnceEveryNodeHasAnswered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hold := NewHold(new(recordedWay), &core.Job{ID: 7, Placements: []core.Placement{{Node: "n1"}, {Node: "n2"}}}, "srun")
		hold.Take(&wire.StepMessage{Node: "n2", Undelivered: "the job has ended"})
		ready := make(chan error, 1)
		go func() { ready <- hold.Ready(t.Context()) }()
		synctest.Wait()
		if len(ready) > 0 {
			t.Fatalf("before the first node has answered: %v", <-ready)
		}
		hold.Take(&wire.StepMessage{Node: "n1", Undelivered: "job 7 is no longer running"})
		if err := <-ready; core.KindOf(err) != core.Unavailable {
			t.Errorf("got %v, want Unavailable", err)
		}
	})
}
