// Package failstop answers why a controller exits 70. A member that cannot replicate records its first fatal error in
// a Latch, closes its Raft connections and writes nothing more. core/supervisor then logs "the core has failed" with
// one of these kinds, and exits. The parentheses name the detector.
//
//   - log-store: reading or writing the log failed (LogStore).
//   - stable-store: reading or writing the term or the vote failed (StableStore), or the identity (package bootstrap).
//   - snapshot-store: reading, writing or repairing a snapshot failed (SnapshotStore, StallWatchdog.WatchSnapshot).
//   - store-gone: a file of the log store was removed, replaced or truncated (StallWatchdog.WatchFile).
//   - stalled-store: a read or write did not return within raft.stall_timeout (StallWatchdog.Check).
//   - stalled-state-machine: Apply or Snapshot made no progress for as long (StallWatchdog.Check).
//   - stalled-main-loop: raft's main loop did not respond for as long (StallWatchdog.Check).
//   - stalled-monitor: the goroutine that runs these checks made no progress for as long (core/internal/watchdog).
//   - raft-stopped: raft shut down although the member was not closed (StallWatchdog.Check).
//   - stalled-commit: the leader commits nothing, and no other voter can be the cause (CommitWatchdog).
//   - state-machine: the machine panicked, or could not apply an entry or write or restore a snapshot (package fsm).
//   - diverged: the state differs from that of a majority of the voters (package divergence).
//   - start: a new cluster's first entries could not be written, or Raft did not start on joining (package bootstrap).
//   - transport: the listener of the Raft port failed (package transport).
//
// The guard process in core/supervisor finds the other two causes: "crash", and "frozen" if no goroutine runs any more.
// Lost quorum, removal and split brain are not fatal: they make the member unready.
package failstop
