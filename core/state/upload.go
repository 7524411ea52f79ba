package state

import (
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
)

// storedUpload is a module, or a state to restore, on its way. One in the store is never changed: a change
// replaces it.
type storedUpload struct {
	name     string
	sha256   string
	packed   uint64 // bytes that were announced
	received uint64
	at       time.Time // of the last piece
	snapshot bool      // a state
	feed     bool      // a data feed
}

func (u *storedUpload) expired(at time.Time) bool { return at.Sub(u.at) > core.UploadLife }

// storedPiece is a part of a module's bytes, as they came.
type storedPiece struct {
	owner  string
	offset uint64
	data   []byte
}

// The owners of pieces.
func uploadOwner(name string) string   { return "upload/" + name }
func moduleOwner(sha256 string) string { return "module/" + sha256 }

func pieceKey(owner string, offset uint64) []byte {
	return append(ownerKey(owner), numberKey(offset)...)
}

// ownerKey is the beginning of the keys of an owner's pieces: no owner has a NUL byte.
func ownerKey(owner string) []byte { return append([]byte(owner), 0) }

// beginUpload makes room for a module.
func (e *entry) beginUpload(c core.BeginUpload) error {
	if c.Upload == "" || len(c.Upload) > core.MaxRequestKeyBytes || strings.ContainsRune(c.Upload, 0) {
		return core.Refuse(core.Invalid, "upload_name_invalid", core.MaxRequestKeyBytes)
	}
	if known := e.upload(c.Upload); known != nil && !known.expired(e.at) {
		if known.sha256 == c.SHA256 && known.packed == c.Packed && known.snapshot == c.Snapshot && known.feed == c.Feed {
			return nil
		}
		return core.Refuse(core.Conflict, "upload_exists", c.Upload)
	}
	if c.Snapshot {
		return e.beginSnapshot(c)
	}
	if c.Feed {
		return e.beginFeed(c)
	}
	if c.Packed == 0 || c.Packed > 2*core.MaxPluginBytes {
		return core.Refuse(core.Exhausted, "module_size_invalid", 2*core.MaxPluginBytes, c.Packed)
	}
	uploads, bytes := 0, c.Packed
	for _, u := range tableUploads.list(e.txn, nil) {
		if !u.expired(e.at) && !u.snapshot && !u.feed {
			uploads++
			bytes += u.packed
		}
	}
	if uploads >= core.MaxUploads {
		return core.Refuse(core.Exhausted, "installations_too_many", uploads)
	}
	for _, piece := range tablePieces.list(e.txn, []byte(moduleOwner(""))) {
		bytes += uint64(len(piece.data))
	}
	if bytes > core.MaxPackedBytes {
		return core.Refuse(core.Exhausted, "plugin_storage_full", bytes>>20, core.MaxPackedBytes>>20)
	}
	e.expireUploads()
	tableUploads.put(e.txn, &storedUpload{name: c.Upload, sha256: c.SHA256, packed: c.Packed, at: e.at})
	return nil
}

// uploadPiece adds what comes next.
func (e *entry) uploadPiece(c core.UploadPiece) error {
	known := e.upload(c.Upload)
	end := c.Offset + uint64(len(c.Data))
	switch {
	case known == nil:
		return core.Refuse(core.NotFound, "upload_not_found", c.Upload)
	case len(c.Data) == 0 || len(c.Data) > core.MaxPieceBytes:
		return core.Refuse(core.Invalid, "upload_chunk_size", core.MaxPieceBytes, len(c.Data))
	case end <= known.received:
		return nil
	case c.Offset != known.received:
		return core.Refuse(core.Conflict, "upload_chunk_offset", c.Upload, known.received, c.Offset)
	case end > known.packed:
		return core.Refuse(core.Invalid, "upload_chunk_overrun", c.Upload, known.packed, end)
	}
	next := *known
	next.received, next.at = end, e.at
	tableUploads.put(e.txn, &next)
	tablePieces.put(e.txn, &storedPiece{owner: uploadOwner(c.Upload), offset: c.Offset, data: c.Data})
	return nil
}

func (e *entry) upload(name string) *storedUpload {
	return tableUploads.get(e.txn, []byte(name))
}

// dropUpload forgets an upload and what came of it.
func (e *entry) dropUpload(name string) {
	if known := e.upload(name); known != nil {
		tableUploads.remove(e.txn, known)
		e.dropPieces(uploadOwner(name))
	}
}

// adoptPieces makes an upload's bytes those of a module.
func (e *entry) adoptPieces(upload, sha256 string) {
	for _, piece := range e.dropPieces(uploadOwner(upload)) {
		tablePieces.put(e.txn, &storedPiece{owner: moduleOwner(sha256), offset: piece.offset, data: piece.data})
	}
	tableUploads.remove(e.txn, e.upload(upload))
}

func (e *entry) dropPieces(owner string) []*storedPiece {
	pieces := tablePieces.list(e.txn, ownerKey(owner))
	for _, piece := range pieces {
		tablePieces.remove(e.txn, piece)
	}
	return pieces
}

// expireUploads forgets the uploads that nobody goes on with.
func (e *entry) expireUploads() {
	for _, u := range tableUploads.list(e.txn, nil) {
		if u.expired(e.at) {
			e.dropUpload(u.name)
		}
	}
}
