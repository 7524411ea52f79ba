package controller

import (
	"time"

	"github.com/rowelhq/rowel/core"
)

// ofFeeds gives a metric's value for each data feed.
func ofFeeds(value func(*core.Feed) float64) func(*Controller) map[string]float64 {
	return func(c *Controller) map[string]float64 {
		values := map[string]float64{}
		for feed := range c.store.View().Feeds() {
			values[feed.Name] = value(feed)
		}
		return values
	}
}

func feedAge(f *core.Feed) float64   { return max(time.Since(f.UpdatedAt), 0).Seconds() }
func feedBytes(f *core.Feed) float64 { return float64(f.Size) }

func stateBytes(c *Controller) map[string]float64 {
	values := map[string]float64{}
	for state := range c.store.View().PluginStates() {
		values[state.Plugin] = float64(state.Size)
	}
	return values
}
