// Package simulation runs a job trace through a controller's real scheduler and state machine in simulated
// time, event by event, to evaluate a policy. It replaces only the agents, the log and the network.
//
// A trace is read from the Standard Workload Format, built from a cluster's history, or generated.
package simulation
