package wire

import (
	"time"

	"github.com/rowelhq/rowel/core"
)

var errNoReceiptKey = core.Errorf(core.Invalid, "a command asks for a receipt without a key")

// FromReceipt returns the message for a receipt.
func FromReceipt(r *core.Receipt) *StoredReceipt {
	return &StoredReceipt{Number: r.Number, Key: r.Key, TimeUnixNano: r.At.UnixNano(), Sealed: r.Sealed, Result: r.Result}
}

// ToReceipt is the inverse of FromReceipt.
func ToReceipt(m *StoredReceipt) *core.Receipt {
	return &core.Receipt{
		Number: m.GetNumber(), Key: m.GetKey(), At: time.Unix(0, m.GetTimeUnixNano()).UTC(), Sealed: m.GetSealed(), Result: m.GetResult(),
	}
}

// FromRestored returns the reply to a restore.
func FromRestored(r core.Restored) *RestoreSnapshotResponse {
	return &RestoreSnapshotResponse{
		Jobs: r.Jobs, NextJob: uint64(r.NextJob), Stopped: r.Stopped, TokensDropped: r.TokensDropped, DroppedWork: r.DroppedWork,
	}
}
