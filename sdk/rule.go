package sdk

import (
	"cmp"

	"github.com/rowelhq/rowel/sdk/abi"
)

// Job, Node and Cluster are the arguments of a Rule's functions.
type (
	Job     = abi.GateJob
	Node    = abi.GateNode
	Cluster = abi.GateRequest
)

// Rule is a scheduling rule whose functions each evaluate one job. It needs Info and at least one of Score, Defer,
// Exclude, Prefer and PreemptCost. It applies to every kind of job under every policy. Infinite scores sort first and
// last, and NaN counts as 0.
//
// A panic affects only the function and the job for which it happens: see abi.JobError. A function can panic with an
// abi.JobError to set the error text.
type Rule struct {
	Info
	Configure Configure

	// Inputs names the optional inputs that the rule reads: abi.InputRequests for Job.Request, abi.InputRunning,
	// abi.InputNodes, abi.InputFree for Node.Free, abi.InputTimeZone, state and feeds. Exclude and Prefer imply
	// abi.InputNodes.
	Inputs []string

	// OnFailure decides whether a job passes or stays pending if Defer or Exclude fails for it. The default is
	// abi.OnFailureAllow.
	OnFailure string

	// Score orders the queue, highest first. Returning job.Priority changes nothing.
	Score func(job *Job, cluster *Cluster) float64

	// Defer keeps a job pending by returning the reason, which users see; "" lets it pass.
	Defer func(job *Job, cluster *Cluster) (reason string)

	// Exclude keeps a job off a node by returning the reason; "" allows the node.
	Exclude func(job *Job, node *Node, cluster *Cluster) (reason string)

	// Prefer ranks the nodes that have enough free resources for a job, highest first.
	Prefer func(job *Job, node *Node, cluster *Cluster) float64

	// Class reduces the calls of Exclude and Prefer in a large cluster: their results for one job are reused for all
	// jobs of the same class. By default they are called for each job and node.
	Class func(job *Job) string

	// Until is called for a job that Defer keeps pending. It returns the time at which the job is expected to pass, in
	// Unix milliseconds, or 0 if that is unknown.
	Until func(job *Job, cluster *Cluster) int64

	// Count adds a running job's amounts to Cluster.Counts, which the other functions read. The counts include every
	// job that starts before the one being evaluated, even in the same cycle.
	Count func(job *Job, cluster *Cluster, add func(key string, amount float64))

	// PreemptCost ranks the running jobs that the specification allows to be preempted. The job with the lowest cost is
	// preempted first.
	PreemptCost func(job *Job, cluster *Cluster) float64
}

// Gate converts the rule to a [Gate], and adds the inputs that its functions imply. It panics if the rule has none of
// Score, Defer, Exclude, Prefer and PreemptCost.
func (r Rule) Gate() Gate {
	g := Gate{
		Info:      r.Info,
		Configure: r.Configure,
		Inputs:    r.Inputs,
		OnFailure: cmp.Or(r.OnFailure, abi.OnFailureAllow),
		Judge:     r.judge,
	}
	if r.Score != nil {
		g.Inputs = withInputs(g.Inputs, abi.InputScoring)
	}
	if r.Count != nil {
		g.Inputs = withInputs(g.Inputs, abi.InputCounts)
	}
	if r.PreemptCost != nil {
		g.Inputs = withInputs(g.Inputs, abi.InputCosts)
	}
	switch {
	case r.Exclude != nil || r.Prefer != nil:
		g.Inputs = withInputs(g.Inputs, abi.InputNodes)
	case r.Defer == nil && r.Score == nil && r.PreemptCost == nil:
		panic("the rule has none of Score, Defer, Exclude, Prefer and PreemptCost")
	case r.Defer == nil:
		g.Inputs = withInputs(g.Inputs, abi.InputOnlyScoring)
	}
	return g
}

func (r Rule) describe() []byte                { return r.Gate().describe() }
func (r Rule) configure() Configure            { return r.Configure }
func (r Rule) work(request, out []byte) []byte { return r.Gate().work(request, out) }

// judge dispatches a request by its type.
func (r Rule) judge(c *Cluster, answer *abi.GateAnswer) {
	call := ruleCall{Rule: r, cluster: c, answer: answer}
	switch {
	case c.Counting:
		call.countAll()
	case c.Costing:
		call.costAll()
	case c.Starting:
		call.reviewStarts()
	case c.Scoring:
		call.scoreAll()
	default:
		call.judgeAll()
	}
}
