package wire

import (
	"time"

	"github.com/rowelhq/rowel/core"
)

// FromFeed returns the message of a feed, without its content.
func FromFeed(f *core.Feed) *Feed {
	return &Feed{Name: f.Name, Sha256: f.SHA256, Size: f.Size, UpdatedUnixNano: toUnixNano(f.UpdatedAt), UpdatedBy: f.UpdatedBy}
}

// ToFeed is the inverse of FromFeed.
func ToFeed(m *Feed) *core.Feed {
	return &core.Feed{
		Name: m.GetName(), SHA256: m.GetSha256(), Size: m.GetSize(),
		UpdatedAt: fromUnixNano(m.GetUpdatedUnixNano()), UpdatedBy: m.GetUpdatedBy(),
	}
}

// FromPluginState returns the message that describes a plugin's state.
func FromPluginState(s core.StateInfo) *PluginState {
	return &PluginState{Plugin: s.Plugin, Version: s.Version, Size: s.Size, UpdatedUnixNano: toUnixNano(s.UpdatedAt)}
}

// ToPluginState is the inverse of FromPluginState.
func ToPluginState(m *PluginState) core.StateInfo {
	return core.StateInfo{Plugin: m.GetPlugin(), Version: m.GetVersion(), Size: m.GetSize(), UpdatedAt: fromUnixNano(m.GetUpdatedUnixNano())}
}

// FromStateEntries returns the messages of state entries.
func FromStateEntries(entries []core.StateEntry) (messages []*StateEntry) {
	for _, e := range entries {
		messages = append(messages, &StateEntry{Key: []byte(e.Key), Value: e.Value})
	}
	return messages
}

// ToStateEntries is the inverse of FromStateEntries.
func ToStateEntries(messages []*StateEntry) (entries []core.StateEntry) {
	for _, m := range messages {
		entries = append(entries, core.StateEntry{Key: string(m.GetKey()), Value: m.GetValue()})
	}
	return entries
}

func fromStateChanges(changes []core.StateChange) (messages []*StateChange) {
	for _, c := range changes {
		messages = append(messages, &StateChange{Plugin: c.Plugin, Base: c.Base, Entries: FromStateEntries(c.Entries)})
	}
	return messages
}

func toStateChanges(messages []*StateChange) (changes []core.StateChange) {
	for _, m := range messages {
		changes = append(changes, core.StateChange{Plugin: m.GetPlugin(), Base: m.GetBase(), Entries: ToStateEntries(m.GetEntries())})
	}
	return changes
}

// fromDataCommand returns the message of a command about feeds or state, or nil.
func fromDataCommand(command core.Command) *Command {
	switch c := command.(type) {
	case core.PutFeed:
		return &Command{Kind: &Command_PutFeed{&PutFeed{Name: c.Name, Sha256: c.SHA256, Upload: c.Upload, Content: c.Content, By: c.By}}}
	case core.RemoveFeed:
		return &Command{Kind: &Command_RemoveFeed{&RemoveFeed{Name: c.Name}}}
	case core.ClearPluginState:
		return &Command{Kind: &Command_ClearPluginState{&ClearPluginState{Plugin: c.Plugin}}}
	}
	return nil
}

func toDataCommand(message *Command) core.Command {
	switch kind := message.GetKind().(type) {
	case *Command_PutFeed:
		m := kind.PutFeed
		return core.PutFeed{Name: m.GetName(), SHA256: m.GetSha256(), Upload: m.GetUpload(), Content: m.GetContent(), By: m.GetBy()}
	case *Command_RemoveFeed:
		return core.RemoveFeed{Name: kind.RemoveFeed.GetName()}
	case *Command_ClearPluginState:
		return core.ClearPluginState{Plugin: kind.ClearPluginState.GetPlugin()}
	}
	return nil
}

func toUnixNano(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixNano()
}

func fromUnixNano(nanoseconds int64) time.Time {
	if nanoseconds == 0 {
		return time.Time{}
	}
	return time.Unix(0, nanoseconds).UTC()
}
