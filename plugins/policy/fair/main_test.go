package main

import (
	"slices"
	"testing"

	"github.com/rowelhq/rowel/sdk/sdktest"
)

func TestUserWithoutRunningJobsGoesFirst(t *testing.T) {
	c := sdktest.New().Nodes(2, 1, 0).Run(sdktest.Job{ID: 1, User: "ann"}, 0).
		Queue(sdktest.Job{ID: 2, User: "ann"}, sdktest.Job{ID: 3, User: "bob"})
	if got := sdktest.Propose(t, c, policy, `{"by": "user"}`).Started(); !slices.Equal(got, []uint64{3}) {
		t.Errorf("jobs %v start, want [3]", got)
	}
}
