package api

import (
	"context"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/activation"
	"github.com/rowelhq/rowel/core/wire"
)

// Plugins is the controller's plugin registry, as the server uses it.
type Plugins interface {
	// Inspect returns a module's record for the state. The error is Invalid if it is no plugin, and Denied if it lacks
	// a required signature.
	Inspect(ctx context.Context, module []byte, signature string) (core.Plugin, error)
	// Prepare loads and tests the plugin that a command would activate.
	Prepare(ctx context.Context, command core.ActivatePlugin) error
	// PrepareFor also tries a rule on jobs, under a specification or with nil under the cluster's.
	PrepareFor(context.Context, core.ActivatePlugin, *core.ClusterSpec) (warnings []string, err error)
	// StandsBy reports whether a local policy, which is not in the replicated state, has this name.
	StandsBy(name string) bool
	// Admit calls the admission rules for a job, and applies their amendments. A Denied error is a rule's rejection.
	Admit(ctx context.Context, user string, job *core.Submission) (notes []string, err error)
	// AdmitUpdate is Admit for a changed job. It tells the rules about the old job and the caller.
	AdmitUpdate(ctx context.Context, update activation.Update, job *core.Submission) (notes []string, err error)
	// ReadsGroups reports whether an admission rule reads a user's groups.
	ReadsGroups() bool
	// Standings returns the status of this controller's plugins.
	Standings() []activation.Standing
}

// remove uninstalls a plugin.
func (s pluginService) remove(ctx context.Context, id identity, q *wire.RemovePluginRequest) (*wire.RemovePluginResponse, error) {
	_, err := s.server.config.Replica.Propose(ctx, core.RemovePlugin{Plugin: wire.ToPluginRef(q.GetPlugin()), By: id.User})
	return &wire.RemovePluginResponse{}, err
}

// list lists what is installed and what is active.
func (s pluginService) list(context.Context, *wire.ListPluginsRequest) (*wire.ListPluginsResponse, error) {
	answer := &wire.ListPluginsResponse{}
	view := s.server.config.View()
	for plugin := range view.Plugins() {
		answer.Plugins = append(answer.Plugins, wire.FromPlugin(plugin))
	}
	for _, kind := range core.PluginKinds() {
		for _, slot := range view.PluginSlots(kind) {
			answer.Slots = append(answer.Slots, wire.FromPluginSlot(slot))
		}
	}
	answer.Standings = wire.FromPluginStatuses(s.server.config.Plugins.Standings())
	return answer, nil
}

// show returns all that is known of a plugin.
func (s pluginService) show(_ context.Context, q *wire.ShowPluginRequest) (*wire.ShowPluginResponse, error) {
	answer := &wire.ShowPluginResponse{}
	view := s.server.config.View()
	for plugin := range view.Plugins() {
		if plugin.Name == q.GetName() && (q.GetVersion() == "" || plugin.Version == q.GetVersion()) {
			answer.Plugins = append(answer.Plugins, wire.FromPlugin(plugin))
		}
	}
	if len(answer.Plugins) == 0 {
		ref := q.GetName()
		if q.GetVersion() != "" {
			ref += "@" + q.GetVersion()
		}
		return nil, core.Refuse(core.NotFound, "plugin_not_installed", ref)
	}
	for _, kind := range core.PluginKinds() {
		for _, slot := range view.PluginSlots(kind) {
			if slotMentions(slot, q.GetName()) {
				answer.Slots = append(answer.Slots, wire.FromPluginSlot(slot))
			}
		}
	}
	for _, standing := range s.server.config.Plugins.Standings() {
		if standing.Name == q.GetName() {
			answer.Standings = append(answer.Standings, wire.FromPluginStatus(standing))
		}
	}
	return answer, nil
}

// slotMentions reports whether a plugin is or was active in a slot.
func slotMentions(slot *core.PluginSlot, plugin string) bool {
	if slot.Active != nil && slot.Active.Name == plugin {
		return true
	}
	return slices.ContainsFunc(slot.Before, func(before core.Activation) bool { return before.Name == plugin })
}

const (
	defaultPluginEvents = 100
	maxPluginEvents     = core.MaxPluginEvents
)

// history returns the log of installations and activations.
func (s pluginService) history(_ context.Context, q *wire.PluginHistoryRequest) (*wire.PluginHistoryResponse, error) {
	limit := int(q.GetLimit())
	if limit == 0 {
		limit = defaultPluginEvents
	}
	answer := &wire.PluginHistoryResponse{}
	for _, event := range s.server.config.View().PluginEvents(q.GetName(), min(limit, maxPluginEvents)) {
		answer.Events = append(answer.Events, wire.FromPluginEvent(event))
	}
	return answer, nil
}
