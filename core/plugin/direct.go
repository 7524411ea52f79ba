package plugin

import (
	"fmt"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
	"github.com/rowelhq/rowel/sdk/json"
	"github.com/rowelhq/rowel/sdk/parts"
	"github.com/rowelhq/rowel/sdk/parts/predict"
	"github.com/rowelhq/rowel/sdk/parts/topology"
)

// directPolicy is a shipped policy that runs as part of this binary, in its caller's goroutine.
type directPolicy struct{ sdk.Policy }

// directPolicies makes the policies that an assessment replays by default. A test compares each with its module.
var directPolicies = map[string]func(sdk.Info) sdk.Policy{
	DefaultPolicy: func(info sdk.Info) sdk.Policy {
		var options backfill.Options
		info.ConfigSchema = string(shippedSources()["plugins/policy/backfill/schema.json"])
		return sdk.Policy{
			Info:   info,
			Inputs: nativeInputs(),
			Configure: func(config json.Value) error {
				options = backfill.FromConfig(config)
				return nil
			},
			Schedule: func(c *sdk.Cycle) { backfill.Schedule(c, options) },
		}
	},
	"predict": func(info sdk.Info) sdk.Policy {
		return parts.Policy(info, predict.Part(), parts.Priority(), parts.PackGPU())
	},
	"topology": func(info sdk.Info) sdk.Policy {
		return parts.Policy(info, topology.Part(), parts.Priority(), parts.PackGPU())
	},
}

// HasDirect reports whether LoadDirect has a shipped policy.
func HasDirect(name string) bool { return directPolicies[name] != nil }

// LoadDirect returns a shipped policy as native code, which makes the plans of its module several times faster. It is
// for simulations: nothing limits or interrupts a call, and no fuel is counted. A panic is a *Fault.
func (h *Host) LoadDirect(name string) (*Plugin, error) {
	if !HasDirect(name) {
		return nil, fmt.Errorf("the policy %s exists only as a module", name)
	}
	limits, err := Limits{}.withDefaults()
	if err != nil {
		return nil, err
	}
	p := newPlugin("", limits, h.log.With("plugin", name))
	info := sdk.Info{Name: name, Version: ShippedVersion(name)}
	p.direct = &directPolicy{Policy: directPolicies[name](info)}
	if p.manifest, err = parseManifest(sdk.Describe(p.direct.Policy)); err != nil {
		return nil, err
	}
	if p.schema, err = compileSchema(p.manifest.ConfigSchema); err != nil {
		return nil, err
	}
	return p, nil
}

func (d *directPolicy) setUp(config []byte) error {
	if len(config) == 0 {
		config = []byte("{}")
	}
	if err := sdk.SetUp(d.Policy, config); err != nil {
		return &Fault{Kind: FaultConfig, Cause: err}
	}
	return nil
}

func (d *directPolicy) plan(picture *abi.Picture) (plan *abi.Plan, err error) {
	defer func() {
		if r := recover(); r != nil {
			err = faultf(FaultTrap, "panic: %v", r)
		}
	}()
	return d.Run(picture), nil
}
