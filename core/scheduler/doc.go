// Package scheduler decides which pending jobs start on which nodes. A cycle runs a pass for each policy, and a pass has
// seven stages, each an internal package:
//
//  1. eligible finds the jobs that only busy resources keep from starting, and the nodes that each may use.
//  2. window selects those that the policy sees.
//  3. gate, if gates are active, removes the jobs and nodes that they defer or exclude. Their scores come first,
//     because they order the queue.
//  4. input builds the scheduling input.
//  5. call calls the policy, which orders jobs and chooses nodes, or else the fallback policy.
//  6. validate checks the plan, and discards all of it for one invalid proposal.
//  7. commit proposes the plan to the replicated state, which validates it again.
//
// The stages share inventory, the table of nodes and their free resources, and match, which finds the nodes for a request.
// Package ranking orders all pending jobs for Explain and Estimates, by the priorities of order.go.
//
// A scheduling rule is a gate in the ABI, and the scheduling input a Picture.
//
// Start reading at Scheduler.runPass. A pipeline holds one policy's stages and their caches. Before its pass, the jobs
// whose victims have exited start (preemptions.go). Afterwards, each partition whose jobs may share CPUs gets another
// pass (oversubscribe.go). Starts wait for nodes that are powered down (power.go) or not connected or paused (absent.go).
// The fallback policy gets a pass for the heterogeneous jobs that no active policy can schedule (components.go), on
// the nodes that their own policies accept (probe.go).
//
// Some methods of the caller's types are optional: see InputReader, Waiter, Observed, Prober, FaultError,
// AvoidingAgents, NodeValues and JobValues. Assert them at compile time, because scheduling changes
// silently without them.
//
// The loop runs only on the leader and is level-triggered: work left undone by a leader change or a timeout
// shows up in the next view.
//
// The package depends on neither Raft, the network nor the wall clock. Its caller supplies the read view
// (state.View), the write path (Proposer), the policies and the clock. core/controller runs it, and a
// simulator can call Cycle with its own clock.
package scheduler
