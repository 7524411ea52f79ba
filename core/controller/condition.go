package controller

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/internal/reach"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/internal/watchdog"
)

// A condition travels in every probe of another controller.
const (
	maxSharedWarnings = 8
	maxWarningLength  = 500
)

// condition returns the faults that this controller tells the others. It reads stored values only, because Raft's
// goroutines call it, and because it must work when other things do not.
func (c *Controller) condition() reach.Condition {
	if !c.running.Load() { // Raft starts while the other components are still being made
		return reach.Condition{Loading: true}
	}
	own := reach.Condition{Loading: c.registry.IsBehind(), WatchesNames: true}
	for _, s := range c.loops.Stalls() {
		own.Stuck = own.Stuck || (s.Role != watchdog.Background && !s.Slow)
		own.Warnings = append(own.Warnings, describeStall(s)+"; "+effectOf(s))
	}
	lookup, since, hangs := c.names.Hanging()
	if c.leading() {
		own.NoNames = hangs
		own.Lookup = fmt.Sprintf("%.*s", maxWarningLength, lookup)
	} else {
		own.NoNames = lookup != ""
	}
	if hangs {
		own.Warnings = append(own.Warnings, fmt.Sprintf("the name service has not answered for %v (%.80s), so requests that need "+
			"an account or a group may be refused: check the directory server, sssd or nscd", time.Since(since).Round(time.Second), lookup))
	}
	if c.pluginHost.CacheHangs() {
		own.Warnings = append(own.Warnings, "the plugin cache does not answer, so plugins are compiled without it: "+
			"check the file system of cache/ in its data_dir")
	}
	if warning := c.mail.Warning(); warning != "" {
		own.Warnings = append(own.Warnings, warning)
	}
	own.Warnings = append(own.Warnings, c.automations.supervisor.Waits()...)
	if _, untold := c.DroppedLogLines(); untold > 0 {
		own.Warnings = append(own.Warnings, fmt.Sprintf("the log is blocked or full, and %d lines were dropped: "+
			"check the reader of its standard error", untold))
	}
	c.incidents.addTo(&own, c.leading())
	own.Warnings = append(own.Warnings, c.space.earlyWarnings(config.Size(c.member.SnapshotBytes()))...)

	own.Warnings = own.Warnings[:min(len(own.Warnings), maxSharedWarnings)]
	for i, warning := range own.Warnings {
		own.Warnings[i] = fmt.Sprintf("%.*s", maxWarningLength, warning)
	}
	return own
}

// tryLeadersLookups finds out whether this controller is better off than a leader whose lookup is overdue, until ctx is
// done.
func (c *Controller) tryLeadersLookups(ctx context.Context) error {
	for retry.Tick(ctx, time.Second) {
		for _, peer := range c.member.PeerConditions() {
			if peer.Lookup != "" {
				c.names.Try(peer.Lookup)
			}
		}
	}
	return nil
}

func effectOf(s watchdog.Stall) string {
	switch {
	case s.Slow:
		return "check its CPU time and memory"
	case s.Role == watchdog.Core:
		return "it exits if that lasts"
	case s.Role == watchdog.Leading:
		return "jobs may not be admitted, started or ended while it leads: repair what it waits for, or restart it"
	}
	return "repair what it waits for, or restart it"
}

// conditionWarnings returns those of all controllers, this one's first.
func (c *Controller) conditionWarnings() (warnings []string) {
	add := func(name string, condition reach.Condition) {
		for _, warning := range condition.Warnings {
			warnings = append(warnings, "controller "+name+": "+warning)
		}
	}
	add(c.config.Name, c.condition())
	peers := c.member.PeerConditions()
	for _, name := range slices.Sorted(maps.Keys(peers)) {
		add(name, peers[name])
	}
	return warnings
}
