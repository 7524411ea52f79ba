package main

import (
	"testing"

	"github.com/rowelhq/rowel/sdk/sdktest"
)

func TestJobStaysInOneRack(t *testing.T) {
	c := sdktest.New().Nodes(3, 1, 0).Label("rack", "a", 0).Label("rack", "b", 1, 2).Queue(sdktest.Job{ID: 1, Nodes: 2})
	sdktest.Propose(t, c, policy, `{}`).Starts(1, 1, 2)
}
