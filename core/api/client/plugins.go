package client

import (
	"bytes"
	"compress/flate"
	"context"
	"crypto/sha256"
	"fmt"
	"io"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/wire"
)

// InstallPlugin puts a module into the replicated state, or finds it there. sha256, if it
// is not empty, is what the module must have; signature, if it is not empty, is one that
// minisign made of it. sent, if it is not nil, hears how many
// bytes of the module are on their way, again from the start when the call is repeated.
func (c *Client) InstallPlugin(ctx context.Context, module []byte, sha256, signature string, sent func(int)) (plugin *core.Plugin, duplicate bool, err error) {
	header := &wire.InstallPluginHeader{Sha256: sha256, Signature: signature}
	err = c.call(ctx, true, func(ctx context.Context, s *stubs) error {
		answer, err := rpc.SendModule(s.Plugins.Install(ctx), header, module, sent)
		if err != nil {
			return err
		}
		duplicate = answer.GetDuplicate()
		plugin, err = wire.ToPlugin(answer.GetPlugin())
		return err
	})
	return plugin, duplicate, err
}

// RemovePlugin forgets a plugin that is not active.
func (c *Client) RemovePlugin(ctx context.Context, ref core.PluginRef) error {
	return c.call(ctx, false, func(ctx context.Context, s *stubs) error {
		_, err := s.Plugins.Remove(ctx, connect.NewRequest(&wire.RemovePluginRequest{Plugin: wire.FromPluginRef(ref)}))
		return err
	})
}

// ActivatePlugin puts a plugin to work in place of what its slot has, once the leader has
// tried it. The command's By is the caller's own. unchanged: it was so before.
func (c *Client) ActivatePlugin(ctx context.Context, command core.ActivatePlugin) (at *core.Activation, unchanged bool, err error) {
	request := &wire.ActivatePluginRequest{
		Plugin: wire.FromPluginRef(command.Plugin), Partition: command.Partition, Config: command.Config,
		Grants: command.Grants, Position: command.Position, Routine: wire.FromRoutine(command.Routine),
	}
	err = c.call(ctx, true, func(ctx context.Context, s *stubs) error {
		response, err := s.Plugins.Activate(ctx, connect.NewRequest(request))
		if err != nil {
			return err
		}
		unchanged = response.Msg.GetUnchanged()
		at, err = toActivation(response.Msg.GetActivation())
		return err
	})
	return at, unchanged, err
}

// DeactivatePlugin takes a plugin out of its slot; partition is a policy's.
func (c *Client) DeactivatePlugin(ctx context.Context, name, partition string) error {
	return c.call(ctx, false, func(ctx context.Context, s *stubs) error {
		_, err := s.Plugins.Deactivate(ctx, connect.NewRequest(&wire.DeactivatePluginRequest{Name: name, Partition: partition}))
		return err
	})
}

// RollbackPlugin undoes the last activation or deactivation of a plugin's slot. It
// returns what is at work there now, nil for nothing.
func (c *Client) RollbackPlugin(ctx context.Context, name, partition string) (at *core.Activation, err error) {
	err = c.call(ctx, false, func(ctx context.Context, s *stubs) error {
		response, err := s.Plugins.Rollback(ctx, connect.NewRequest(&wire.RollbackPluginRequest{Name: name, Partition: partition}))
		if err != nil || response.Msg.GetActivation() == nil {
			return err
		}
		at, err = toActivation(response.Msg.GetActivation())
		return err
	})
	return at, err
}

// ResetPlugin closes a plugin's circuit wherever it runs.
func (c *Client) ResetPlugin(ctx context.Context, name string) error {
	return c.call(ctx, true, func(ctx context.Context, s *stubs) error {
		_, err := s.Plugins.Reset(ctx, connect.NewRequest(&wire.ResetPluginRequest{Name: name}))
		return err
	})
}

func toActivation(message *wire.Activation) (*core.Activation, error) {
	at, err := wire.ToActivation(message)
	if err != nil {
		return nil, unreadable(err)
	}
	return at, nil
}

