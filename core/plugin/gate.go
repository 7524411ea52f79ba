package plugin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/sdk/abi"
)

// Gate calls a scheduling rule. fault is the guest's failure or its open circuit breaker; the caller applies on_failure.
// An error means that the guest was not called: ctx was done, or the plugin is closed or of another kind.
func (p *Plugin) Gate(ctx context.Context, request *abi.GateRequest) (answer abi.GateAnswer, fault, err error) {
	return p.gate(ctx, counted, request)
}

// GateJobs is Gate for users' jobs, which may themselves cause a fault. A fault therefore counts only for a request
// without jobs, which the caller makes next.
func (p *Plugin) GateJobs(ctx context.Context, request *abi.GateRequest) (answer abi.GateAnswer, fault, err error) {
	if len(request.Jobs) == 0 {
		return p.gate(ctx, counted, request)
	}
	return p.gate(ctx, uncounted, request)
}

func (p *Plugin) gate(
	ctx context.Context, mode callMode, request *abi.GateRequest,
) (answer abi.GateAnswer, fault, err error) {
	fault, err = p.callJSON(ctx, abi.KindGate, mode, request, &answer, func() error {
		if err := checkJobReports(request, &answer); err != nil {
			return err
		}
		return checkGateAnswer(request, &answer)
	})
	if fault != nil || err != nil {
		return abi.GateAnswer{}, fault, err
	}
	return answer, nil, nil
}

// checkJobReports checks the errors, the counts and the review of an answer.
func checkJobReports(request *abi.GateRequest, answer *abi.GateAnswer) error {
	jobs := uint32(len(request.Jobs))
	functions := []string{abi.FunctionDefer, abi.FunctionExclude, abi.FunctionPrefer}
	switch {
	case request.Scoring:
		functions = []string{abi.FunctionScore}
	case request.Counting:
		functions = []string{abi.FunctionCount}
	case request.Costing:
		functions = []string{abi.FunctionPreemptCost}
	}
	for i := range answer.Errors {
		e := &answer.Errors[i]
		if e.Index >= jobs || !slices.Contains(functions, e.Function) {
			return fmt.Errorf("an error names job %d of %d and the function %q: count from 0, and use %s",
				e.Index, jobs, shorten(e.Function), strings.Join(functions, ", "))
		}
		if err := checkReason(&e.Reason, true, "error"); err != nil {
			return err
		}
	}
	for _, count := range answer.Counted {
		if !request.Counting || count.Index >= jobs {
			return fmt.Errorf("a count names job %d of %d: count from 0, and only in a request with counting",
				count.Index, jobs)
		}
	}
	review := answer.Review
	if review == nil {
		return nil
	}
	isRefused := func(index uint32) bool { return index >= review.Allowed }
	if !request.Starting || review.Allowed > jobs || slices.ContainsFunc(review.Lowered, isRefused) {
		return fmt.Errorf(
			"a review allows %d of %d starts: give it only for a request with starting, and list only allowed ones",
			review.Allowed, jobs)
	}
	return checkReason(&review.Reason, review.Allowed < jobs, "review")
}

// checkGateAnswer checks that an answer names only jobs of its request, and makes its reasons printable.
func checkGateAnswer(request *abi.GateRequest, answer *abi.GateAnswer) error {
	// The answer must be of the kind that the request asks for.
	verdicts := len(answer.Deferred) + len(answer.Excluded) + len(answer.Preferred)
	switch {
	case (request.Counting || request.Starting) && verdicts > 0:
		return errors.New("a request with counting or starting takes no verdict")
	case request.Costing && (verdicts > 0 || len(answer.Costs) != len(request.Jobs)):
		return fmt.Errorf(
			"%d costs and %d verdicts for %d jobs: a request with costing takes one cost for each job, and no verdict",
			len(answer.Costs), verdicts, len(request.Jobs))
	case !request.Costing && len(answer.Costs) > 0:
		return fmt.Errorf(
			"the request is not for costs: declare the input %s, and give them only if the request has costing",
			abi.InputCosts)
	case request.Scoring && (verdicts > 0 || len(answer.Scores) != len(request.Jobs)):
		return fmt.Errorf(
			"%d scores and %d verdicts for %d jobs: a request for scores takes one score for each job, and no verdict",
			len(answer.Scores), verdicts, len(request.Jobs))
	case !request.Scoring && len(answer.Scores) > 0:
		return fmt.Errorf(
			"the request is not for scores: declare the input %s, and give them only if the request has it set",
			abi.InputScoring)
	case verdicts == 0:
		return nil
	}

	// Each verdict must name jobs of the request, and give a reason.
	asked := make(map[uint64]bool, len(request.Jobs))
	for i := range request.Jobs {
		asked[request.Jobs[i].ID] = true
	}
	check := func(verdict string, jobs []uint64, reason *string) error {
		for _, job := range jobs {
			if !asked[job] {
				return fmt.Errorf("job %d is %s, but is not a pending job of the request", job, verdict)
			}
		}
		return checkReason(reason, verdict != "preferred", verdict)
	}
	for _, p := range answer.Preferred {
		if len(p.Scores) != len(request.Nodes) {
			return fmt.Errorf("a preference has %d scores for %d nodes: declare the input nodes, and score each",
				len(p.Scores), len(request.Nodes))
		}
		if err := check("preferred", p.Jobs, new("")); err != nil {
			return err
		}
	}
	for i := range answer.Deferred {
		if err := check("deferred", answer.Deferred[i].Jobs, &answer.Deferred[i].Reason); err != nil {
			return err
		}
	}
	for i := range answer.Excluded {
		if err := check("excluded", answer.Excluded[i].Jobs, &answer.Excluded[i].Reason); err != nil {
			return err
		}
	}
	return nil
}
