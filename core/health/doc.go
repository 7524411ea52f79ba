// Package health derives node states from heartbeats, with hysteresis: a node goes down after a period
// without heartbeats, and comes up after several consecutive ones.
//
// Heartbeats stay in the leader's memory. Only the resulting changes enter the Raft log, as core.MarkNodes. A
// new leader gives every node a full grace period. The loop is level-triggered: it compares the heartbeats
// with the newest view, so a lost proposal is repeated.
//
// The package depends on neither Raft nor the network. core/controller runs it on the leader, and the
// receiver of heartbeats calls Heard.
package health
