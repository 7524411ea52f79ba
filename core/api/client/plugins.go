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

// InstallPlugin stores a WebAssembly module in the cluster, and reports whether it was already installed. The other
// arguments are optional: sha256 is the expected digest in hex, signature is a minisign signature, and progress
// receives the number of bytes sent, starting again on a retry.
func (c *Client) InstallPlugin(ctx context.Context, module []byte, sha256, signature string, progress func(int)) (plugin *core.Plugin, duplicate bool, err error) {
	return c.sendPlugin(ctx, &wire.InstallPluginHeader{Sha256: sha256, Signature: signature}, module, progress)
}

// InspectPlugin has the leader check a module and its signature, without installing it. It requires feature level 6.
func (c *Client) InspectPlugin(ctx context.Context, module []byte, signature string) (*core.Plugin, error) {
	header := &wire.InstallPluginHeader{DryRun: true, Sha256: "dry-run", Signature: signature}
	plugin, _, err := c.sendPlugin(ctx, header, module, nil)
	return plugin, err
}

func (c *Client) sendPlugin(
	ctx context.Context, header *wire.InstallPluginHeader, module []byte, progress func(int),
) (plugin *core.Plugin, duplicate bool, err error) {
	err = write(ctx, c, true, func(ctx context.Context, e *endpoint) error {
		response, err := rpc.ModuleUpload.Send(e.Plugins().Install(ctx), header, module, progress)
		if err != nil {
			return err
		}
		duplicate = response.GetDuplicate()
		plugin, err = wire.ToPlugin(response.GetPlugin())
		return err
	})
	return plugin, duplicate, err
}

// RemovePlugin uninstalls a plugin that is not active.
func (c *Client) RemovePlugin(ctx context.Context, ref core.PluginRef) error {
	return write(ctx, c, false, func(ctx context.Context, e *endpoint) error {
		_, err := e.Plugins().Remove(ctx, connect.NewRequest(&wire.RemovePluginRequest{Plugin: wire.FromPluginRef(ref)}))
		return err
	})
}

// ActivatePlugin activates a plugin in place of the one in its slot, after a trial run on the leader, and reports
// whether it was already active with these settings. It keeps no setting of an earlier activation but the
// position. The command's By is ignored.
func (c *Client) ActivatePlugin(ctx context.Context, command core.ActivatePlugin) (activation *core.Activation, unchanged bool, err error) {
	request := &wire.ActivatePluginRequest{
		Plugin: wire.FromPluginRef(command.Plugin), Partition: command.Partition, Config: command.Config,
		Grants: command.Grants, Position: command.Position, Routine: wire.FromRoutine(command.Routine),
		OnFailure: command.OnFailure,
	}
	err = write(ctx, c, true, func(ctx context.Context, e *endpoint) error {
		response, err := e.Plugins().Activate(ctx, connect.NewRequest(request))
		if err != nil {
			return err
		}
		unchanged = response.Msg.GetUnchanged()
		activation, err = toActivation(response.Msg.GetActivation())
		return err
	})
	if err == nil && activation != nil && activation.OnFailure != command.OnFailure {
		err = core.Errorf(core.Conflict, "plugin %s was activated without on_failure: upgrade all controllers first", command.Plugin)
	}
	return activation, unchanged, err
}

// DeactivatePlugin removes a plugin from its slot. The partition applies to policies only.
func (c *Client) DeactivatePlugin(ctx context.Context, name, partition string) error {
	return write(ctx, c, false, func(ctx context.Context, e *endpoint) error {
		_, err := e.Plugins().Deactivate(ctx, connect.NewRequest(&wire.DeactivatePluginRequest{Name: name, Partition: partition}))
		return err
	})
}

// RollbackPlugin undoes the last activation or deactivation in a plugin's slot. It returns the activation now in
// effect, or nil if the slot is empty.
func (c *Client) RollbackPlugin(ctx context.Context, name, partition string) (activation *core.Activation, err error) {
	err = write(ctx, c, false, func(ctx context.Context, e *endpoint) error {
		response, err := e.Plugins().Rollback(ctx, connect.NewRequest(&wire.RollbackPluginRequest{Name: name, Partition: partition}))
		if err != nil || response.Msg.GetActivation() == nil {
			return err
		}
		activation, err = toActivation(response.Msg.GetActivation())
		return err
	})
	return activation, err
}

// ResetPlugin closes a plugin's circuit breaker wherever the plugin runs.
func (c *Client) ResetPlugin(ctx context.Context, name string) error {
	return write(ctx, c, true, func(ctx context.Context, e *endpoint) error {
		_, err := e.Plugins().Reset(ctx, connect.NewRequest(&wire.ResetPluginRequest{Name: name}))
		return err
	})
}

