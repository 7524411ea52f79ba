// Package consensus runs one member of Rowel's Raft cluster: a hashicorp/raft instance on Rowel's own log
// store. It also handles the store's identity, cluster bootstrap, and the detection of fatal errors.
//
// It replicates opaque commands to a Machine, and does not depend on jobs, plugins or the API.
// core/controller opens a Member, passes its Propose and Barrier to other components, and watches Died.
//
// docs/consensus.md describes the internal packages, storage files and locking. Three invariants apply:
//
//   - Nothing is acknowledged before a quorum has it on disk. One failed write or fsync is fatal, because
//     the disk's contents are unknown after an error.
//   - Raft does not run until the store has a cluster ID. Every connection names the cluster, the sender
//     and the intended target before it may carry Raft traffic.
//   - A member that cannot replicate reports it within a second. It closes its connections first, so that
//     it does not delay the others.
package consensus
