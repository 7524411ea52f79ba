package trial

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/plancheck"
	"github.com/rowelhq/rowel/sdk/synthetic"
)

// Comparison is a policy beside the embedded one, on one made-up cluster.
type Comparison struct {
	Cluster        string
	Mine, Embedded Figures
}

// Figures are what a policy's cycles took and gave.
type Figures struct {
	Policy  core.PluginRef
	Rounds  int
	Median  time.Duration
	Slowest time.Duration
	Fuel    int64 // units, of the round that took the most
	Starts  int   // jobs that it starts, an array as often as it does
	CPUs    uint64
}

// The bounds of how often a cycle is run: until the time is over, and at least so often.
const (
	benchTime   = time.Second
	benchRounds = 5
)

// Bench runs a policy and the embedded one in turn on the same clusters. An error means that a
// policy failed, that the module is none, or that ctx is done.
func Bench(ctx context.Context, name string, module []byte, config Config) ([]Comparison, error) {
	mine, err := open(ctx, name, module, config)
	if err != nil {
		return nil, err
	}
	defer mine.close(ctx)
	if m := mine.report.Manifest; m.Kind != abi.KindPolicy {
		return nil, core.Errorf(core.Invalid, "%s %s is of kind %s: only policies can be compared with the embedded policy; "+
			"rowel plugin check prints the time and fuel of every kind", m.Name, m.Version, m.Kind)
	}
	config.Config, config.Feeds, config.Grant, config.ExtraGrants = nil, nil, false, nil
	baseline, err := plugin.Shipped{}.Module(ctx, plugin.DefaultPolicy) // native code would be no fair comparison
	if err != nil {
		return nil, err
	}
	embedded, err := open(ctx, "embedded", baseline, config)
	if err != nil {
		return nil, err
	}
	defer embedded.close(ctx)
	var compared []Comparison
	for _, l := range loads {
		picture := synthetic.Random(seed, config.Nodes, config.Jobs, l.load)
		c := Comparison{Cluster: l.name, Mine: mine.figures(), Embedded: embedded.figures()}
		var took, tookEmbedded []time.Duration
		for began := time.Now(); len(took) < benchRounds || time.Since(began) < benchTime; {
			for _, side := range []struct {
				trial   *trial
				figures *Figures
				took    *[]time.Duration
			}{{mine, &c.Mine, &took}, {embedded, &c.Embedded, &tookEmbedded}} {
				if err := side.trial.cycle(ctx, picture, side.figures, side.took); err != nil {
					return nil, core.Errorf(core.Invalid, "%s: %w", l.name, err)
				}
			}
		}
		c.Mine.summarize(took)
		c.Embedded.summarize(tookEmbedded)
		compared = append(compared, c)
	}
	return compared, nil
}

func (t *trial) figures() Figures {
	m := t.report.Manifest
	return Figures{Policy: core.PluginRef{Name: m.Name, Version: m.Version}}
}

func (t *trial) cycle(ctx context.Context, picture *abi.Picture, f *Figures, took *[]time.Duration) error {
	began := time.Now()
	plan, err := t.plan(ctx, picture)
	*took = append(*took, time.Since(began))
	if err != nil {
		return err
	}
	if err := plancheck.Check(picture, plan); err != nil {
		return fmt.Errorf("the controller would reject the plan of %s: %w", f.Policy, err)
	}
	f.Fuel = max(f.Fuel, t.plugin.Stats().LastFuel)
	f.Starts, f.CPUs = started(picture, plan)
	return nil
}

func (f *Figures) summarize(took []time.Duration) {
	slices.Sort(took)
	f.Rounds, f.Median, f.Slowest = len(took), took[(len(took)-1)/2], took[len(took)-1]
}
