package wire

import "github.com/rowelhq/rowel/core"

// fromPluginCommand returns the message of a command about plugins, nil if it is
// another one.
func fromPluginCommand(command core.Command) (*Command, error) {
	switch c := command.(type) {
	case core.BeginUpload:
		m := &BeginUpload{Upload: c.Upload, Sha256: c.SHA256, Packed: c.Packed, Snapshot: c.Snapshot, Feed: c.Feed}
		return &Command{Kind: &Command_BeginUpload{m}}, nil
	case core.UploadPiece:
		m := &UploadPiece{Upload: c.Upload, Offset: c.Offset, Data: c.Data}
		return &Command{Kind: &Command_UploadPiece{m}}, nil
	case core.InstallPlugin:
		m, err := fromInstallPlugin(c)
		return &Command{Kind: &Command_InstallPlugin{m}}, err
	case core.RemovePlugin:
		m := &RemovePlugin{Plugin: FromPluginRef(c.Plugin), By: c.By}
		return &Command{Kind: &Command_RemovePlugin{m}}, nil
	case core.ActivatePlugin:
		return &Command{Kind: &Command_ActivatePlugin{fromActivatePlugin(c)}}, nil
	case core.DeactivatePlugin:
		m := &DeactivatePlugin{Name: c.Name, Partition: c.Partition, By: c.By}
		return &Command{Kind: &Command_DeactivatePlugin{m}}, nil
	case core.RollbackPlugin:
		m := &RollbackPlugin{Name: c.Name, Partition: c.Partition, By: c.By}
		return &Command{Kind: &Command_RollbackPlugin{m}}, nil
	case core.ResetPlugin:
		m := &ResetPlugin{Name: c.Name, Fallback: c.Fallback, By: c.By}
		return &Command{Kind: &Command_ResetPlugin{m}}, nil
	case core.SealSeeds:
		return &Command{Kind: &Command_SealSeeds{&SealSeeds{By: c.By}}}, nil
	}
	return fromDataCommand(command), nil
}

// toPluginCommand returns the command in message, nil if it is another one.
func toPluginCommand(message *Command) (core.Command, error) {
	switch kind := message.GetKind().(type) {
	case *Command_BeginUpload:
		m := kind.BeginUpload
		return core.BeginUpload{Upload: m.GetUpload(), SHA256: m.GetSha256(), Packed: m.GetPacked(), Snapshot: m.GetSnapshot(), Feed: m.GetFeed()}, nil
	case *Command_UploadPiece:
		m := kind.UploadPiece
		return core.UploadPiece{Upload: m.GetUpload(), Offset: m.GetOffset(), Data: m.GetData()}, nil
	case *Command_InstallPlugin:
		return toInstallPlugin(kind.InstallPlugin)
	case *Command_RemovePlugin:
		m := kind.RemovePlugin
		return core.RemovePlugin{Plugin: ToPluginRef(m.GetPlugin()), By: m.GetBy()}, nil
	case *Command_ActivatePlugin:
		return toActivatePlugin(kind.ActivatePlugin), nil
	case *Command_DeactivatePlugin:
		m := kind.DeactivatePlugin
		return core.DeactivatePlugin{Name: m.GetName(), Partition: m.GetPartition(), By: m.GetBy()}, nil
	case *Command_RollbackPlugin:
		m := kind.RollbackPlugin
		return core.RollbackPlugin{Name: m.GetName(), Partition: m.GetPartition(), By: m.GetBy()}, nil
	case *Command_ResetPlugin:
		m := kind.ResetPlugin
		return core.ResetPlugin{Name: m.GetName(), Fallback: m.GetFallback(), By: m.GetBy()}, nil
	case *Command_SealSeeds:
		return core.SealSeeds{By: kind.SealSeeds.GetBy()}, nil
	}
	return toDataCommand(message), nil
}

func fromInstallPlugin(c core.InstallPlugin) (*InstallPlugin, error) {
	if !c.Plugin.Kind.Known() {
		return nil, unknownKind(c.Plugin.Kind)
	}
	return &InstallPlugin{Upload: c.Upload, Plugin: FromPlugin(&c.Plugin)}, nil
}

func toInstallPlugin(m *InstallPlugin) (core.Command, error) {
	plugin, err := ToPlugin(m.GetPlugin())
	if err != nil {
		return nil, err
	}
	return core.InstallPlugin{Upload: m.GetUpload(), Plugin: *plugin}, nil
}

func fromActivatePlugin(c core.ActivatePlugin) *ActivatePlugin {
	return &ActivatePlugin{
		Plugin:    FromPluginRef(c.Plugin),
		Partition: c.Partition,
		Config:    c.Config,
		Grants:    c.Grants,
		Position:  c.Position,
		By:        c.By,
		Routine:   FromRoutine(c.Routine),
		OnFailure: c.OnFailure,
	}
}

func toActivatePlugin(m *ActivatePlugin) core.ActivatePlugin {
	return core.ActivatePlugin{
		Plugin:    ToPluginRef(m.GetPlugin()),
		Partition: m.GetPartition(),
		Config:    m.GetConfig(),
		Grants:    m.GetGrants(),
		Position:  m.GetPosition(),
		By:        m.GetBy(),
		Routine:   ToRoutine(m.GetRoutine()),
		OnFailure: m.GetOnFailure(),
	}
}
