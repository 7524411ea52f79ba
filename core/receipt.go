package core

import "time"

// IdempotencyKeyLife is how long the state remembers an idempotency key, whatever jobs.retention is. Clients stop
// retrying a write well before that.
const IdempotencyKeyLife = time.Hour

// MaxReceipts is the number of receipts that the state keeps. Beyond it, the oldest expire early.
const MaxReceipts = 250_000

// Keyed is a command that is applied at most once. If it changes the state, it leaves a Receipt in the same log entry.
// It requires feature level 6. Result: the command's, or an Unknown error if the key has a receipt already.
type Keyed struct {
	Command
	Key    string
	Sealed []byte // stored unread
}

// Receipt is the record of a Keyed command.
type Receipt struct {
	Number uint64 // sequence number
	Key    string
	At     time.Time
	Sealed []byte
	Result []byte // the fields of the API's reply that only Apply knows, as protobuf
}

// Selection returns the jobs that a command selects.
func (s JobSelection) Selection() JobSelection { return s }
