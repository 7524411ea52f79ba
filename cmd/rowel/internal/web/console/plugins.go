package console

import (
	"cmp"
	"context"
	"fmt"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

const maxPluginEvents = 20

type pluginsPage struct {
	Plugins  []activePlugin
	Shadow   core.ShadowReport
	Findings []core.ShadowFindings
	History  []*core.PluginEvent
}

type activePlugin struct {
	core.PluginStatus
	Place     *core.PluginSlot // nil: it is not in the replicated state
	Partition string           // as RollbackPlugin takes it
	Shadowing bool
}

func pluginList(r *request) (any, error) {
	return fromLeader(r, "Plugins", public("plugins", r.Caller.Role), func(ctx context.Context, c *client.Client) (*pluginsPage, error) {
		list, err := c.Plugins(ctx)
		if err != nil {
			return nil, err
		}
		page := &pluginsPage{Plugins: activePlugins(list)}
		var errs [3]error
		page.Shadow, errs[0] = c.ShadowReport(ctx)
		page.Findings, errs[1] = c.ShadowFindings(ctx)
		page.History, errs[2] = c.PluginEvents(ctx, "", maxPluginEvents)
		return page, cmp.Or(errs[:]...)
	}), nil
}

func activePlugins(list *client.PluginList) (all []activePlugin) {
	for _, slot := range list.Slots {
		if slot.Active == nil {
			continue
		}
		p := activePlugin{Place: slot, Shadowing: slot.Name == core.ShadowSlot}
		p.PluginRef, p.Kind, p.State = slot.Active.PluginRef, slot.Kind, core.PluginStateActive
		for _, s := range list.Standings {
			if s.Kind == slot.Kind && s.Slot == slot.Name && s.Index == slot.Active.Index {
				p.PluginStatus = s
			}
		}
		if slot.Kind == core.PluginPolicy || p.Shadowing {
			p.Partition = slot.Name
		}
		all = append(all, p)
	}
	for _, s := range list.Standings {
		if s.Index == 0 {
			all = append(all, activePlugin{PluginStatus: s})
		}
	}
	return all
}

// changePlugin rolls back only the activation that the page showed, so that sending the form again does no more.
func changePlugin(r *request, action string) (string, error) {
	if action != "rollback" {
		return "", errNoPage
	}
	list, err := r.Caller.Client.Plugins(r.ctx)
	if err != nil {
		return "", err
	}
	for _, p := range activePlugins(list) {
		if p.Place != nil && p.Name == r.Param("name") && p.Partition == r.Param("partition") && fmt.Sprint(p.Place.Active.Index) == r.Param("index") {
			_, err := r.Caller.Client.RollbackPlugin(r.ctx, p.Name, p.Partition)
			return "/plugins", err
		}
	}
	return "", core.Errorf(core.Conflict, "plugin %.80q has changed since the page was loaded", r.Param("name"))
}
