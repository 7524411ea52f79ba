package sdk

import (
	"cmp"

	"github.com/rowelhq/rowel/sdk/abi"
)

// The arguments of a Rule's functions.
type (
	Job     = abi.GateJob
	Node    = abi.GateNode
	Cluster = abi.GateRequest
)

// Rule is a site's scheduling rule, written one job at a time. It needs Info and at least one of Score, Defer, Exclude,
// Prefer and PreemptCost. It binds every kind of job under every policy. Infinite scores come first and last, and NaN counts as 0.
//
// A panic concerns only the function and the job for which it happens: see abi.JobError. A function can panic with an
// abi.JobError to choose the text.
type Rule struct {
	Info
	Configure Configure

	// Inputs names the optional inputs that it reads: abi.InputRequests for Job.Request, abi.InputRunning,
	// abi.InputNodes, abi.InputFree for Node.Free, abi.InputTimeZone, state and feeds. Exclude and Prefer imply the nodes.
	Inputs []string

	// OnFailure says whether a job passes or waits if Defer or Exclude fails for it. The default is abi.OnFailureAllow.
	OnFailure string

	// Score orders the queue, highest first. Returning job.Priority changes nothing.
	Score func(job *Job, cluster *Cluster) float64

	// Defer keeps a job pending by returning the reason, which users see; "" lets it pass.
	Defer func(job *Job, cluster *Cluster) (reason string)

	// Exclude keeps a job off a node by returning the reason.
	Exclude func(job *Job, node *Node, cluster *Cluster) (reason string)

	// Prefer ranks the nodes that have room for a job, highest first.
	Prefer func(job *Job, node *Node, cluster *Cluster) float64

	// Class saves calls of Exclude and Prefer in a large cluster: their answers for one job are used for all jobs of
	// its class. By default they are called for each job and node.
	Class func(job *Job) string

	// Until is called for a job that Defer keeps pending. It returns when the job is expected to pass, in Unix
	// milliseconds, or 0.
	Until func(job *Job, cluster *Cluster) int64

	// Count adds a running job's amounts to Cluster.Counts, which the other functions read. The counts include each job
	// that starts before the one that is judged, also within a cycle.
	Count func(job *Job, cluster *Cluster, add func(key string, amount float64))

	// PreemptCost ranks the running jobs that the specification lets another preempt. The lowest is preempted first.
	PreemptCost func(job *Job, cluster *Cluster) float64
}

// Gate returns the rule as one function for all jobs.
func (r Rule) Gate() Gate {
	g := Gate{Info: r.Info, Configure: r.Configure, Inputs: r.Inputs, OnFailure: cmp.Or(r.OnFailure, abi.OnFailureAllow), Judge: r.judge}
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
