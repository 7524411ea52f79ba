// Package step runs the tasks of a job step. srun is the step's hub (Call): it gets the step's resources from the job's
// step manager, has the tasks started, and carries their I/O, signals and MPI exchanges. On the manager's node it starts
// the tasks itself. On other nodes a Host does, a process of the job's user that the agent starts within the job.
//
//	step manager --- srun --- agent --- (leader) --- agent --- host --- tasks
//
// Agents and controllers only forward messages, in a wide step through a tree of agents. The two ends repeat what is
// lost, so a step survives their restarts.
package step

import "github.com/rowelhq/rowel/core/wire"

// Way carries messages between a caller or a host and the others. It may lose them.
type Way interface {
	// Post sends a message, or loses it. It does not wait for who gets it.
	Post(*wire.StepMessage)
}
