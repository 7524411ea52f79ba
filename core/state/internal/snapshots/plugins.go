package snapshots

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/plugins"
	"github.com/rowelhq/rowel/core/wire"
)

// addPluginRecord takes a record about plugins.
func (b *loader) addPluginRecord(message *wire.SnapshotRecord) error {
	switch k := message.GetKind().(type) {
	case *wire.SnapshotRecord_Plugin:
		plugin, err := wire.ToPlugin(k.Plugin)
		if err != nil {
			return err
		}
		return b.insert(pluginRecord, db.Plugins, string(db.PluginKey(plugin.Ref())), plugin)
	case *wire.SnapshotRecord_PluginSlot:
		slot, err := wire.ToPluginSlot(k.PluginSlot)
		if err != nil {
			return err
		}
		b.renewSlot(slot)
		return b.insert(slotRecord, db.Slots, string(db.SlotKey(slot.Kind, slot.Name)), slot)
	case *wire.SnapshotRecord_PluginEvent:
		event, err := wire.ToPluginEvent(k.PluginEvent)
		if err != nil {
			return err
		}
		return b.insert(eventRecord, db.PluginEvents, string(db.NumberKey(event.Number)), event)
	case *wire.SnapshotRecord_Upload:
		m := k.Upload
		upload := &db.StoredUpload{
			Name: m.GetUpload(), SHA256: m.GetSha256(), Packed: m.GetPacked(), Received: m.GetReceived(), At: db.FromUnixNano(m.GetTimeUnixNano()), Snapshot: m.GetSnapshot(),
			Feed: m.GetFeed(),
		}
		return b.insert(uploadRecord, db.Uploads, upload.Name, upload)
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

func (b *loader) addPiece(m *wire.StoredPiece) error {
	piece := &db.StoredPiece{Owner: m.GetOwner(), Offset: m.GetOffset(), Data: m.GetData()}
	if piece.Owner == "" || len(piece.Data) == 0 {
		return fmt.Errorf("a piece of %.80q has no owner or no bytes", piece.Owner)
	}
	return b.insert(pieceRecord, db.Pieces, string(db.PieceKey(piece.Owner, piece.Offset)), piece)
}

func (b *loader) addFeed(m *wire.StoredFeed) error {
	feed := wire.ToFeed(m.GetFeed())
	feed.Content = m.GetContent()
	if feed.Size != uint64(len(feed.Content)) || feed.SHA256 != db.HexSHA256(feed.Content) {
		return fmt.Errorf("feed %.80q does not match its size or checksum", feed.Name)
	}
	if err := plugins.CheckFeed(b.txn, feed.Name, feed.Size); err != nil {
		return err
	}
	return b.insert(feedRecord, db.Feeds, feed.Name, feed)
}

func (b *loader) addState(m *wire.PluginState) error {
	state := wire.ToPluginState(m)
	if state.Version == 0 || state.Size == 0 || state.Size > core.MaxStateBytes || strings.ContainsRune(state.Plugin, 0) {
		return fmt.Errorf("the state of plugin %.80q has an invalid name, version or size", state.Plugin)
	}
	state.Version = cmp.Or(b.renew, state.Version)
	b.stateBytesDue[state.Plugin] = state.Size
	return b.insert(stateRecord, db.PluginStates, state.Plugin, &state)
}

func (b *loader) addStateEntry(m *wire.StoredStateEntry) error {
	stored := &db.StoredEntry{Plugin: m.GetPlugin(), StateEntry: core.StateEntry{Key: string(m.GetEntry().GetKey()), Value: m.GetEntry().GetValue()}}
	size := stored.Size()
	if stored.Key == "" || len(stored.Key) > core.MaxStateKeyBytes || size == 0 || size > b.stateBytesDue[stored.Plugin] {
		return fmt.Errorf("state key %.80q of plugin %.80q has an invalid size", stored.Key, stored.Plugin)
	}
	if b.stateBytesDue[stored.Plugin] -= size; b.stateBytesDue[stored.Plugin] == 0 {
		delete(b.stateBytesDue, stored.Plugin)
	}
	return b.insert(stateEntryRecord, db.StateEntries, string(db.EntryKey(stored.Plugin, stored.Key)), stored)
}

// renewSlot makes what is active in a slot an activation of its own: another one may
// have had its index since.
func (b *loader) renewSlot(slot *core.PluginSlot) {
	if b.renew == 0 {
		return
	}
	slot.ModifyIndex = b.renew
	if slot.Active != nil {
		slot.Active.Index = b.renew
	}
}
