package clitest

import (
	"context"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// fakePlugins answers as a controller that has the policy strict at work, whose circuit is
// open, and has the admission rule limits installed.
type fakePlugins struct {
	wireconnect.UnimplementedPluginServiceHandler
	*FakeAPI
}

func (f fakePlugins) Install(_ context.Context, stream *connect.ClientStream[wire.InstallPluginRequest]) (*connect.Response[wire.InstallPluginResponse], error) {
	defer f.Lock()()
	for stream.Receive() {
		if header := stream.Msg().GetHeader(); header != nil {
			f.Installed = header
		}
	}
	return connect.NewResponse(&wire.InstallPluginResponse{Plugin: strictPlugin()}), f.Refuse
}

func (f fakePlugins) Activate(_ context.Context, r *connect.Request[wire.ActivatePluginRequest]) (*connect.Response[wire.ActivatePluginResponse], error) {
	defer f.Lock()()
	f.Activated = r.Msg
	return connect.NewResponse(&wire.ActivatePluginResponse{Activation: strictActivation()}), f.Refuse
}

func (f fakePlugins) Deactivate(context.Context, *connect.Request[wire.DeactivatePluginRequest]) (*connect.Response[wire.DeactivatePluginResponse], error) {
	defer f.Lock()()
	return connect.NewResponse(&wire.DeactivatePluginResponse{}), f.Refuse
}

func (f fakePlugins) Rollback(context.Context, *connect.Request[wire.RollbackPluginRequest]) (*connect.Response[wire.RollbackPluginResponse], error) {
	defer f.Lock()()
	response := &wire.RollbackPluginResponse{}
	if !f.NothingBefore {
		response.Activation = strictActivation()
	}
	return connect.NewResponse(response), f.Refuse
}

func (f fakePlugins) Remove(context.Context, *connect.Request[wire.RemovePluginRequest]) (*connect.Response[wire.RemovePluginResponse], error) {
	defer f.Lock()()
	return connect.NewResponse(&wire.RemovePluginResponse{}), f.Refuse
}

func (f fakePlugins) Reset(context.Context, *connect.Request[wire.ResetPluginRequest]) (*connect.Response[wire.ResetPluginResponse], error) {
	defer f.Lock()()
	return connect.NewResponse(&wire.ResetPluginResponse{}), f.Refuse
}

func (f fakePlugins) List(context.Context, *connect.Request[wire.ListPluginsRequest]) (*connect.Response[wire.ListPluginsResponse], error) {
	defer f.Lock()()
	if f.NoPlugins {
		return connect.NewResponse(&wire.ListPluginsResponse{}), f.Refuse
	}
	return connect.NewResponse(&wire.ListPluginsResponse{
		Plugins: []*wire.Plugin{limitsPlugin(), strictPlugin()}, Slots: []*wire.PluginSlot{clusterSlot()},
		Standings: []*wire.PluginStanding{strictStanding(), embeddedStanding()},
	}), f.Refuse
}

func (f fakePlugins) Show(context.Context, *connect.Request[wire.ShowPluginRequest]) (*connect.Response[wire.ShowPluginResponse], error) {
	defer f.Lock()()
	return connect.NewResponse(&wire.ShowPluginResponse{
		Plugins: []*wire.Plugin{strictPlugin()}, Slots: []*wire.PluginSlot{clusterSlot()}, Standings: []*wire.PluginStanding{strictStanding()},
	}), f.Refuse
}

func (f fakePlugins) History(context.Context, *connect.Request[wire.PluginHistoryRequest]) (*connect.Response[wire.PluginHistoryResponse], error) {
	defer f.Lock()()
	if f.NoPlugins {
		return connect.NewResponse(&wire.PluginHistoryResponse{}), f.Refuse
	}
	return connect.NewResponse(&wire.PluginHistoryResponse{Events: []*wire.PluginEvent{
		{
			Number: 2, Action: string(core.PluginActivated), Plugin: strictRef(), Sha256: digestOf('a'), Partition: "default",
			Config: `{"depth":5}`, By: "root", At: timestamppb.New(Now.Add(-time.Hour)),
		},
		{Number: 1, Action: string(core.PluginInstalled), Plugin: strictRef(), Sha256: digestOf('a'), By: "root", At: timestamppb.New(Now.Add(-2 * time.Hour))},
	}}), f.Refuse
}

func digestOf(digit byte) string {
	digest := make([]byte, 64)
	for i := range digest {
		digest[i] = digit
	}
	return string(digest)
}

func strictRef() *wire.PluginRef { return &wire.PluginRef{Name: "strict", Version: "1.1.0"} }

func strictPlugin() *wire.Plugin {
	return &wire.Plugin{
		Name: "strict", Version: "1.1.0", Kind: "policy", Description: "Strict order: nobody overtakes.",
		ConfigSchema: `{"type": "object"}`, Sha256: digestOf('a'), Size: 1887437, InstalledBy: "root",
		InstalledAt: timestamppb.New(Now.Add(-2 * time.Hour)),
	}
}

func limitsPlugin() *wire.Plugin {
	return &wire.Plugin{
		Name: "limits", Version: "1.0.0", Kind: "admission", OnFailure: "deny", Sha256: digestOf('b'), Size: 4096,
		InstalledBy: "root", InstalledAt: timestamppb.New(Now.Add(-notation.Day)),
	}
}

func strictActivation() *wire.Activation {
	return &wire.Activation{
		Plugin: strictRef(), Sha256: digestOf('a'), Config: `{"depth":5}`, By: "root",
		At: timestamppb.New(Now.Add(-time.Hour)), Index: 42,
	}
}

func clusterSlot() *wire.PluginSlot {
	before := strictActivation()
	before.Plugin, before.Config, before.Index = &wire.PluginRef{Name: "strict", Version: "1.0.0"}, "", 30
	return &wire.PluginSlot{Kind: "policy", Active: strictActivation(), Before: []*wire.Activation{before}, ModifyIndex: 42}
}

func strictStanding() *wire.PluginStanding {
	return &wire.PluginStanding{
		Plugin: strictRef(), Kind: "policy", State: "open", Sha256: digestOf('a'), Calls: 120, Strikes: 3, Index: 42,
		LastFault: "trap: panic: told to at main.go:12", LastFaultAt: timestamppb.New(Now.Add(-time.Minute)),
		LastCallSeconds: 0.0015, LastFuel: 81234,
	}
}

func embeddedStanding() *wire.PluginStanding {
	return &wire.PluginStanding{Plugin: &wire.PluginRef{Name: "backfill", Version: "1.0.0"}, Kind: "policy", State: "standby", Sha256: digestOf('c')}
}
