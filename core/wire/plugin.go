package wire

import "github.com/rowelhq/rowel/core"

// FromPlugin returns the plugin's message.
func FromPlugin(p *core.Plugin) *Plugin {
	return &Plugin{
		Name:         p.Name,
		Version:      p.Version,
		Kind:         string(p.Kind),
		Description:  p.Description,
		ConfigSchema: p.ConfigSchema,
		Grants:       p.Grants,
		OnFailure:    p.OnFailure,
		Sha256:       p.SHA256,
		Size:         p.Size,
		Signature:    p.Signature,
		InstalledBy:  p.InstalledBy,
		InstalledAt:  FromTime(p.InstalledAt),
	}
}

// ToPlugin returns the plugin in m, or an Invalid error.
func ToPlugin(m *Plugin) (*core.Plugin, error) {
	at, err := ToTime(m.GetInstalledAt())
	if err != nil {
		return nil, err
	}
	kind := core.PluginKind(m.GetKind())
	if !kind.Known() {
		return nil, unknownKind(kind)
	}
	return &core.Plugin{
		Name:         m.GetName(),
		Version:      m.GetVersion(),
		Kind:         kind,
		Description:  m.GetDescription(),
		ConfigSchema: m.GetConfigSchema(),
		Grants:       m.GetGrants(),
		OnFailure:    m.GetOnFailure(),
		SHA256:       m.GetSha256(),
		Size:         m.GetSize(),
		Signature:    m.GetSignature(),
		InstalledBy:  m.GetInstalledBy(),
		InstalledAt:  at,
	}, nil
}

func unknownKind(kind core.PluginKind) error {
	return core.Errorf(core.Invalid, "kind of plugin %.40q is not known to this version", kind)
}

// FromPluginRef returns the message of a plugin's name and version.
func FromPluginRef(r core.PluginRef) *PluginRef {
	return &PluginRef{Name: r.Name, Version: r.Version}
}

// ToPluginRef returns the name and version in m.
func ToPluginRef(m *PluginRef) core.PluginRef {
	return core.PluginRef{Name: m.GetName(), Version: m.GetVersion()}
}

// FromActivation returns the message of an activation, nil for none.
func FromActivation(a *core.Activation) *Activation {
	if a == nil {
		return nil
	}
	return &Activation{
		Plugin:  FromPluginRef(a.PluginRef),
		Sha256:  a.SHA256,
		Config:  a.Config,
		Grants:  a.Grants,
		By:      a.By,
		At:      FromTime(a.At),
		Index:   a.Index,
		Routine: FromRoutine(a.Routine),

		OnFailure: a.OnFailure,
		Position:  a.Position,
		Source:    a.Source,
		Pinned:    a.Pinned,
	}
}

// ToActivation returns the activation in m, nil if there is none.
func ToActivation(m *Activation) (*core.Activation, error) {
	if m == nil {
		return nil, nil
	}
	at, err := ToTime(m.GetAt())
	if err != nil {
		return nil, err
	}
	return &core.Activation{
		PluginRef: ToPluginRef(m.GetPlugin()),
		SHA256:    m.GetSha256(),
		Config:    m.GetConfig(),
		Grants:    m.GetGrants(),
		By:        m.GetBy(),
		At:        at,
		Index:     m.GetIndex(),
		Routine:   ToRoutine(m.GetRoutine()),
		OnFailure: m.GetOnFailure(),
		Position:  m.GetPosition(),
		Source:    m.GetSource(),
		Pinned:    m.GetPinned(),
	}, nil
}

// FromPluginSlot returns the slot's message.
func FromPluginSlot(s *core.PluginSlot) *PluginSlot {
	return &PluginSlot{
		Kind:        string(s.Kind),
		Name:        s.Name,
		Position:    s.Position,
		Active:      FromActivation(s.Active),
		ResetIndex:  s.ResetIndex,
		ModifyIndex: s.ModifyIndex,
		Before:      convertByPointer(s.Before, FromActivation),
	}
}

// ToPluginSlot returns the slot in m, or an Invalid error.
func ToPluginSlot(m *PluginSlot) (*core.PluginSlot, error) {
	active, err := ToActivation(m.GetActive())
	if err != nil {
		return nil, err
	}
	s := &core.PluginSlot{
		Kind:        core.PluginKind(m.GetKind()),
		Name:        m.GetName(),
		Position:    m.GetPosition(),
		Active:      active,
		ResetIndex:  m.GetResetIndex(),
		ModifyIndex: m.GetModifyIndex(),
	}
	if !s.Kind.Known() {
		return nil, unknownKind(s.Kind)
	}
	for _, before := range m.GetBefore() {
		activation, err := ToActivation(before)
		if err != nil {
			return nil, err
		}
		s.Before = append(s.Before, *activation)
	}
	return s, nil
}

// FromPluginEvent returns the event's message.
func FromPluginEvent(e *core.PluginEvent) *PluginEvent {
	return &PluginEvent{
		Number:    e.Number,
		Action:    string(e.Action),
		Plugin:    FromPluginRef(e.PluginRef),
		Sha256:    e.SHA256,
		Partition: e.Partition,
		Config:    e.Config,
		Grants:    e.Grants,
		By:        e.By,
		At:        FromTime(e.At),
	}
}

// ToPluginEvent returns the event in m, or an Invalid error.
func ToPluginEvent(m *PluginEvent) (*core.PluginEvent, error) {
	at, err := ToTime(m.GetAt())
	if err != nil {
		return nil, err
	}
	return &core.PluginEvent{
		Number:    m.GetNumber(),
		Action:    core.PluginAction(m.GetAction()),
		PluginRef: ToPluginRef(m.GetPlugin()),
		SHA256:    m.GetSha256(),
		Partition: m.GetPartition(),
		Config:    m.GetConfig(),
		Grants:    m.GetGrants(),
		By:        m.GetBy(),
		At:        at,
	}, nil
}
