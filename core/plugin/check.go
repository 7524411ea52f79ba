package plugin

import (
	"context"
	"fmt"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/abi"
)

// Standing is a health check's verdict on a node.
type Standing uint8

// The verdicts: Fit is healthy, and Unfit unhealthy.
const (
	StandingKept  Standing = iota // no verdict: the node stays as it was
	StandingFit                   // this check lets the node take jobs
	StandingUnfit                 // the node takes no new jobs until the check passes
)

// Finding is the result of one run of a health check.
type Finding struct {
	Standing Standing
	Reason   string // why the node is unhealthy, in one sentence
	Fault    error  // the check's failure, if its on_failure decided; otherwise nil
	Closed   bool   // the unhealthy node is not broken, only closed to new jobs
	Denied   string // for an unhealthy node: why the host denied the check a file, if it did

	Values *core.CheckValues // nil: it published none
}

// Report returns the finding as the latest report of an activation, whose run started at began.
func (f Finding) Report(a *core.Activation, began time.Time) core.CheckReport {
	r := core.CheckReport{
		Check:  a.Name,
		Index:  a.Index,
		Reason: f.Reason,
		InARow: 1,
		At:     time.Now(),
		Took:   time.Since(began),
		Values: f.Values,
		Closed: f.Closed,
	}
	switch f.Standing {
	case StandingFit:
		r.Verdict = core.VerdictFit
	case StandingUnfit:
		r.Verdict = core.VerdictUnfit
	}
	if f.Denied != "" {
		r.Reason += " (" + f.Denied + ")"
	}
	if f.Fault != nil {
		r.Fault = faultText(f.Fault)
	}
	return r
}

// Check calls a health check for its node. If it fails or its circuit breaker is open, the result follows its
// on_failure and has the fault. An error means that it was not called: ctx was done, or the plugin is closed or of
// another kind.
func (p *Plugin) Check(ctx context.Context, request *abi.CheckRequest) (Finding, error) {
	p.denied.Store(new(string))
	var answer abi.CheckAnswer
	var values *core.CheckValues
	fault, err := p.callJSON(ctx, abi.KindCheck, counted, request, &answer, func() (err error) {
		values, err = takeValues(answer.Values, request.Facts.Running)
		if err != nil {
			return err
		}
		return validateCheckAnswer(&answer)
	})
	switch {
	case err != nil:
		return Finding{}, err
	case fault == nil && answer.Verdict == abi.VerdictFit:
		return Finding{Standing: StandingFit, Values: values}, nil
	case fault == nil:
		return Finding{
			Standing: StandingUnfit,
			Reason:   answer.Reason,
			Closed:   answer.Closed,
			Denied:   *p.denied.Load(),
			Values:   values,
		}, nil
	case p.OnFailure() == abi.OnFailureDrain:
		reason := "the check itself failed: " + faultText(fault)
		return Finding{Standing: StandingUnfit, Reason: reason, Fault: fault}, nil
	}
	return Finding{Standing: StandingKept, Fault: fault}, nil
}

func validateCheckAnswer(a *abi.CheckAnswer) error {
	if a.Verdict != abi.VerdictFit && a.Verdict != abi.VerdictUnfit {
		return fmt.Errorf("invalid verdict %q: a health check returns %q or %q",
			shorten(a.Verdict), abi.VerdictFit, abi.VerdictUnfit)
	}
	return checkReason(&a.Reason, a.Verdict == abi.VerdictUnfit, a.Verdict)
}
