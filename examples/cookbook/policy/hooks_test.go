package policy

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

func TestShortestBackfillKeepsTheReservation(t *testing.T) {
	c := sdktest.New().Nodes(2, 1, 0).Run(sdktest.Job{ID: 9, Limit: time.Hour}, 0).
		Queue(sdktest.Job{ID: 1, Nodes: 2}, sdktest.Job{ID: 2, Limit: time.Hour}, sdktest.Job{ID: 3, Limit: time.Minute})
	sdktest.Propose(t, c, ShortestBackfill, "").Reserves(1, time.Hour, 0, 1).Starts(3, 1).Waits(2, abi.BecausePriority)
}

func TestDefragmentMovesAJobThatFitsElsewhere(t *testing.T) {
	movable := sdktest.Job{ID: 1, Gres: "gpu:2", Peers: 1, Hints: map[string]string{"movable": "yes"}}
	beside := func(gres string) *sdktest.Cluster {
		return sdktest.New().Nodes(2, 8, 0).Offer("gpu:4", 0, 1).Run(sdktest.Job{ID: 2, Gres: gres, Peers: 1}, 1).
			Queue(sdktest.Job{ID: 3, Gres: "gpu:4", Peers: 1})
	}
	sdktest.Propose(t, beside("gpu:2").Run(movable, 0), Defragment, "").Preempts(3, []uint64{1}, 0)
	sdktest.Propose(t, beside("gpu:2").Queue(movable), Defragment, "").Starts(3, 0).Starts(1, 1)
	sdktest.Propose(t, beside("gpu:3").Run(movable, 0), Defragment, "").Waits(3, abi.BecauseResources)
}
