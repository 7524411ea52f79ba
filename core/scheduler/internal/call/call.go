// Package call is the fifth stage of a scheduling cycle. It calls the policy and has its plan checked. If the policy
// fails, or its circuit breaker is open, the fallback policy gets the same input.
package call

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/sdk/abi"
)

// Policy is scheduler.Policy.
type Policy interface {
	Name() string
	Cycle(ctx context.Context, picture *abi.Picture) (*abi.Plan, error)
	Strike(kind string, cause error)
	Open() bool
}

// Fault is scheduler.Fault.
type Fault struct {
	Policy, Kind, Text string
	Time               time.Time
}

// Result is the outcome of Caller.Call. FellBack and Fault are also set if it fails.
type Result struct {
	Plan     *abi.Plan // that passed the check
	Policy   string    // its author
	FellBack bool
	Fault    *Fault // the last one
}

// Caller calls policies.
type Caller struct {
	Fallback Policy
	Clock    func() time.Time
	Log      hclog.Logger
}

// Call returns the first plan that passes check, which was the last to be checked. A failed check counts against the
// policy. An error means that neither policy had a valid plan, or that ctx is done.
func (c Caller) Call(ctx context.Context, policy Policy, input *abi.Picture, check func(*abi.Plan) error) (r Result, _ error) {
	if breakerOpen := policy.Open(); !breakerOpen {
		if err := c.try(ctx, policy, input, check, &r); err == nil || ctx.Err() != nil {
			return r, err
		}
	}
	r.FellBack = true
	if waiter, ok := policy.(Waiter); ok && waiter.WaitsOnFailure() {
		c.Fallback = deferAll{policy}
	}
	if err := c.try(ctx, c.Fallback, input, check, &r); err != nil {
		return r, fmt.Errorf("no policy could place jobs: fallback policy %s: %w", c.Fallback.Name(), err)
	}
	return r, nil
}

func (c Caller) try(ctx context.Context, policy Policy, input *abi.Picture, check func(*abi.Plan) error, r *Result) error {
	plan, err := policy.Cycle(ctx, input)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err == nil { // a policy counts the faults of its own call
		if err = check(plan); err == nil {
			r.Plan, r.Policy = plan, policy.Name()
			return nil
		}
		policy.Strike(KindOf(err), err)
	}
	r.Fault = &Fault{Policy: policy.Name(), Kind: KindOf(err), Text: err.Error(), Time: c.Clock()}
	c.Log.Warn("policy failed, its plan for this cycle is discarded",
		"plugin", policy.Name(), "cycle", input.Cycle, "kind", r.Fault.Kind, "error", err)
	return err
}

// FaultError is an error that names its kind of fault.
type FaultError interface {
	error
	FaultKind() string
}

// KindOf returns the kind of a policy's fault, or "" if the error names none.
func KindOf(err error) string {
	if known, ok := errors.AsType[FaultError](err); ok {
		return known.FaultKind()
	}
	return ""
}
