package sdk

import (
	"cmp"
	"math"
	"slices"

	"github.com/rowelhq/rowel/sdk/abi"
)

// The arguments of a Rule's functions.
type (
	Job     = abi.GateJob
	Node    = abi.GateNode
	Cluster = abi.GateRequest
)

// Rule is a site's scheduling rule: a gate that is written one job at a time. It needs Info and at least one of Score,
// Defer, Exclude and Prefer. It binds every kind of job under every policy. A score that is not finite counts as 0.
type Rule struct {
	Info
	Configure Configure

	// Inputs names the optional inputs that it reads: abi.InputRequests for Job.Request, abi.InputRunning,
	// abi.InputNodes, state and feeds. Exclude and Prefer imply the nodes.
	Inputs []string

	// OnFailure is as in Gate. The default is abi.OnFailureAllow.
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
}

// Gate returns the gate that runs the rule.
func (r Rule) Gate() Gate {
	g := Gate{Info: r.Info, Configure: r.Configure, Inputs: r.Inputs, OnFailure: cmp.Or(r.OnFailure, abi.OnFailureAllow), Judge: r.judge}
	if r.Score != nil {
		g.Inputs = withInputs(g.Inputs, abi.InputScoring)
	}
	switch {
	case r.Exclude != nil || r.Prefer != nil:
		g.Inputs = withInputs(g.Inputs, abi.InputNodes)
	case r.Defer == nil && r.Score == nil:
		panic("the rule has none of Score, Defer, Exclude and Prefer")
	case r.Defer == nil:
		g.Inputs = withInputs(g.Inputs, abi.InputOnlyScoring)
	}
	return g
}

func (r Rule) describe() []byte                { return r.Gate().describe() }
func (r Rule) configure() Configure            { return r.Configure }
func (r Rule) work(request, out []byte) []byte { return r.Gate().work(request, out) }

func (r Rule) judge(c *Cluster, answer *abi.GateAnswer) {
	defer nameUndeclared(r.Inputs, abi.InputRequests)
	if c.Scoring {
		for i := range c.Jobs {
			answer.Scores = append(answer.Scores, finite(r.Score(&c.Jobs[i], c)))
		}
		return
	}
	classes := map[string]nodeVerdict{}
	for i := range c.Jobs {
		job := &c.Jobs[i]
		if reason := r.reasonToDefer(job, c); reason != "" {
			answer.Defer(job.ID, reason)
			continue
		}
		class := ""
		if r.Class != nil {
			class = r.Class(job)
		}
		verdict, known := classes[class]
		if !known || r.Class == nil {
			verdict = nodeVerdict{r.exclusions(job, c, answer), r.preference(job, c, answer)}
			classes[class] = verdict
		}
		for _, at := range verdict.excluded {
			answer.Excluded[at].Jobs = append(answer.Excluded[at].Jobs, job.ID)
		}
		if at := verdict.preferred; at >= 0 {
			answer.Preferred[at].Jobs = append(answer.Preferred[at].Jobs, job.ID)
		}
	}
}

func (r Rule) reasonToDefer(job *Job, c *Cluster) string {
	if r.Defer == nil {
		return ""
	}
	return r.Defer(job, c)
}

// nodeVerdict has the positions in an answer of a job's exclusions, and of its preference or -1.
type nodeVerdict struct {
	excluded  []int
	preferred int
}

// exclusions adds to the answer those of a job that it lacks, one for each reason.
func (r Rule) exclusions(job *Job, c *Cluster, answer *abi.GateAnswer) (positions []int) {
	var reasons []string
	nodes := map[string][]string{}
	for i := 0; r.Exclude != nil && i < len(c.Nodes); i++ {
		if reason := r.Exclude(job, &c.Nodes[i], c); reason != "" {
			if nodes[reason] == nil {
				reasons = append(reasons, reason)
			}
			nodes[reason] = append(nodes[reason], c.Nodes[i].Name)
		}
	}
	for _, reason := range reasons {
		at := slices.IndexFunc(answer.Excluded, func(e abi.Exclusion) bool { return e.Reason == reason && slices.Equal(e.Nodes, nodes[reason]) })
		if at < 0 {
			at, answer.Excluded = len(answer.Excluded), append(answer.Excluded, abi.Exclusion{Nodes: nodes[reason], Reason: reason})
		}
		positions = append(positions, at)
	}
	return positions
}

// preference adds to the answer that of a job, unless it has an equal one or all nodes are alike.
func (r Rule) preference(job *Job, c *Cluster, answer *abi.GateAnswer) (position int) {
	var scores []float64
	for i := 0; r.Prefer != nil && i < len(c.Nodes); i++ {
		scores = append(scores, finite(r.Prefer(job, &c.Nodes[i], c)))
	}
	at := slices.IndexFunc(answer.Preferred, func(p abi.Preference) bool { return slices.Equal(p.Scores, scores) })
	if at < 0 && slices.ContainsFunc(scores, func(score float64) bool { return score != scores[0] }) {
		at, answer.Preferred = len(answer.Preferred), append(answer.Preferred, abi.Preference{Scores: scores})
	}
	return at
}

func finite(score float64) float64 {
	if math.IsNaN(score) || math.IsInf(score, 0) {
		return 0
	}
	return score
}
