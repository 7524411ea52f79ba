package controller

import (
	"maps"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/health"
	"github.com/rowelhq/rowel/core/internal/pacing"
	"github.com/rowelhq/rowel/core/state"
)

// pausedNodes implements scheduler.Pauses.
type pausedNodes struct {
	health *health.Monitor
	pacer  pacing.Pacer
}

func newPausedNodes(monitor *health.Monitor) *pausedNodes {
	isBroken := func(node string) bool {
		return slices.ContainsFunc(monitor.FailedRuns(node), func(run core.CheckReport) bool { return !run.Closed })
	}
	return &pausedNodes{health: monitor, pacer: pacing.Pacer{IsBroken: isBroken}}
}

// Paused returns the nodes with a failed run of a check, or with too many open verdicts.
func (p *pausedNodes) Paused(view *state.View) map[string]bool {
	paused := p.pacer.Paused(view, time.Now())
	maps.Copy(paused, p.health.Suspended(view))
	return paused
}
