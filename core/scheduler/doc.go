// Package scheduler decides which pending jobs start on which nodes. It builds the scheduling input from the
// newest state, calls a policy, validates each proposal, and proposes the resulting plan to the replicated
// state, which validates it again.
//
// The policy orders jobs and chooses nodes. The scheduler evaluates static constraints and passes the
// eligible nodes as node sets. A job that no node can satisfy gets its pending reason here, and never reaches
// a policy. If a policy fails or returns an invalid plan, the whole plan is discarded, and the fallback
// policy gets the same input in the same cycle.
//
// The loop runs only on the leader and is level-triggered: work left undone by a leader change or a timeout
// shows up in the next view.
//
// The package depends on neither Raft, the network nor the wall clock. Its caller supplies the read view
// (state.View), the write path (Proposer), the policies and the clock. core/controller runs it, and a
// simulator can call Cycle with its own clock.
package scheduler
