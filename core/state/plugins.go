package state

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// installPlugin makes a plugin of an upload.
func (e *entry) installPlugin(c core.InstallPlugin) (core.Installed, error) {
	plugin := c.Plugin
	if err := plugin.Validate(); err != nil {
		return core.Installed{}, err
	}
	if known := e.plugin(plugin.Ref()); known != nil {
		if known.SHA256 != plugin.SHA256 {
			return core.Installed{}, core.Refuse(core.Conflict, "plugin_content_differs", plugin.Ref())
		}
		e.dropUpload(c.Upload)
		if plugin.Signature != "" && plugin.Signature != known.Signature {
			signed := *known
			signed.Signature = plugin.Signature
			tablePlugins.put(e.txn, &signed)
			if e.has(feature.PluginSafety) {
				e.reload(known.Ref())
			}
			e.tellPlugins(core.PluginEvent{Action: core.PluginInstalled, PluginRef: known.Ref(), SHA256: known.SHA256, By: plugin.InstalledBy})
		}
		return core.Installed{Duplicate: true}, nil
	}
	upload := e.upload(c.Upload)
	switch {
	case upload == nil || upload.snapshot || upload.feed:
		return core.Installed{}, core.Refuse(core.NotFound, "upload_not_found", c.Upload)
	case upload.sha256 != plugin.SHA256:
		return core.Installed{}, core.Refuse(core.Invalid, "upload_checksum_mismatch", c.Upload, plugin.Ref())
	case upload.received != upload.packed:
		return core.Installed{}, core.Refuse(core.Conflict, "upload_incomplete", c.Upload, upload.received, upload.packed)
	}
	if n := len(tablePlugins.list(e.txn, nil)); n >= core.MaxPlugins {
		return core.Installed{}, core.Refuse(core.Exhausted, "plugins_too_many", n)
	}
	sameName := func(p *core.Plugin) bool { return p.Name == plugin.Name && p.Kind == plugin.Kind }
	if e.has(feature.OperatorActions) && plugin.Kind == core.PluginAutomation &&
		!slices.ContainsFunc(tablePlugins.list(e.txn, nil), sameName) {
		e.reserveAnnotations(plugin.Name)
	}
	e.adoptPieces(c.Upload, plugin.SHA256)
	plugin.InstalledAt = e.at
	plugin.InstalledBy = shorten(plugin.InstalledBy, core.MaxNameBytes)
	tablePlugins.put(e.txn, &plugin)
	e.tellPlugins(core.PluginEvent{Action: core.PluginInstalled, PluginRef: plugin.Ref(), SHA256: plugin.SHA256, By: plugin.InstalledBy})
	return core.Installed{}, nil
}

func (e *entry) plugin(ref core.PluginRef) *core.Plugin {
	return tablePlugins.get(e.txn, pluginKey(ref))
}

// removePlugin forgets a plugin, also as something to go back to.
func (e *entry) removePlugin(c core.RemovePlugin) error {
	known := e.plugin(c.Plugin)
	if known == nil {
		return noSuchPlugin(c.Plugin)
	}
	slots := tableSlots.list(e.txn, nil)
	for _, slot := range slots {
		if slot.Active != nil && slot.Active.PluginRef == c.Plugin {
			return core.Refuse(core.Conflict, "plugin_active", c.Plugin, slot.Title())
		}
	}
	is := func(a core.Activation) bool { return a.PluginRef == c.Plugin }
	for _, slot := range slots {
		if slices.ContainsFunc(slot.Before, is) {
			next := e.editSlot(slot)
			next.Before = slices.DeleteFunc(slices.Clone(slot.Before), is)
			tableSlots.put(e.txn, next)
		}
	}
	tablePlugins.remove(e.txn, known)
	e.dropPieces(moduleOwner(known.SHA256))
	if len(tablePlugins.list(e.txn, ownerKey(known.Name))) == 0 {
		e.clearState(known.Name) // with its last version
	}
	e.tellPlugins(core.PluginEvent{Action: core.PluginRemoved, PluginRef: c.Plugin, SHA256: known.SHA256, By: c.By})
	return nil
}

func noSuchPlugin(ref core.PluginRef) error {
	return core.Refuse(core.NotFound, "plugin_not_installed", ref)
}

// sealSeeds notes that the plugins of the configuration are there.
func (e *entry) sealSeeds(c core.SealSeeds) error {
	if !e.seeded {
		e.seeded = true
		e.tellPlugins(core.PluginEvent{Action: core.PluginsSeeded, By: c.By})
	}
	return nil
}

// tellPlugins adds a line to the history of plugins, which forgets its oldest.
func (e *entry) tellPlugins(event core.PluginEvent) {
	event.Number = 1
	if last := tableEvents.last(e.txn, nil); last != nil {
		event.Number = last.Number + 1
	}
	event.At = e.at
	event.By = shorten(event.By, core.MaxNameBytes)
	tableEvents.put(e.txn, &event)
	if event.Number > core.MaxPluginEvents {
		tableEvents.removeAll(e.txn, numberKey(event.Number-core.MaxPluginEvents))
	}
}
