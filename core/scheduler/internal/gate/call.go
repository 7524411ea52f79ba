package gate

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/sdk/abi"
)

// A call that traps or times out does not say for which job. If the rule answers a request without jobs, the jobs of
// that call become suspects, in two groups. A group that passes by itself is cleared, and one that fails is halved, until
// a single job is isolated. Calls leave out the suspected and the isolated jobs.

const (
	// searchBudget is how long one call goes on trying groups. The search then pauses for searchPause times as long as it
	// has taken, so that a rule which times out leaves most of the time to the cycles.
	searchBudget = time.Second
	searchPause  = 4

	// maxSuspicion is how long a suspect without a verdict waits, before on_failure decides.
	maxSuspicion = 5 * time.Minute
)

// purpose is what a request asks for.
type purpose uint8

const (
	forScores purpose = iota
	forCounts
	forVerdicts
	forCosts
)

// call is one question to a rule.
type call struct {
	Cycle
	gate    *Gate
	purpose purpose
	now     time.Time
	request func(jobs []*eligible.Candidate) *abi.GateRequest
}

// reply is the result of a call.
type reply struct {
	asked   []*eligible.Candidate // the jobs of the answered request
	answer  abi.GateAnswer
	data    *abi.Data // with the rule's writes; nil without an answer
	omitted map[*eligible.Candidate]failure
	fault   error // the rule has failed, and no job is the cause
}

func (r *reply) omits(c *eligible.Candidate) bool {
	_, omitted := r.omitted[c]
	return omitted
}

// firstFailure returns the fault, or else the failure for one of the call's jobs, or nil.
func (r *reply) firstFailure(jobs []*eligible.Candidate) error {
	if r.fault != nil {
		return r.fault
	}
	if len(r.answer.Errors) > 0 {
		e := r.answer.Errors[0]
		return fmt.Errorf("job %s: %s", r.asked[e.Index].Job.DisplayID(), e.Reason)
	}
	if at := slices.IndexFunc(jobs, func(c *eligible.Candidate) bool { return r.omitted[c].state == isolated }); at >= 0 {
		return fmt.Errorf("job %s: %s", jobs[at].Job.DisplayID(), r.omitted[jobs[at]].reason)
	}
	return nil
}

// ask returns the rule's answer about those of the jobs that do not make it fail. The caller checks ctx.
func (c *call) ask(ctx context.Context, jobs []*eligible.Candidate) (r reply) {
	log := cmp.Or(c.Failures, &Failures{}).logOf(c.gate, c.purpose)
	if c.Forecast {
		log = log.snapshot(jobs)
	}
	r.fault = log.resting(c.now)
	if r.fault != nil {
		return r
	}
	for ctx.Err() == nil {
		c.search(ctx, log, jobs)
		var asked []*eligible.Candidate
		asked, r.omitted = log.divide(jobs)
		if len(asked) == 0 {
			break
		}
		began, request := time.Now(), c.request(asked)
		answer, err := c.gate.Call(ctx, request)
		if err == nil {
			r.asked, r.answer, r.data = asked, answer, request.Data
			log.noteAnswer(asked, answer.Errors, c.now)
			break
		}
		took := time.Since(began)
		_, general := c.gate.Call(ctx, c.request(nil))
		switch {
		case ctx.Err() != nil:
		case general != nil:
			r.fault = log.noteFault(err, time.Time{})
			return r
		case !log.suspect(asked, err, c.now): // each part has passed, so the jobs are too many for the rule
			r.fault = log.noteFault(err, c.now.Add(max(searchPause*took, verdictLife)))
			return r
		}
	}
	return r
}

// search tries the groups of suspects among some jobs.
func (c *call) search(ctx context.Context, log *failureLog, jobs []*eligible.Candidate) {
	for began := time.Now(); !c.Forecast; {
		group := log.nextGroup(jobs, c.now)
		if len(group) == 0 {
			return
		}
		_, err := c.gate.Call(ctx, c.request(group))
		if ctx.Err() != nil {
			return
		}
		log.noteGroup(group, err, c.now)
		if took := time.Since(began); took > searchBudget {
			log.pause(c.now.Add(searchPause * took))
		}
	}
}
