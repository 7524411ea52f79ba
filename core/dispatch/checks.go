package dispatch

import (
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// checksFor returns what the agent of a node is to be told of the active checks, nil if there
// is none.
func checksFor(view *state.View, node string) *wire.Checks {
	var checks wire.Checks
	known := view.Node(node)
	for _, slot := range view.PluginSlots(core.PluginCheck) {
		active := slot.Active
		if active == nil || !view.Rules().Scope(active.Routine)(known) {
			continue
		}
		if active.Routine.On == core.CheckOnLeader {
			seconds := uint32(time.Duration(active.Routine.WithDefaults().Interval) / time.Second)
			if checks.FactsSeconds == 0 || seconds < checks.FactsSeconds {
				checks.FactsSeconds = seconds
			}
			continue
		}
		check := &wire.ActiveCheck{Activation: wire.FromActivation(active), ResetIndex: slot.ResetIndex}
		if plugin := view.Plugin(active.PluginRef); plugin != nil {
			check.Signature = plugin.Signature
		}
		if known != nil && known.Claim.Check == slot.Name {
			check.Claim = known.Claim.Index
		}
		if slot.Name == core.ShadowSlot {
			checks.Shadow = check
			continue
		}
		checks.List = append(checks.List, check)
	}
	checks.MeasureJobs = measuresJobs(view)
	if len(checks.List) == 0 && checks.Shadow == nil && checks.FactsSeconds == 0 && !checks.MeasureJobs {
		return nil
	}
	return &checks
}

// measuresJobs reports whether an automation is active, which may read the usage of running jobs.
func measuresJobs(view *state.View) bool {
	return slices.ContainsFunc(view.PluginSlots(core.PluginAutomation), func(slot *core.PluginSlot) bool { return slot.Active != nil })
}

// sendChecks tells an agent of the checks, if that is news to it.
func (s *session) sendChecks(view *state.View) {
	checks := checksFor(view, s.node)
	if proto.Equal(s.checks, checks) {
		return
	}
	s.checks = checks
	if checks == nil {
		checks = &wire.Checks{}
	}
	s.push(&wire.ControllerMessage{Kind: &wire.ControllerMessage_Checks{Checks: checks}})
}

// checkUpdates notices what agents have to be told of checks: what is active, and which nodes a
// check has to itself.
type checkUpdates struct {
	slots  uint64                // the newest change of a check's or an automation's slot
	claims map[string]core.Claim // by node
	rules  *cluster.Rules        // which decide the scopes
}

// follow returns the nodes whose agents have to hear of a view; all: every one.
func (n *checkUpdates) follow(view *state.View) (nodes []string, all bool) {
	var newest uint64
	for _, slot := range append(view.PluginSlots(core.PluginCheck), view.PluginSlots(core.PluginAutomation)...) {
		newest = max(newest, slot.ModifyIndex)
	}
	all = newest != n.slots || view.Rules() != n.rules
	n.slots = newest
	n.rules = view.Rules()
	claims := map[string]core.Claim{}
	for node := range view.ClaimedNodes() {
		claims[node.Name] = node.Claim
		if n.claims[node.Name] != node.Claim {
			nodes = append(nodes, node.Name)
		}
	}
	for node := range n.claims {
		if _, still := claims[node]; !still {
			nodes = append(nodes, node)
		}
	}
	n.claims = claims
	return nodes, all
}

// followChecks tells agents what a view changes of the checks.
func (r *router) followChecks(view *state.View) {
	nodes, all := r.checks.follow(view)
	if all {
		for _, s := range r.joined {
			s.sendChecks(view)
		}
		return
	}
	for _, node := range nodes {
		if s := r.joined[node]; s != nil {
			s.sendChecks(view)
		}
	}
}
