package db

import (
	"encoding/binary"

	"github.com/rowelhq/rowel/core"
)

// NumberKey returns a key that sorts as the number does.
func NumberKey(number uint64) []byte { return binary.BigEndian.AppendUint64(nil, number) }

// PluginKey is the key in Plugins.
func PluginKey(ref core.PluginRef) []byte { return []byte(ref.Name + "\x00" + ref.Version) }

// SlotKey with an empty name is the beginning of the keys of a kind's slots.
func SlotKey(kind core.PluginKind, name string) []byte { return []byte(string(kind) + "\x00" + name) }

// AllowanceKey is the key in Allowances. It begins with the OwnerKey of the account.
func AllowanceKey(a *core.Allowance) []byte {
	key := OwnerKey(a.Account)
	if a.Holder != "" {
		key = append(key, OwnerKey(a.Holder)...)
	}
	return append(key, a.Resource...)
}

// Denials and the actions of automations are kept apart from what users did: each kind has a bound of its own.
const (
	AuditDone byte = iota
	AuditDenied
	AuditAutomatic
)

// AuditKind returns the first byte of an event's key.
func AuditKind(event *core.AuditEvent) byte {
	switch {
	case event.Automatic:
		return AuditAutomatic
	case event.Denied:
		return AuditDenied
	}
	return AuditDone
}

// AuditKey is the key in AuditEvents that an event of the same kind has with this number.
func AuditKey(event *core.AuditEvent, number uint64) []byte {
	return append([]byte{AuditKind(event)}, NumberKey(number)...)
}

// ExternalName is the prefix in IndexName of a user's jobs with one name.
func ExternalName(uid uint32, name string) []byte {
	return append(binary.BigEndian.AppendUint32(nil, uid), name+"\x00"...)
}

// externalNameKey indexes the unfinished jobs, for singleton dependencies.
func externalNameKey(x *core.ExternalJob) []byte {
	if !x.Unfinished() {
		return nil
	}
	return append(ExternalName(x.UID, x.Name), NumberKey(uint64(x.ID))...)
}

// EntryKey is the key in StateEntries.
func EntryKey(plugin, key string) []byte { return append(OwnerKey(plugin), key...) }

// HolderKey is the prefix of the keys of one holder's revocations.
func HolderKey(role, name string) []byte { return []byte(role + "\x00" + name + "\x00") }

// RevocationKey is the key in Revocations.
func RevocationKey(r *core.Revocation) []byte {
	key := append(HolderKey(r.Role, r.Name), r.Serial+"\x00"+r.Key+"\x00"...)
	if r.All {
		return append(key, 1)
	}
	return append(key, 0)
}

// SpecKey is the key of the one record.
const SpecKey = "spec"

// TotalsKey names the StoredEdit that is about all edits.
var TotalsKey = core.BlockKey{Kind: "*"}

// EditKey is the key in Edits.
func EditKey(key core.BlockKey) []byte { return []byte(key.Kind + "\x00" + key.Name) }

// The owners of pieces.
func UploadOwner(name string) string   { return "upload/" + name }
func ModuleOwner(sha256 string) string { return "module/" + sha256 }

// PieceKey is the key in Pieces.
func PieceKey(owner string, offset uint64) []byte {
	return append(OwnerKey(owner), NumberKey(offset)...)
}

// OwnerKey is the beginning of the keys of an owner's pieces: no owner has a NUL byte.
func OwnerKey(owner string) []byte { return append([]byte(owner), 0) }
