package api

import (
	"bytes"
	"compress/flate"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// Install receives a module. A follower receives all of it before it forwards it, so the leader may change during the
// upload.
func (s pluginService) Install(ctx context.Context, stream *connect.ClientStream[wire.InstallPluginRequest]) (*connect.Response[wire.InstallPluginResponse], error) {
	id := callerOf(ctx)
	if !chans.Offer(s.server.installs, struct{}{}) {
		return nil, rpc.Unread(core.Refuse(core.Exhausted, "controller_installations_too_many", cap(s.server.installs), s.server.config.Name))
	}
	defer func() { <-s.server.installs }()
	header, module, err := receiveModule(stream)
	if err != nil {
		return nil, err
	}
	return uploadOnLeader(ctx, s.server, stream, rpc.ModuleUpload, header, module, wireconnect.PluginServiceClient.Install,
		func(ctx context.Context) (*wire.InstallPluginResponse, error) {
			if header.GetDryRun() {
				return s.server.tryInstall(ctx, module, header.GetSignature())
			}
			plugin, duplicate, err := s.server.install(ctx, installation{
				by: id.User, module: module, signature: header.GetSignature(), mayRevise: header.GetRevise(),
			})
			if err != nil {
				return nil, err
			}
			return &wire.InstallPluginResponse{Plugin: wire.FromPlugin(plugin), Duplicate: duplicate}, nil
		})
}

// receiveModule reads a header and the module behind it, and checks what the header
// claims.
func receiveModule(stream *connect.ClientStream[wire.InstallPluginRequest]) (*wire.InstallPluginHeader, []byte, error) {
	header, module, err := rpc.ModuleUpload.Receive(stream)
	if err != nil {
		return nil, nil, err
	}
	if len(module) == 0 {
		return nil, nil, core.Refuse(core.Invalid, "module_empty")
	}
	if want, got := header.GetSha256(), digest(module); want != "" && want != got && !header.GetDryRun() {
		return nil, nil, core.Refuse(core.Invalid, "module_checksum_mismatch", got, want)
	}
	return header, module, nil
}

func digest(module []byte) string {
	sum := sha256.Sum256(module)
	return hex.EncodeToString(sum[:])
}

// InstallPlugin puts a module into the state as Install does, on the leader and for the
// controller itself. The plugin must call itself name.
func (s *Server) InstallPlugin(ctx context.Context, by, name string, module []byte, signature string) (*core.Plugin, error) {
	plugin, _, err := s.install(ctx, installation{by: by, name: name, module: module, signature: signature})
	return plugin, err
}

// installation is a request for install.
type installation struct {
	by        string
	name      string // what the plugin must call itself; empty: any
	module    []byte
	signature string
	mayRevise bool // see wire.InstallPluginHeader
}

// install puts a module into the state. Repeating it is harmless: bytes that are there are not sent again.
func (s *Server) install(ctx context.Context, request installation) (_ *core.Plugin, duplicate bool, err error) {
	by, name, module, signature := request.by, request.name, request.module, request.signature
	if err := s.config.Replica.Barrier(ctx); err != nil {
		return nil, false, err
	}
	known := installed(s.config.View(), digest(module))
	if known != nil && known.IsRevision() && !request.mayRevise { // the caller expects it under the version that it declares
		return nil, false, core.Refuse(core.Conflict, "plugin_content_differs", core.PluginRef{Name: known.Name, Version: known.DeclaredVersion()})
	}
	if known != nil && (signature == "" || signature == known.Signature) {
		return known, true, isCalled(known, name)
	}
	if err := s.config.Admit(); err != nil {
		return nil, false, core.Refuse(core.KindOf(err), "install_failed", err)
	}
	plugin, err := s.config.Plugins.Inspect(ctx, module, signature)
	if err == nil {
		err = isCalled(&plugin, name)
	}
	if err != nil {
		return nil, false, err
	}
	isTaken := s.config.View().Plugin(plugin.Ref()) != nil
	switch {
	case known != nil:
		plugin.Version = known.Version
	case isTaken && request.mayRevise:
		plugin = plugin.AsRevision()
	case isTaken:
		return nil, false, core.Refuse(core.Conflict, "plugin_content_differs", plugin.Ref())
	}
	plugin.InstalledBy = by
	if duplicate = known != nil; duplicate { // its bytes are there: what is new is the signature
		_, err = s.config.Replica.Propose(ctx, core.InstallPlugin{Plugin: plugin})
	} else {
		duplicate, err = s.upload(ctx, plugin, module)
	}
	if err != nil {
		return nil, false, err
	}
	s.log.Info("plugin installed", "plugin", plugin.Name, "plugin_version", plugin.Version, "sha256", plugin.SHA256, "user", by)
	return s.config.View().Plugin(plugin.Ref()), duplicate, nil
}

// tryInstall checks a module and its signature as install does, and changes nothing.
func (s *Server) tryInstall(ctx context.Context, module []byte, signature string) (*wire.InstallPluginResponse, error) {
	plugin, err := s.config.Plugins.Inspect(ctx, module, signature)
	if err != nil {
		return nil, err
	}
	return &wire.InstallPluginResponse{Plugin: wire.FromPlugin(&plugin), Duplicate: installed(s.config.View(), plugin.SHA256) != nil}, nil
}

// isCalled returns an error if a plugin has another name than is expected; empty: any.
func isCalled(plugin *core.Plugin, name string) error {
	if name != "" && plugin.Name != name {
		return core.Refuse(core.Invalid, "plugin_name_mismatch", plugin.Ref(), name)
	}
	return nil
}

// installed returns the plugin whose module has a digest, or nil.
func installed(view *state.View, sha256 string) *core.Plugin {
	for plugin := range view.Plugins() {
		if plugin.SHA256 == sha256 {
			return plugin
		}
	}
	return nil
}

// proposePieces sends bytes through the log in pieces, so that others get a word in
// between.
func (s *Server) proposePieces(ctx context.Context, begin core.BeginUpload, packed []byte) error {
	begin.Packed = uint64(len(packed))
	if _, err := s.config.Replica.Propose(ctx, begin); err != nil {
		return err
	}
	offset := uint64(0)
	for piece := range slices.Chunk(packed, core.MaxPieceBytes) {
		if _, err := s.config.Replica.Propose(ctx, core.UploadPiece{Upload: begin.Upload, Offset: offset, Data: piece}); err != nil {
			return err
		}
		offset += uint64(len(piece))
	}
	return nil
}

// upload makes an installed plugin of a module.
func (s *Server) upload(ctx context.Context, plugin core.Plugin, module []byte) (duplicate bool, err error) {
	packed, err := deflate(module)
	if err != nil {
		return false, err
	}
	name := plugin.SHA256 // so that a second attempt goes on with what the first left there
	if err := s.proposePieces(ctx, core.BeginUpload{Upload: name, SHA256: plugin.SHA256}, packed); err != nil {
		return false, err
	}
	result, err := s.config.Replica.Propose(ctx, core.InstallPlugin{Upload: name, Plugin: plugin})
	if err != nil {
		return false, err
	}
	return result.(core.Installed).Duplicate, nil
}

func deflate(module []byte) ([]byte, error) {
	var packed bytes.Buffer
	w, err := flate.NewWriter(&packed, flate.DefaultCompression)
	if err == nil {
		_, err = w.Write(module)
	}
	if err == nil {
		err = w.Close()
	}
	if err != nil {
		return nil, fmt.Errorf("compress the module: %w", err)
	}
	return packed.Bytes(), nil
}
