package chans

import (
	"context"
	"slices"
	"testing"
)

func TestNothingBlocksAfterTheContextEnds(t *testing.T) {
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	c := make(chan int, 2)
	if Await(ended, c) || slices.Collect(Values(ended, c)) != nil {
		t.Error("an empty channel delivers")
	}
	if !Offer(c, 1) || !Send(t.Context(), c, 2) || Offer(c, 3) || Send(ended, c, 4) {
		t.Error("the channel must take exactly two values")
	}
	close(c)
	if got := slices.Collect(Values(t.Context(), c)); !slices.Equal(got, []int{1, 2}) {
		t.Errorf("it delivers %v", got)
	}
}
