package controller

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/activation"
	"github.com/rowelhq/rowel/core/health"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/state"
)

// drainWarnings says that the drain limit is reached.
func (c *Controller) drainWarnings() []string {
	drains, withheld := c.store.View().Drains(), c.health.Withheld()
	if !drains.Reached() && withheld == 0 {
		return nil
	}
	return []string{fmt.Sprintf("drain limit reached (nodes drained by plugins: %d, limit: %d, unhealthy but in service: %d): "+
		"repair the nodes, correct the plugin, or raise drain_limit in the specification", drains.Nodes, drains.Limit, withheld)}
}

// pluginDrains is the metric rowel_plugin_drains.
func pluginDrains(c *Controller) map[string]float64 {
	drains := c.store.View().Drains()
	return map[string]float64{
		"drained": float64(drains.Nodes), "limit": float64(drains.Limit), "withheld": float64(c.health.Withheld()),
	}
}

// checkWarnings names the health checks that are not running on some nodes.
func (c *Controller) checkWarnings() (warnings []string) {
	failed, _ := c.health.CheckFaults()
	for _, s := range failed {
		warnings = append(warnings, fmt.Sprintf("health check %s is %s", s.PluginRef, s.Fault))
	}
	return warnings
}

// checkFaultNodes is the metric rowel_check_fault_nodes.
func checkFaultNodes(c *Controller) map[string]float64 {
	_, nodes := c.health.CheckFaults()
	return nodes
}

// pluginsWithChecks adds the health checks that are not running to the statuses of this controller's plugins.
type pluginsWithChecks struct {
	*activation.Registry
	health *health.Monitor
}

func (p pluginsWithChecks) Standings() []core.PluginStatus {
	failed, _ := p.health.CheckFaults()
	return append(p.Registry.Standings(), failed...)
}

// idleWaitSeconds is the metric rowel_scheduler_idle_wait_seconds.
func idleWaitSeconds(c *Controller) map[string]float64 {
	_, wait := c.scheduler.LongestIdleWait()
	return one(wait.Seconds())
}

// outdatedWarnings names the active shipped plugins of earlier releases.
func outdatedWarnings(view *state.View) []string {
	var refs, names []string
	for _, kind := range core.PluginKinds() {
		for _, slot := range view.ActiveSlots(kind) {
			if ref := slot.Active.PluginRef; plugin.Outdated(kind, ref) && !slices.Contains(names, ref.Name) {
				refs, names = append(refs, ref.String()), append(names, ref.Name)
			}
		}
	}
	if names == nil {
		return nil
	}
	return []string{fmt.Sprintf("outdated shipped plugins: %s; once all controllers and agents are upgraded, run rowel plugin upgrade %s",
		strings.Join(refs, ", "), strings.Join(names, " "))}
}

// stopsScheduling reports whether a plugin is a policy that cannot be called and has refused the fallback.
func stopsScheduling(view *state.View, s core.PluginStatus, leading bool) bool {
	broken := s.State == core.PluginStateFailed || s.State == core.PluginStateOpen && leading
	if !broken || s.Kind != core.PluginPolicy || s.Index == 0 || s.Slot == core.ShadowSlot {
		return false
	}
	slot := view.PluginSlot(s.Kind, s.Slot)
	return slot != nil && slot.Active != nil && slot.Active.OnFailure == core.OnFailureWait
}
