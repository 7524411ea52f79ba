package plugins

import (
	"bytes"
	"io"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// BeginUpload makes room for a module.
func (r *Registry) BeginUpload(c core.BeginUpload) error {
	if c.Upload == "" || len(c.Upload) > core.MaxRequestKeyBytes || strings.ContainsRune(c.Upload, 0) {
		return core.Refuse(core.Invalid, "upload_name_invalid", core.MaxRequestKeyBytes)
	}
	if known := r.Upload(c.Upload); known != nil && !known.Expired(r.At) {
		if known.SHA256 == c.SHA256 && known.Packed == c.Packed && known.Snapshot == c.Snapshot && known.Feed == c.Feed {
			return nil
		}
		return core.Refuse(core.Conflict, "upload_exists", c.Upload)
	}
	if c.Snapshot {
		return r.beginSnapshot(c)
	}
	if c.Feed {
		return r.beginFeed(c)
	}
	if c.Packed == 0 || c.Packed > 2*core.MaxPluginBytes {
		return core.Refuse(core.Exhausted, "module_size_invalid", 2*core.MaxPluginBytes, c.Packed)
	}
	uploads, bytes := 0, c.Packed
	for _, u := range db.Uploads.List(r.Txn, nil) {
		if !u.Expired(r.At) && !u.Snapshot && !u.Feed {
			uploads++
			bytes += u.Packed
		}
	}
	if uploads >= core.MaxUploads {
		return core.Refuse(core.Exhausted, "installations_too_many", uploads)
	}
	for _, piece := range db.Pieces.List(r.Txn, []byte(db.ModuleOwner(""))) {
		bytes += uint64(len(piece.Data))
	}
	if bytes > core.MaxPackedBytes {
		return core.Refuse(core.Exhausted, "plugin_storage_full", bytes>>20, core.MaxPackedBytes>>20)
	}
	r.ExpireUploads()
	db.Uploads.Put(r.Txn, &db.StoredUpload{Name: c.Upload, SHA256: c.SHA256, Packed: c.Packed, At: r.At})
	return nil
}

// UploadPiece adds what comes next.
func (r *Registry) UploadPiece(c core.UploadPiece) error {
	known := r.Upload(c.Upload)
	end := c.Offset + uint64(len(c.Data))
	switch {
	case known == nil:
		return core.Refuse(core.NotFound, "upload_not_found", c.Upload)
	case len(c.Data) == 0 || len(c.Data) > core.MaxPieceBytes:
		return core.Refuse(core.Invalid, "upload_chunk_size", core.MaxPieceBytes, len(c.Data))
	case end <= known.Received:
		return nil
	case c.Offset != known.Received:
		return core.Refuse(core.Conflict, "upload_chunk_offset", c.Upload, known.Received, c.Offset)
	case end > known.Packed:
		return core.Refuse(core.Invalid, "upload_chunk_overrun", c.Upload, known.Packed, end)
	}
	next := *known
	next.Received, next.At = end, r.At
	db.Uploads.Put(r.Txn, &next)
	db.Pieces.Put(r.Txn, &db.StoredPiece{Owner: db.UploadOwner(c.Upload), Offset: c.Offset, Data: c.Data})
	return nil
}

// Upload returns an upload in progress, or nil.
func (r *Registry) Upload(name string) *db.StoredUpload {
	return db.Uploads.Get(r.Txn, []byte(name))
}

// DropUpload forgets an upload and what came of it.
func (r *Registry) DropUpload(name string) {
	if known := r.Upload(name); known != nil {
		db.Uploads.Remove(r.Txn, known)
		r.dropPieces(db.UploadOwner(name))
	}
}

// adoptPieces makes an upload's bytes those of a module.
func (r *Registry) adoptPieces(upload, sha256 string) {
	for _, piece := range r.dropPieces(db.UploadOwner(upload)) {
		db.Pieces.Put(r.Txn, &db.StoredPiece{Owner: db.ModuleOwner(sha256), Offset: piece.Offset, Data: piece.Data})
	}
	db.Uploads.Remove(r.Txn, r.Upload(upload))
}

func (r *Registry) dropPieces(owner string) []*db.StoredPiece {
	pieces := db.Pieces.List(r.Txn, db.OwnerKey(owner))
	for _, piece := range pieces {
		db.Pieces.Remove(r.Txn, piece)
	}
	return pieces
}

// ExpireUploads forgets the uploads that nobody goes on with.
func (r *Registry) ExpireUploads() {
	for _, u := range db.Uploads.List(r.Txn, nil) {
		if u.Expired(r.At) {
			r.DropUpload(u.Name)
		}
	}
}

// beginSnapshot makes room for a state, in the place of one that came to nothing.
func (r *Registry) beginSnapshot(c core.BeginUpload) error {
	if c.Packed == 0 || c.Packed > core.MaxSnapshotBytes {
		return core.Refuse(core.Exhausted, "restore_size_invalid", core.MaxSnapshotBytes, c.Packed)
	}
	for _, u := range db.Uploads.List(r.Txn, nil) {
		if u.Snapshot {
			r.DropUpload(u.Name)
		}
	}
	r.ExpireUploads()
	db.Uploads.Put(r.Txn, &db.StoredUpload{Name: c.Upload, SHA256: c.SHA256, Packed: c.Packed, At: r.At, Snapshot: true})
	return nil
}

// Uploaded reads the pieces of an upload one after another.
func (r *Registry) Uploaded(upload string) io.Reader {
	var readers []io.Reader
	for _, piece := range db.Pieces.List(r.Txn, db.OwnerKey(db.UploadOwner(upload))) {
		readers = append(readers, bytes.NewReader(piece.Data))
	}
	return io.MultiReader(readers...)
}
