package core

import "encoding/hex"

// Digest is a checksum of the replicated state. Different digests at the same log index mean state
// divergence. Digests of different formats are not comparable.
type Digest struct {
	Format uint32 // raised whenever the sum of an unchanged state changes
	Sum    [32]byte
}

// String returns a hex prefix of the sum, for log messages.
func (d Digest) String() string { return hex.EncodeToString(d.Sum[:8]) }
