package client

import (
	"bytes"
	"cmp"
	"compress/flate"
	"context"
	"crypto/sha256"
	"fmt"
	"io"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// InstallPlugin stores a WebAssembly module in the cluster, and reports whether it was already installed. The other
// arguments are optional: sha256 is the expected digest in hex, signature is a minisign signature, and progress
// receives the number of bytes sent, starting again on a retry.
func (c *Client) InstallPlugin(ctx context.Context, module []byte, sha256, signature string, progress func(int)) (plugin *core.Plugin, duplicate bool, err error) {
	return c.sendPlugin(ctx, &wire.InstallPluginHeader{Sha256: sha256, Signature: signature}, module, progress)
}

// InstallPluginRevision is InstallPlugin, except that a module whose version another has is installed as
// core.Plugin.AsRevision.
func (c *Client) InstallPluginRevision(ctx context.Context, module []byte, signature string, progress func(int)) (*core.Plugin, error) {
	plugin, _, err := c.sendPlugin(ctx, &wire.InstallPluginHeader{Signature: signature, Revise: true}, module, progress)
	return plugin, err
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
	err = attemptCall(ctx, c, wireconnect.PluginServiceInstallProcedure, func(ctx context.Context, e *endpoint) error {
		response, err := rpc.ModuleUpload.Send(e.PluginService().Install(ctx), header, module, progress)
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
	_, err := callPluginRemove(ctx, c, &wire.RemovePluginRequest{Plugin: wire.FromPluginRef(ref)})
	return err
}

// ActivatePlugin activates a plugin in place of the one in its slot, after a trial run on the leader, and reports
// whether it was already active with these settings. It keeps no setting of an earlier activation but the
// position. The command's By is ignored.
func (c *Client) ActivatePlugin(ctx context.Context, command core.ActivatePlugin) (activation *core.Activation, unchanged bool, err error) {
	return c.ActivatePluginAndWarn(ctx, command, func(string) {})
}

// ActivatePluginAndWarn is ActivatePlugin, and passes on each warning from the plugin's trial.
func (c *Client) ActivatePluginAndWarn(
	ctx context.Context, command core.ActivatePlugin, warn func(string),
) (activation *core.Activation, unchanged bool, err error) {
	request := &wire.ActivatePluginRequest{
		Plugin: wire.FromPluginRef(command.Plugin), Partition: command.Partition, Config: command.Config,
		Grants: command.Grants, Position: command.Position, Routine: wire.FromRoutine(command.Routine),
		OnFailure: command.OnFailure,
	}
	response, err := callPluginActivate(ctx, c, request)
	if err != nil {
		return nil, false, err
	}
	for _, warning := range response.GetWarnings() {
		warn(warning)
	}
	activation, err = toActivation(response.GetActivation())
	if err == nil && activation != nil && activation.OnFailure != command.OnFailure {
		err = core.Errorf(core.Conflict, "plugin %s was activated without on_failure: upgrade all controllers first", command.Plugin)
	}
	return activation, response.GetUnchanged(), err
}

// DeactivatePlugin removes a plugin from its slot. The partition applies to policies only.
func (c *Client) DeactivatePlugin(ctx context.Context, name, partition string) error {
	_, err := callPluginDeactivate(ctx, c, &wire.DeactivatePluginRequest{Name: name, Partition: partition})
	return err
}

// RollbackPlugin undoes the last activation or deactivation in a plugin's slot. It returns the activation now in
// effect, or nil if the slot is empty.
func (c *Client) RollbackPlugin(ctx context.Context, name, partition string) (activation *core.Activation, err error) {
	response, err := callPluginRollback(ctx, c, &wire.RollbackPluginRequest{Name: name, Partition: partition})
	if err != nil {
		return nil, err
	}
	return toActivation(response.GetActivation())
}

// ResetPlugin closes a plugin's circuit breaker wherever the plugin runs.
func (c *Client) ResetPlugin(ctx context.Context, name string) error {
	_, err := callPluginReset(ctx, c, &wire.ResetPluginRequest{Name: name})
	return err
}

// ShadowFindings says what each shadow plugin other than a policy would have done. The examples in Last require the
// operator role.
func (c *Client) ShadowFindings(ctx context.Context) (findings []core.ShadowFindings, err error) {
	response, err := callPluginReportShadow(ctx, c, &wire.ReportShadowRequest{})
	return convertAll(response.GetFindings(), wire.ToShadowFindings), err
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
	response, err := callPluginList(ctx, c, &wire.ListPluginsRequest{})
	if err != nil {
		return nil, err
	}
	return toPluginList(response)
}

// Plugin returns the installed versions of a plugin, or only the given version, and its current and former slots.
func (c *Client) Plugin(ctx context.Context, name, version string) (*PluginList, error) {
	response, err := callPluginShow(ctx, c, &wire.ShowPluginRequest{Name: name, Version: version})
	if err != nil {
		return nil, err
	}
	return toPluginList(response)
}

// PluginEvents returns the change history of the named plugin, or of all if name is empty, newest first. A limit of 0
// means 100.
func (c *Client) PluginEvents(ctx context.Context, name string, limit int) ([]*core.PluginEvent, error) {
	response, err := callPluginHistory(ctx, c, &wire.PluginHistoryRequest{Name: name, Limit: uint32(max(limit, 0))})
	if err != nil {
		return nil, err
	}
	return appendParsed(nil, response.GetEvents(), wire.ToPluginEvent)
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
	plugins, badPlugin := appendParsed(nil, response.GetPlugins(), wire.ToPlugin)
	slots, badSlot := appendParsed(nil, response.GetSlots(), wire.ToPluginSlot)
	if err := cmp.Or(badPlugin, badSlot); err != nil {
		return nil, err
	}
	return &PluginList{Plugins: plugins, Slots: slots, Standings: convertAll(response.GetStandings(), wire.ToPluginStatus)}, nil
}

// FetchPlugin downloads the module of an installed plugin and verifies its SHA-256 digest.
func (c *Client) FetchPlugin(ctx context.Context, plugin *core.Plugin) ([]byte, error) {
	var packed bytes.Buffer
	err := call(ctx, c, func(ctx context.Context, e *endpoint) error {
		packed.Reset()
		return receive(ctx, e.PluginService().Fetch, &wire.FetchPluginRequest{Plugin: wire.FromPluginRef(plugin.Ref())}, func(m *wire.FetchPluginResponse) bool {
			packed.Write(m.GetData())
			return true
		})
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
