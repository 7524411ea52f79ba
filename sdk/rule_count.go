package sdk

import (
	"maps"

	"github.com/rowelhq/rowel/sdk/abi"
)

// countAll answers a request for the amounts that running jobs add to Cluster.Counts.
func (r *ruleCall) countAll() {
	for i := range r.cluster.Jobs {
		var failure *abi.JobError
		r.answer.Counted, failure = r.appendCounts(r.answer.Counted, i)
		r.report(i, abi.FunctionCount, failure)
	}
}

// appendCounts appends the amounts of the job at index. If Count fails, it appends none.
func (r *ruleCall) appendCounts(counts []abi.JobAmount, index int) ([]abi.JobAmount, *abi.JobError) {
	before := len(counts)
	failure := r.try(func() {
		r.Count(&r.cluster.Jobs[index], r.cluster, func(key string, amount float64) {
			counts = append(counts, abi.JobAmount{Index: uint32(index), Key: key, Amount: finite(amount)})
		})
	})
	if failure != nil {
		return counts[:before], failure
	}
	return counts, nil
}

// reviewStarts evaluates each planned start as if the earlier ones were already running. It stops at the first that the
// rule refuses.
func (r *ruleCall) reviewStarts() {
	c := r.cluster
	review := &abi.StartReview{}
	r.answer.Review = review

	// Record the scores before any start is counted, and index the nodes.
	scores := make([]float64, len(c.Jobs))
	for i := range c.Jobs {
		scores[i], _ = r.scoreOf(&c.Jobs[i]) // scoreAll reports a failure
	}
	nodes := make(map[string]*Node, len(c.Nodes))
	for i := range c.Nodes {
		nodes[c.Nodes[i].Name] = &c.Nodes[i]
	}

	// Count the starts in a copy, so that the request is unchanged afterwards.
	original := c.Counts
	defer func() { c.Counts = original }()
	c.Counts = map[string]float64{}
	maps.Copy(c.Counts, original)

	// Evaluate each start, then add its amounts for the later ones.
	for i := range c.Jobs {
		review.Reason = r.refusal(i, nodes)
		if review.Reason != "" {
			return
		}
		if score, _ := r.scoreOf(&c.Jobs[i]); score < scores[i] {
			review.Lowered = append(review.Lowered, uint32(i))
		}
		review.Allowed++
		counts, _ := r.appendCounts(nil, i) // countAll reports a failure once the job runs
		for _, count := range counts {
			c.Counts[count.Key] += count.Amount
		}
	}
}

// refusal returns the reason why the job at index cannot start on its planned nodes now, or "" if it can.
func (r *ruleCall) refusal(index int, nodes map[string]*Node) (reason string) {
	job := &r.cluster.Jobs[index]
	reason, _, failure := r.deferral(job)
	r.report(index, abi.FunctionDefer, failure)
	if reason != "" || r.Exclude == nil {
		return reason
	}
	r.classOf(job) // Class is called before Exclude, as in judgeAll
	failure = r.try(func() {
		for _, name := range job.Nodes {
			if node := nodes[name]; node != nil && reason == "" {
				reason = r.Exclude(job, node, r.cluster)
			}
		}
	})
	r.report(index, abi.FunctionExclude, failure)
	return reason
}
