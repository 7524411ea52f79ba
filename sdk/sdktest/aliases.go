package sdktest

import (
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/plancheck"
	"github.com/rowelhq/rowel/sdk/synthetic"
)

// Now is the time of every scheduling input that this package builds, in Unix milliseconds.
const Now = synthetic.Now

// Cluster builds a scheduling input. See [synthetic.Cluster] for its methods.
type Cluster = synthetic.Cluster

// Job is a pending or running job of a Cluster.
type Job = synthetic.Job

// New returns a cluster without nodes.
func New() *Cluster { return synthetic.New() }

// Synthetic returns a random cluster, the same for equal arguments. Load, from 0 to 1, is the share of CPUs in use.
func Synthetic(seed uint64, nodes, jobs int, load float64) *abi.Picture {
	return synthetic.Random(seed, nodes, jobs, load)
}

// Check returns an error if the controller would reject the plan. See [plancheck.Check].
func Check(p *abi.Picture, plan *abi.Plan) error { return plancheck.Check(p, plan) }
