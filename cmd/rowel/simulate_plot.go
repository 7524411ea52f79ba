package main

import (
	"slices"
	"time"

	"github.com/rowelhq/rowel/core/simulation"
)

// plotSimulations draws which part of the cluster was in use, and how many jobs waited.
func plotSimulations(results []*simulation.Result) []byte {
	p := &plot{at: span, panels: []panel{{title: "CPUs in use, %", most: 100}, {title: "jobs that wait", most: 1}}}
	busy, waiting := &p.panels[0], &p.panels[1]
	for _, r := range results {
		p.names = append(p.names, r.Policy)
		p.last = max(p.last, time.Duration(len(r.Curve.Busy))*r.Curve.Step)
		percent := make([]float64, len(r.Curve.Busy))
		for i, cpus := range r.Curve.Busy {
			percent[i] = 100 * cpus / float64(r.CPUs)
		}
		busy.curves = append(busy.curves, curve{step: r.Curve.Step, values: percent})
		waiting.curves = append(waiting.curves, curve{step: r.Curve.Step, values: r.Curve.Queued})
		waiting.most = max(waiting.most, slices.Max(append(r.Curve.Queued, 0)))
	}
	return p.svg()
}
