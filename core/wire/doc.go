// Package wire is the schema of all data that leaves a process: the Raft log, snapshots, the agent's stream
// and the API. The messages are generated from the .proto files, and core/internal/wiregen generates their mapping to
// the values of package core. The hand-written functions are the exceptions that its table names.
//
// From… functions convert a core value to its message. To… functions validate a message and convert it to a
// core value. They accept untrusted input: a missing field becomes a zero value, a malformed one becomes an
// Invalid error, and nothing panics. Neither kind copies byte slices, string slices or maps, so the source
// must not change afterwards.
//
// The meaning of values is defined by package core and the state machine, not here.
package wire
