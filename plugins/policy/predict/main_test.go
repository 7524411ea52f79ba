package main

import (
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/sdk/sdktest"
)

func TestShortJobGoesFirst(t *testing.T) {
	c := sdktest.New().Nodes(1, 1, 0).Queue(sdktest.Job{ID: 1, Limit: 10 * time.Hour}, sdktest.Job{ID: 2, Limit: time.Hour})
	if got := sdktest.Propose(t, c, policy, `{}`).Started(); !slices.Equal(got, []uint64{2}) {
		t.Errorf("jobs %v start, want [2]", got)
	}
}
