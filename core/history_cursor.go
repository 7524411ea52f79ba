package core

// HistoryCursor is a position in the order in which jobs ended. It means the same on every replica, and its bytes
// sort in that order. Nil is the position before the first job.
type HistoryCursor []byte
