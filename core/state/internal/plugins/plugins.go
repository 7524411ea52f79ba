// Package plugins keeps installed and active plugins, their state, data feeds and uploads. It runs no plugin.
package plugins

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// Registry is this part of the state machine for one log entry.
type Registry struct {
	*db.Tx
	Automations Automations
	Nodes       Nodes
}

// Automations is told when an automation is first installed, and when its slot changes.
type Automations interface {
	ReserveAnnotations(name string)
	FollowAutomation(slot *core.PluginSlot)
}

// Nodes is told when the slot of a health check changes.
type Nodes interface {
	FollowCheck(slot *core.PluginSlot)
}

// Install makes a plugin of an upload.
func (r *Registry) Install(c core.InstallPlugin) (core.Installed, error) {
	plugin := c.Plugin
	if err := plugin.Validate(); err != nil {
		return core.Installed{}, err
	}
	if known := r.plugin(plugin.Ref()); known != nil {
		if known.SHA256 != plugin.SHA256 {
			return core.Installed{}, core.Refuse(core.Conflict, "plugin_content_differs", plugin.Ref())
		}
		r.DropUpload(c.Upload)
		if plugin.Signature != "" && plugin.Signature != known.Signature {
			signed := *known
			signed.Signature = plugin.Signature
			db.Plugins.Put(r.Txn, &signed)
			if r.Has(feature.PluginSafety) {
				r.reload(known.Ref())
			}
			r.recordEvent(core.PluginEvent{Action: core.PluginInstalled, PluginRef: known.Ref(), SHA256: known.SHA256, By: plugin.InstalledBy})
		}
		return core.Installed{Duplicate: true}, nil
	}
	upload := r.Upload(c.Upload)
	switch {
	case upload == nil || upload.Snapshot || upload.Feed:
		return core.Installed{}, core.Refuse(core.NotFound, "upload_not_found", c.Upload)
	case upload.SHA256 != plugin.SHA256:
		return core.Installed{}, core.Refuse(core.Invalid, "upload_checksum_mismatch", c.Upload, plugin.Ref())
	case upload.Received != upload.Packed:
		return core.Installed{}, core.Refuse(core.Conflict, "upload_incomplete", c.Upload, upload.Received, upload.Packed)
	}
	if n := len(db.Plugins.List(r.Txn, nil)); n >= core.MaxPlugins {
		return core.Installed{}, core.Refuse(core.Exhausted, "plugins_too_many", n)
	}
	sameName := func(p *core.Plugin) bool { return p.Name == plugin.Name && p.Kind == plugin.Kind }
	if r.Has(feature.OperatorActions) && plugin.Kind == core.PluginAutomation &&
		!slices.ContainsFunc(db.Plugins.List(r.Txn, nil), sameName) {
		r.Automations.ReserveAnnotations(plugin.Name)
	}
	r.adoptPieces(c.Upload, plugin.SHA256)
	plugin.InstalledAt = r.At
	plugin.InstalledBy = db.Shorten(plugin.InstalledBy, core.MaxNameBytes)
	db.Plugins.Put(r.Txn, &plugin)
	r.recordEvent(core.PluginEvent{Action: core.PluginInstalled, PluginRef: plugin.Ref(), SHA256: plugin.SHA256, By: plugin.InstalledBy})
	return core.Installed{}, nil
}

func (r *Registry) plugin(ref core.PluginRef) *core.Plugin {
	return db.Plugins.Get(r.Txn, db.PluginKey(ref))
}

// Remove forgets a plugin, also as something to go back to.
func (r *Registry) Remove(c core.RemovePlugin) error {
	known := r.plugin(c.Plugin)
	if known == nil {
		return noSuchPlugin(c.Plugin)
	}
	slots := db.Slots.List(r.Txn, nil)
	for _, slot := range slots {
		if slot.Active != nil && slot.Active.PluginRef == c.Plugin {
			return core.Refuse(core.Conflict, "plugin_active", c.Plugin, slot.Title())
		}
	}
	is := func(a core.Activation) bool { return a.PluginRef == c.Plugin }
	for _, slot := range slots {
		if slices.ContainsFunc(slot.Before, is) {
			next := r.editSlot(slot)
			next.Before = slices.DeleteFunc(slices.Clone(slot.Before), is)
			db.Slots.Put(r.Txn, next)
		}
	}
	db.Plugins.Remove(r.Txn, known)
	r.dropPieces(db.ModuleOwner(known.SHA256))
	if len(db.Plugins.List(r.Txn, db.OwnerKey(known.Name))) == 0 {
		r.ClearState(known.Name) // with its last version
	}
	r.recordEvent(core.PluginEvent{Action: core.PluginRemoved, PluginRef: c.Plugin, SHA256: known.SHA256, By: c.By})
	return nil
}

func noSuchPlugin(ref core.PluginRef) error {
	return core.Refuse(core.NotFound, "plugin_not_installed", ref)
}

// SealSeeds notes that the plugins of the configuration are there.
func (r *Registry) SealSeeds(c core.SealSeeds) error {
	if !r.Seeded {
		r.Seeded = true
		r.recordEvent(core.PluginEvent{Action: core.PluginsSeeded, By: c.By})
	}
	return nil
}

// recordEvent adds a line to the history of plugins, which forgets its oldest.
func (r *Registry) recordEvent(event core.PluginEvent) {
	event.Number = 1
	if last := db.PluginEvents.Last(r.Txn, nil); last != nil {
		event.Number = last.Number + 1
	}
	event.At = r.At
	event.By = db.Shorten(event.By, core.MaxNameBytes)
	db.PluginEvents.Put(r.Txn, &event)
	if event.Number > core.MaxPluginEvents {
		db.PluginEvents.RemoveAll(r.Txn, db.NumberKey(event.Number-core.MaxPluginEvents))
	}
}