// Plugins returns what is installed and what is active.
func (c *Client) Plugins(ctx context.Context) (*PluginList, error) {
	var list *PluginList
	err := c.call(ctx, true, func(ctx context.Context, s *stubs) error {
		response, err := s.Plugins.List(ctx, connect.NewRequest(&wire.ListPluginsRequest{}))
		if err != nil {
			return err
		}
		list, err = toPluginList(response.Msg)
		return err
	})
	return list, err
}

// Plugin returns the versions of a plugin that are installed, one if version is not
// empty, and the slots that it is or was in.
func (c *Client) Plugin(ctx context.Context, name, version string) (*PluginList, error) {
	var list *PluginList
	err := c.call(ctx, true, func(ctx context.Context, s *stubs) error {
		response, err := s.Plugins.Show(ctx, connect.NewRequest(&wire.ShowPluginRequest{Name: name, Version: version}))
		if err != nil {
			return err
		}
		list, err = toPluginList(response.Msg)
		return err
	})
	return list, err
}

// PluginEvents returns what was done to plugins, newest first; to one if name is not
// empty. limit 0 asks for 100.
func (c *Client) PluginEvents(ctx context.Context, name string, limit int) ([]*core.PluginEvent, error) {
	var events []*core.PluginEvent
	err := c.call(ctx, true, func(ctx context.Context, s *stubs) error {
		response, err := s.Plugins.History(ctx, connect.NewRequest(&wire.PluginHistoryRequest{Name: name, Limit: uint32(max(limit, 0))}))
		if err != nil {
			return err
		}
		events = nil
		for _, message := range response.Msg.GetEvents() {
			event, err := wire.ToPluginEvent(message)
			if err != nil {
				return unreadable(err)
			}
			events = append(events, event)
		}
		return nil
	})
	return events, err
}

// PluginList is what a cluster knows of plugins.
type PluginList struct {
	Plugins []*core.Plugin     // by name and version
	Slots   []*core.PluginSlot // policies, then admissions and checks in their order
	// Standings say how those do on the leader that the state has active, and the policies
	// outside the state.
	Standings []core.PluginStatus
}

// pluginLists are the answers that tell of plugins.
type pluginLists interface {
	GetPlugins() []*wire.Plugin
	GetSlots() []*wire.PluginSlot
	GetStandings() []*wire.PluginStanding
}

func toPluginList(answer pluginLists) (*PluginList, error) {
	list := &PluginList{}
	for _, message := range answer.GetPlugins() {
		plugin, err := wire.ToPlugin(message)
		if err != nil {
			return nil, unreadable(err)
		}
		list.Plugins = append(list.Plugins, plugin)
	}
	for _, message := range answer.GetStandings() {
		list.Standings = append(list.Standings, rpc.ToPluginStatus(message))
	}
	for _, message := range answer.GetSlots() {
		slot, err := wire.ToPluginSlot(message)
		if err != nil {
			return nil, unreadable(err)
		}
		list.Slots = append(list.Slots, slot)
	}
	return list, nil
}

// FetchPlugin returns the module of an installed plugin.
func (c *Client) FetchPlugin(ctx context.Context, plugin *core.Plugin) ([]byte, error) {
	var packed bytes.Buffer
	err := c.call(ctx, true, func(ctx context.Context, s *stubs) error {
		packed.Reset()
		stream, err := s.Plugins.Fetch(ctx, connect.NewRequest(&wire.FetchPluginRequest{Plugin: wire.FromPluginRef(plugin.Ref())}))
		if err != nil {
			return err
		}
		defer stream.Close()
		for stream.Receive() {
			packed.Write(stream.Msg().GetData())
		}
		return stream.Err()
	})
	if err != nil {
		return nil, err
	}
	module, err := io.ReadAll(io.LimitReader(flate.NewReader(&packed), core.MaxPluginBytes+1))
	if err != nil || fmt.Sprintf("%x", sha256.Sum256(module)) != plugin.SHA256 {
		return nil, core.Errorf(core.Internal, "the controller sent other bytes than those of plugin %s", plugin.Ref())
	}
	return module, nil
}
