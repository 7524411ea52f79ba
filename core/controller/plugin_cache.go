package controller

import (
	"context"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/internal/watchdog"
	"github.com/rowelhq/rowel/core/probe"
)

// pruneCacheEvery is how often the cache of machine code is compared with the state, while there is enough disk space.
const pruneCacheEvery = 10 * time.Second

// prunePluginCache deletes the machine code that this controller does not need, until ctx is done.
func (c *Controller) prunePluginCache(ctx context.Context) error {
	if !chans.Await(ctx, c.fallback.settled) {
		return nil
	}
	var prunedAt time.Time
	var logged string
	for retry.Tick(ctx, spaceEvery) {
		tight := c.space.isTight()
		knowsItsPlugins := c.probe.Ready() == probe.OK && !c.registry.IsBehind()
		if !knowsItsPlugins || (!tight && time.Since(prunedAt) < pruneCacheEvery) {
			continue
		}
		watchdog.Busy(ctx)
		needed := c.neededModules(tight)
		deleted, err := c.pluginHost.PruneCache(func(sha256 string) bool {
			watchdog.Advance(ctx)
			return needed[sha256]
		})
		watchdog.Idle(ctx)
		prunedAt = time.Now()
		if deleted > 0 {
			c.log.Info("unused machine code deleted from the plugin cache", "modules", deleted)
		}
		if err != nil && err.Error() != logged {
			logged = err.Error()
			c.log.Warn("cannot delete unused machine code, retrying", "error", err)
		}
	}
	return nil
}

// neededModules returns the SHA-256 of the local policies and the active plugins. Unless disk space is tight, it adds
// the other installed plugins, whose activation then needs no compilation.
func (c *Controller) neededModules(tight bool) map[string]bool {
	view := c.store.View()
	needed := map[string]bool{}
	for _, sha256 := range c.registry.LocalModules() {
		needed[sha256] = true
	}
	for _, kind := range core.PluginKinds() {
		for _, slot := range view.PluginSlots(kind) {
			if slot.Active != nil {
				needed[slot.Active.SHA256] = true
			}
		}
	}
	if !tight {
		for installed := range view.Plugins() {
			needed[installed.SHA256] = true
		}
	}
	return needed
}
