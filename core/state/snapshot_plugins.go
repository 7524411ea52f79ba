package state

import (
	"errors"
	"fmt"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// pluginMessageOf is scribe.message for what there is of plugins.
func pluginMessageOf(record any) *wire.SnapshotRecord {
	m := &wire.SnapshotRecord{}
	switch r := record.(type) {
	case *core.Plugin:
		m.Kind = &wire.SnapshotRecord_Plugin{Plugin: wire.FromPlugin(r)}
	case *core.PluginSlot:
		m.Kind = &wire.SnapshotRecord_PluginSlot{PluginSlot: wire.FromPluginSlot(r)}
	case *core.PluginEvent:
		m.Kind = &wire.SnapshotRecord_PluginEvent{PluginEvent: wire.FromPluginEvent(r)}
	case *storedUpload:
		m.Kind = &wire.SnapshotRecord_Upload{Upload: fromStoredUpload(r)}
	case *storedPiece:
		m.Kind = &wire.SnapshotRecord_Piece{Piece: &wire.StoredPiece{Owner: r.owner, Offset: r.offset, Data: r.data}}
	case *core.Feed:
		m.Kind = &wire.SnapshotRecord_Feed{Feed: &wire.StoredFeed{Feed: wire.FromFeed(r), Content: r.Content}}
	case *core.StateInfo:
		m.Kind = &wire.SnapshotRecord_PluginState{PluginState: wire.FromPluginState(*r)}
	case *storedEntry:
		entry := &wire.StateEntry{Key: []byte(r.Key), Value: r.Value}
		m.Kind = &wire.SnapshotRecord_StateEntry{StateEntry: &wire.StoredStateEntry{Plugin: r.plugin, Entry: entry}}
	default:
		panic(fmt.Sprintf("a %T is not known to snapshots", record))
	}
	return m
}

func fromStoredUpload(u *storedUpload) *wire.StoredUpload {
	return &wire.StoredUpload{
		Upload: u.name, Sha256: u.sha256, Packed: u.packed, Received: u.received, TimeUnixNano: unixNano(u.at), Snapshot: u.snapshot,
		Feed: u.feed,
	}
}

// addPluginRecord takes a record about plugins.
func (b *restoration) addPluginRecord(message *wire.SnapshotRecord) error {
	switch k := message.GetKind().(type) {
	case *wire.SnapshotRecord_Plugin:
		plugin, err := wire.ToPlugin(k.Plugin)
		if err != nil {
			return err
		}
		return b.insert(pluginRecord, tablePlugins, string(pluginKey(plugin.Ref())), plugin)
	case *wire.SnapshotRecord_PluginSlot:
		slot, err := wire.ToPluginSlot(k.PluginSlot)
		if err != nil {
			return err
		}
		b.renewSlot(slot)
		return b.insert(slotRecord, tableSlots, string(slotKey(slot.Kind, slot.Name)), slot)
	case *wire.SnapshotRecord_PluginEvent:
		event, err := wire.ToPluginEvent(k.PluginEvent)
		if err != nil {
			return err
		}
		return b.insert(eventRecord, tableEvents, string(numberKey(event.Number)), event)
	case *wire.SnapshotRecord_Upload:
		m := k.Upload
		upload := &storedUpload{
			name: m.GetUpload(), sha256: m.GetSha256(), packed: m.GetPacked(), received: m.GetReceived(), at: fromUnixNano(m.GetTimeUnixNano()), snapshot: m.GetSnapshot(),
			feed: m.GetFeed(),
		}
		return b.insert(uploadRecord, tableUploads, upload.name, upload)
	case *wire.SnapshotRecord_Piece:
		return b.addPiece(k.Piece)
	case *wire.SnapshotRecord_Feed:
		return b.addFeed(k.Feed)
	case *wire.SnapshotRecord_PluginState:
		return b.addState(k.PluginState)
	case *wire.SnapshotRecord_StateEntry:
		return b.addStateEntry(k.StateEntry)
	}
	return errors.New("unknown record kind")
}

func (b *restoration) addPiece(m *wire.StoredPiece) error {
	piece := &storedPiece{owner: m.GetOwner(), offset: m.GetOffset(), data: m.GetData()}
	if piece.owner == "" || len(piece.data) == 0 {
		return fmt.Errorf("a piece of %.80q has no owner or no bytes", piece.owner)
	}
	return b.insert(pieceRecord, tablePieces, string(pieceKey(piece.owner, piece.offset)), piece)
}
