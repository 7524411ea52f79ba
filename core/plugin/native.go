package plugin

import (
	"context"
	"time"

	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
	"github.com/rowelhq/rowel/sdk/json"
)

// nativePolicy runs the default policy as part of this binary. Only the holder of the plugin's call token calls it.
type nativePolicy struct {
	schedule func(*sdk.Cycle, backfill.Options)
	running  chan struct{} // full during a call, even after that was abandoned at its deadline
}

// LoadNative returns the default policy as native code, for when its module is unavailable. It takes the same
// configuration and returns the same plans. A panic or a missed deadline is a *Fault, as in a guest, but fuel and
// memory are neither limited nor counted. Its SHA256 is empty.
func (h *Host) LoadNative(limits Limits) (*Plugin, error) {
	limits, err := limits.withDefaults()
	if err != nil {
		return nil, err
	}
	p := newPlugin("", limits, h.log.With("plugin", DefaultPolicy))
	p.native = &nativePolicy{schedule: backfill.Schedule, running: make(chan struct{}, 1)}
	p.manifest = abi.Manifest{ // a test compares it with the module's
		ABI:          abi.Major,
		Kind:         abi.KindPolicy,
		Name:         DefaultPolicy,
		Version:      "0.5.2",
		Description:  "Priority order, best fit, EASY backfill.",
		ConfigSchema: string(shippedSources()["plugins/policy/backfill/schema.json"]),
		Inputs:       nativeInputs(),
	}
	if p.schema, err = compileSchema(p.manifest.ConfigSchema); err != nil {
		return nil, err
	}
	return p, nil
}

func nativeInputs() []string {
	return []string{abi.InputShares, abi.InputComponents, abi.InputAlternatives}
}

// Native reports whether the plugin came from LoadNative or LoadDirect, and runs outside the WebAssembly sandbox.
func (p *Plugin) Native() bool { return p.native != nil || p.direct != nil }

// plan runs one cycle. Native code cannot be interrupted, so it works on a copy of the input in a goroutine that plan
// can abandon. At most one such goroutine exists.
func (n *nativePolicy) plan(ctx context.Context, picture *abi.Picture, config []byte, limits Limits) (*abi.Plan, error) {
	late := faultf(FaultDeadline, "timed out after %v", limits.Deadline.Round(time.Millisecond))
	ctx, cancel := context.WithTimeoutCause(ctx, limits.Deadline, late)
	defer cancel()
	input := make([]byte, picture.Size())
	picture.Encode(input)
	if !chans.Send(ctx, n.running, struct{}{}) {
		return nil, context.Cause(ctx)
	}
	var output []byte
	done := make(chan error, 1)
	go func() {
		var err error
		output, err = n.call(input, config)
		<-n.running
		done <- err
	}()
	select {
	case err := <-done:
		if err != nil {
			return nil, err
		}
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	if int64(len(output)) > limits.Answer {
		return nil, faultf(FaultOutput, "the plan has %d bytes, the limit is %d", len(output), limits.Answer)
	}
	plan, err := abi.DecodePlan(output, picture)
	if err != nil {
		return nil, &Fault{FaultMalformed, err}
	}
	return plan, nil
}

func (n *nativePolicy) call(input, config []byte) (output []byte, err error) {
	defer func() {
		if r := recover(); r != nil {
			err = faultf(FaultTrap, "panic: %v", r)
		}
	}()
	var options backfill.Options
	if len(config) > 0 {
		value, err := json.Parse(config)
		if err != nil {
			return nil, &Fault{FaultConfig, err}
		}
		options = backfill.FromConfig(value)
	}
	policy := sdk.Policy{Inputs: nativeInputs(), Schedule: func(c *sdk.Cycle) { n.schedule(c, options) }}
	return sdk.Work(policy, input), nil
}
