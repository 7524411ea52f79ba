// Package scheduler decides which pending jobs start on which nodes. A cycle has six stages, each an internal package:
//
//  1. eligible finds the jobs that only busy resources keep from starting, and the nodes that each may use.
//  2. window selects those that the policy sees.
//  3. input builds the scheduling input.
//  4. call calls the policy, which orders jobs and chooses nodes, or else the fallback policy.
//  5. validate checks the plan, and discards all of it for one invalid proposal.
//  6. commit proposes the plan to the replicated state, which validates it again.
//
// The loop runs only on the leader and is level-triggered: work left undone by a leader change or a timeout
// shows up in the next view.
//
// The package depends on neither Raft, the network nor the wall clock. Its caller supplies the read view
// (state.View), the write path (Proposer), the policies and the clock. core/controller runs it, and a
// simulator can call Cycle with its own clock.
package scheduler
