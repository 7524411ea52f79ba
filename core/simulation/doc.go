// Package simulation replays a workload through a controller's real admission, scheduler and state machine in simulated
// time, event by event. It replaces only the agents, the log and the network, and has no scheduling logic of its own.
//
// Its input is a [Workload]: ordinary submissions with their run times. [History.Rebuild] makes one from the records of a
// history. A [Trace], which has only the sizes of jobs, is converted to one.
package simulation
