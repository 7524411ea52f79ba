// Package parts builds a policy from configurable parts, each of which sets some of the hooks in backfill.Options.
// It has the parts Priority and PackGPU; its subpackages have topology, fair and predict.
package parts

import (
	"errors"
	"slices"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
	"github.com/rowelhq/rowel/sdk/json"
)

// Part is one aspect of a policy, such as the queue order or the choice of nodes.
type Part struct {
	Name       string   // its configuration key where it is optional
	Inputs     []string // the optional inputs that it reads
	Properties string   // the JSON Schemas of its keys: the members of "properties", without the braces
	Scores     bool     // it ranks nodes, which excludes the key "placement"

	Configure func(config json.Value) (Apply, error)
}

// Apply sets a part's hooks at the start of a cycle. It may wrap the hooks of earlier parts.
type Apply func(c *sdk.Cycle, o *backfill.Options)

const commonProperties = `
"placement": {"enum": ["best-fit", "worst-fit", "least-waste"]},
"shard_placement": {"enum": ["pack", "spread"]},
"backfill": {"enum": ["easy", "conservative", "none"]},
"reservations": {"type": "integer", "minimum": 1, "maximum": 1000}`

// Policy composes a policy and its configuration schema. The keys of the main part and of backfill.FromConfig are at
// the top level. An optional part is enabled by an object under its name. Optional parts apply first, in order.
func Policy(info sdk.Info, main Part, optional ...Part) sdk.Policy {
	properties, inputs := commonProperties, append(slices.Clone(main.Inputs), abi.InputShares, abi.InputComponents, abi.InputAlternatives)
	if main.Properties != "" {
		properties += "," + main.Properties
	}
	for _, part := range optional {
		properties += ",\n\"" + part.Name + "\": " + Object(part.Properties)
		inputs = append(inputs, part.Inputs...)
	}
	slices.Sort(inputs)
	info.ConfigSchema = Object(properties)
	p := &composition{parts: append(slices.Clone(optional), main)}
	return sdk.Policy{Info: info, Inputs: slices.Compact(inputs), Configure: p.configure, Schedule: p.schedule}
}

// Object returns the JSON Schema of an object that has only the given properties.
func Object(properties string) string {
	return `{"type": "object", "additionalProperties": false, "properties": {` + properties + "}}"
}

type composition struct {
	parts   []Part // the main part is last
	enabled []Apply
	options backfill.Options
}

func (p *composition) configure(config json.Value) error {
	var enabled []Apply
	for i, part := range p.parts {
		own := config
		if i < len(p.parts)-1 {
			if own = config.Get(part.Name); !own.Exists() {
				continue
			}
		}
		if part.Scores && config.Get("placement").Exists() {
			return errors.New("placement conflicts with " + part.Name + ", which ranks the nodes: remove placement")
		}
		apply, err := part.Configure(own)
		if err != nil {
			return err
		}
		enabled = append(enabled, apply)
	}
	p.enabled, p.options = enabled, backfill.FromConfig(config)
	return nil
}

func (p *composition) schedule(c *sdk.Cycle) {
	if p.enabled == nil { // a native test need not configure the policy
		if err := p.configure(json.Value{}); err != nil {
			panic(err)
		}
	}
	options := p.options
	for _, apply := range p.enabled {
		apply(c, &options)
	}
	backfill.Schedule(c, options)
}
