package sdk

import (
	"math"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/sdk/abi"
)

// ruleCall answers one request with the functions of a Rule.
type ruleCall struct {
	Rule
	cluster *Cluster
	answer  *abi.GateAnswer
}

// try calls f, and converts a panic to a job error. It returns nil if f does not panic.
func (r *ruleCall) try(f func()) (failure *abi.JobError) {
	defer func() {
		cause := recover()
		if cause == nil {
			return
		}
		jobError, isJobError := cause.(abi.JobError)
		if !isJobError {
			jobError.Reason = r.describePanic(cause)
		}
		failure = &jobError
	}()
	f()
	return nil
}

// describePanic formats a panic as "file:line: text". The deferred function must call it directly, while the stack
// still holds the frame that panicked.
func (r *ruleCall) describePanic(cause any) string {
	text := "panic"
	switch cause := cause.(type) {
	case string:
		text = cause
	case error:
		text = cause.Error()
	}
	if _, isRuntime := cause.(runtime.Error); isRuntime && !slices.Contains(r.Inputs, abi.InputRequests) {
		text += " (undeclared inputs: " + abi.InputRequests + ")"
	}

	// Find the first frame outside the Go runtime. Frames 0 and 1 are describePanic and the deferred function.
	for depth := 2; ; depth++ {
		_, file, line, found := runtime.Caller(depth)
		if !found {
			return text
		}
		if !strings.Contains("/"+file, "/runtime/") {
			base := file[strings.LastIndexByte(file, '/')+1:]
			return base + ":" + strconv.Itoa(line) + ": " + text
		}
	}
}

// report records that a function failed for the job at index. It does nothing if failure is nil.
func (r *ruleCall) report(index int, function string, failure *abi.JobError) {
	if failure == nil {
		return
	}
	entry := *failure // a copy, because the jobs of a class share one failure
	entry.Index = uint32(index)
	entry.Function = function
	r.answer.Errors = append(r.answer.Errors, entry)
}

// scoreAll answers a request for the scores of pending jobs.
func (r *ruleCall) scoreAll() {
	for i := range r.cluster.Jobs {
		score, failure := r.scoreOf(&r.cluster.Jobs[i])
		r.report(i, abi.FunctionScore, failure)
		r.answer.Scores = append(r.answer.Scores, score)
	}
}

// costAll answers a request for the preemption costs of running jobs. A job costs 0 if PreemptCost fails for it.
func (r *ruleCall) costAll() {
	for i := range r.cluster.Jobs {
		cost := 0.0
		failure := r.try(func() { cost = r.PreemptCost(&r.cluster.Jobs[i], r.cluster) })
		r.report(i, abi.FunctionPreemptCost, failure)
		r.answer.Costs = append(r.answer.Costs, finite(cost))
	}
}

// scoreOf returns a job's score, or its priority if Score is unset or fails.
func (r *ruleCall) scoreOf(job *Job) (score float64, failure *abi.JobError) {
	score = job.Priority
	if r.Score != nil {
		failure = r.try(func() { score = r.Score(job, r.cluster) })
	}
	return finite(score), failure
}

// judgeAll answers a request for verdicts: deferrals, node exclusions and node preferences.
func (r *ruleCall) judgeAll() {
	classes := map[string]nodeVerdict{}
	for i := range r.cluster.Jobs {
		job := &r.cluster.Jobs[i]

		// A deferred job needs no verdict on nodes.
		reason, until, failure := r.deferral(job)
		r.report(i, abi.FunctionDefer, failure)
		if reason != "" {
			r.answer.DeferUntil(job.ID, until, reason)
			continue
		}
		if r.Exclude == nil && r.Prefer == nil {
			continue
		}

		// Evaluate the nodes once for each class.
		class, classified := r.classOf(job)
		verdict, known := classes[class]
		if !known || !classified {
			verdict = r.judgeNodes(job)
		}
		if classified {
			classes[class] = verdict
		}
		r.assign(i, &verdict)
	}
}

// deferral calls Defer, and Until if the job is deferred. The reason is "" for a job that passes.
func (r *ruleCall) deferral(job *Job) (reason string, until int64, failure *abi.JobError) {
	if r.Defer == nil {
		return "", 0, nil
	}
	failure = r.try(func() {
		reason = r.Defer(job, r.cluster)
		if reason != "" && r.Until != nil {
			until = r.Until(job, r.cluster)
		}
	})
	return reason, until, failure
}

