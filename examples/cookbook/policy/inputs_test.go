package policy

import (
	"testing"

	"github.com/rowelhq/rowel/sdk/sdktest"
)

func TestLeastLoadedFollowsTheMeasuredLoad(t *testing.T) {
	sdktest.Propose(t, sdktest.New().Nodes(4, 8, 0).Load(1, 7).Load(2, 2).Load(3, 0.5).Queue(
		sdktest.Job{ID: 1, CPUs: 4}, sdktest.Job{ID: 2},
	), LeastLoaded, "").Starts(1, 3).Starts(2, 2)
}