// ShadowFindings says what each shadow plugin other than a policy would have done. The examples in Last require the
// operator role.
func (c *Client) ShadowFindings(ctx context.Context) (findings []core.ShadowFindings, err error) {
	err = call(ctx, c, func(ctx context.Context, e *endpoint) error {
		response, err := e.Plugins().ReportShadow(ctx, connect.NewRequest(&wire.ReportShadowRequest{}))
		if err != nil {
			return err
		}
		for _, message := range response.Msg.GetFindings() {
			findings = append(findings, rpc.ToShadowFindings(message))
		}
		return nil
	})
	return findings, err
}

func toActivation(message *wire.Activation) (*core.Activation, error) {
	activation, err := wire.ToActivation(message)
	if err != nil {
		return nil, decodeError(err)
	}
	return activation, nil
}

// Plugins lists the installed and active plugins.
func (c *Client) Plugins(ctx context.Context) (*PluginList, error) {
	var list *PluginList
	err := call(ctx, c, func(ctx context.Context, e *endpoint) error {
		response, err := e.Plugins().List(ctx, connect.NewRequest(&wire.ListPluginsRequest{}))
		if err != nil {
			return err
		}
		list, err = toPluginList(response.Msg)
		return err
	})
	return list, err
}

// Plugin returns the installed versions of a plugin, or only the given version, and its current and former slots.
func (c *Client) Plugin(ctx context.Context, name, version string) (*PluginList, error) {
	var list *PluginList
	err := call(ctx, c, func(ctx context.Context, e *endpoint) error {
		response, err := e.Plugins().Show(ctx, connect.NewRequest(&wire.ShowPluginRequest{Name: name, Version: version}))
		if err != nil {
			return err
		}
		list, err = toPluginList(response.Msg)
		return err
	})
	return list, err
}

// PluginEvents returns the change history of the named plugin, or of all if name is empty, newest first. A limit of 0
// means 100.
func (c *Client) PluginEvents(ctx context.Context, name string, limit int) ([]*core.PluginEvent, error) {
	var events []*core.PluginEvent
	err := call(ctx, c, func(ctx context.Context, e *endpoint) error {
		response, err := e.Plugins().History(ctx, connect.NewRequest(&wire.PluginHistoryRequest{Name: name, Limit: uint32(max(limit, 0))}))
		if err != nil {
			return err
		}
		events = nil
		for _, message := range response.Msg.GetEvents() {
			event, err := wire.ToPluginEvent(message)
			if err != nil {
				return decodeError(err)
			}
			events = append(events, event)
		}
		return nil
	})
	return events, err
}

// PluginList describes installed and active plugins.
type PluginList struct {
	Plugins []*core.Plugin     // by name and version
	Slots   []*core.PluginSlot // policies, then admissions and checks in their order
	// Standings holds the leader's status of each active plugin, and of the policies
	// that are not in the replicated state.
	Standings []core.PluginStatus
}

// pluginListResponse is a response that lists plugins.
type pluginListResponse interface {
	GetPlugins() []*wire.Plugin
	GetSlots() []*wire.PluginSlot
	GetStandings() []*wire.PluginStanding
}

func toPluginList(response pluginListResponse) (*PluginList, error) {
	list := &PluginList{}
	for _, message := range response.GetPlugins() {
		plugin, err := wire.ToPlugin(message)
		if err != nil {
			return nil, decodeError(err)
		}
		list.Plugins = append(list.Plugins, plugin)
	}
	for _, message := range response.GetStandings() {
		list.Standings = append(list.Standings, rpc.ToPluginStatus(message))
	}
	for _, message := range response.GetSlots() {
		slot, err := wire.ToPluginSlot(message)
		if err != nil {
			return nil, decodeError(err)
		}
		list.Slots = append(list.Slots, slot)
	}
	return list, nil
}

// FetchPlugin downloads the module of an installed plugin and verifies its SHA-256 digest.
func (c *Client) FetchPlugin(ctx context.Context, plugin *core.Plugin) ([]byte, error) {
	var packed bytes.Buffer
	err := call(ctx, c, func(ctx context.Context, e *endpoint) error {
		packed.Reset()
		stream, err := e.Plugins().Fetch(ctx, connect.NewRequest(&wire.FetchPluginRequest{Plugin: wire.FromPluginRef(plugin.Ref())}))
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
		return nil, core.Errorf(core.Internal, "checksum mismatch in the download of plugin %s", plugin.Ref())
	}
	return module, nil
}
