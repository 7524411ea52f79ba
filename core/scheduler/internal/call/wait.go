package call

import (
	"context"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/cycle"
)

// Waiter is a Policy that can refuse the fallback.
type Waiter interface {
	// WaitsOnFailure reports whether no job may start in a cycle in which the policy fails.
	WaitsOnFailure() bool
}

// deferAll stands in for a Waiter that has failed. Its plan starts nothing and gives every job the reason.
type deferAll struct{ Policy }

func (deferAll) Cycle(_ context.Context, picture *abi.Picture) (*abi.Plan, error) {
	c := cycle.New(picture)
	for job := range uint32(picture.Jobs.Len()) {
		c.Defer(job, "the policy has failed and its on_failure is wait: see rowel status")
	}
	return c.Plan(), nil
}
