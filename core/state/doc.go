// Package state is the replicated state machine. It applies the commands of package core, and holds the jobs
// and nodes that all replicas share.
//
// Store.Apply is a pure function of the state and the entry's index, time and commands. It uses no clock,
// random numbers, disk or map iteration order, so replicas that applied the same entries hold the same state
// and write byte-identical snapshots. Apply makes the final check of every plan, and is the only code that
// allocates a node's resources.
//
// Readers use a View, the immutable state at one index. Readers and the log never block each other. Records
// from a View are shared and must not be changed.
//
// The package does not depend on Raft, the network or plugins. core/consensus feeds it, and the scheduler,
// the health loop, the API and the history read its views.
package state
