package dispatch

import (
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"
)

func TestNodeClockForgetsAStepThatWasUndone(t *testing.T) {
	var c nodeClock
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	c.observe(timestamppb.New(now.Add(time.Hour)), now)
	for range 6 {
		now = now.Add(DefaultHeartbeat)
		c.observe(timestamppb.New(now), now)
	}
	if off := c.convert(now).Sub(now); off != 0 {
		t.Errorf("the node's times are converted %v off", off)
	}
}