// classOf returns a job's class. If Class is unset or fails, classified is false and the job shares no verdict.
func (r *ruleCall) classOf(job *Job) (class string, classified bool) {
	if r.Class == nil {
		return "", false
	}
	failure := r.try(func() { class = r.Class(job) })
	return class, failure == nil
}

// nodeVerdict is the result of Exclude and Prefer for one job. Jobs of the same class share it.
type nodeVerdict struct {
	excluded  []int // indexes in GateAnswer.Excluded
	preferred int   // index in GateAnswer.Preferred, or -1

	excludeFailure, preferFailure *abi.JobError
}

// judgeNodes calls Exclude and Prefer for a job on every node. A failure of one does not affect the other.
func (r *ruleCall) judgeNodes(job *Job) nodeVerdict {
	verdict := nodeVerdict{preferred: -1}
	verdict.excludeFailure = r.try(func() { verdict.excluded = r.exclusions(job) })
	verdict.preferFailure = r.try(func() { verdict.preferred = r.preference(job) })
	return verdict
}

// assign adds the job at index to the exclusions and the preference of a verdict, and reports the verdict's failures.
func (r *ruleCall) assign(index int, verdict *nodeVerdict) {
	id := r.cluster.Jobs[index].ID
	answer := r.answer
	r.report(index, abi.FunctionExclude, verdict.excludeFailure)
	r.report(index, abi.FunctionPrefer, verdict.preferFailure)
	for _, at := range verdict.excluded {
		answer.Excluded[at].Jobs = append(answer.Excluded[at].Jobs, id)
	}
	if at := verdict.preferred; at >= 0 {
		answer.Preferred[at].Jobs = append(answer.Preferred[at].Jobs, id)
	}
}

// exclusions groups the nodes that Exclude rejects for a job by reason, and returns the groups' indexes in
// answer.Excluded. It appends the groups that the answer lacks.
func (r *ruleCall) exclusions(job *Job) (positions []int) {
	if r.Exclude == nil {
		return nil
	}

	// Group the excluded nodes by reason. The slice keeps the order deterministic.
	var reasons []string
	nodes := map[string][]string{}
	for i := range r.cluster.Nodes {
		reason := r.Exclude(job, &r.cluster.Nodes[i], r.cluster)
		if reason == "" {
			continue
		}
		if nodes[reason] == nil {
			reasons = append(reasons, reason)
		}
		nodes[reason] = append(nodes[reason], r.cluster.Nodes[i].Name)
	}

	// Find or add each group in the answer.
	for _, reason := range reasons {
		at := slices.IndexFunc(r.answer.Excluded, func(e abi.Exclusion) bool {
			return e.Reason == reason && slices.Equal(e.Nodes, nodes[reason])
		})
		if at < 0 {
			at = len(r.answer.Excluded)
			r.answer.Excluded = append(r.answer.Excluded, abi.Exclusion{Nodes: nodes[reason], Reason: reason})
		}
		positions = append(positions, at)
	}
	return positions
}

// preference scores every node for a job, and returns the index of those scores in answer.Preferred. It appends them if
// the answer lacks them. It returns -1 if Prefer is unset or all nodes have the same score.
func (r *ruleCall) preference(job *Job) (position int) {
	if r.Prefer == nil {
		return -1
	}
	var scores []float64
	for i := range r.cluster.Nodes {
		score := r.Prefer(job, &r.cluster.Nodes[i], r.cluster)
		scores = append(scores, finite(score))
	}
	at := slices.IndexFunc(r.answer.Preferred, func(p abi.Preference) bool { return slices.Equal(p.Scores, scores) })
	if at >= 0 {
		return at
	}
	scoresDiffer := slices.ContainsFunc(scores, func(score float64) bool { return score != scores[0] })
	if !scoresDiffer {
		return -1
	}
	r.answer.Preferred = append(r.answer.Preferred, abi.Preference{Scores: scores})
	return len(r.answer.Preferred) - 1
}

// finite maps NaN to 0 and the infinities to the extreme finite values, because JSON cannot represent them.
func finite(number float64) float64 {
	if math.IsNaN(number) {
		return 0
	}
	return max(-math.MaxFloat64, min(number, math.MaxFloat64))
}
