package plugincmd

import (
	"slices"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
	"github.com/rowelhq/rowel/core/simulation"
)

// plotSimulations plots CPU utilisation and pending jobs over time.
func plotSimulations(results []*simulation.Result) []byte {
	p := &view.Plot{
		TimeLabel: view.Duration,
		Panels:    []view.Panel{{Title: "CPUs in use, %", Max: 100}, {Title: "pending jobs", Max: 1}},
	}
	busy, waiting := &p.Panels[0], &p.Panels[1]
	for _, r := range results {
		p.Names = append(p.Names, r.Policy)
		p.Duration = max(p.Duration, time.Duration(len(r.Curve.Busy))*r.Curve.Step)
		percent := view.List(r.Curve.Busy, func(cpus float64) float64 { return 100 * cpus / float64(r.CPUs) })
		busy.Curves = append(busy.Curves, view.Curve{Step: r.Curve.Step, Values: percent})
		waiting.Curves = append(waiting.Curves, view.Curve{Step: r.Curve.Step, Values: r.Curve.Queued})
		waiting.Max = max(waiting.Max, slices.Max(append(r.Curve.Queued, 0)))
	}
	return p.SVG()
}
