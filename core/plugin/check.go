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
	StandingFit                   // takes jobs, as far as this check is concerned
	StandingUnfit                 // takes no new jobs until the check says fit
)

// Finding is what came of asking a check.
type Finding struct {
	Standing Standing
	Reason   string // one sentence; of an unfit node
	Fault    error  // nil: the check's own verdict; else why its on_failure decided
	Closed   bool   // an unfit node is only closed to new jobs
	Denied   string // of an unfit node: why the host refused the check a file, if it did

	Values *core.CheckValues // nil: it published none
}

// Report returns the finding as the last word of an activation that was asked at began.
func (f Finding) Report(a *core.Activation, began time.Time) core.CheckReport {
	r := core.CheckReport{Check: a.Name, Index: a.Index, Reason: f.Reason, InARow: 1, At: time.Now(), Took: time.Since(began)}
	r.Values, r.Closed = f.Values, f.Closed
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
		if values, err = takeValues(answer.Values, request.Facts.Running); err != nil {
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
		return Finding{Standing: StandingUnfit, Reason: answer.Reason, Closed: answer.Closed, Denied: *p.denied.Load(), Values: values}, nil
	case p.OnFailure() == abi.OnFailureDrain:
		return Finding{Standing: StandingUnfit, Reason: "the check itself failed: " + faultText(fault), Fault: fault}, nil
	}
	return Finding{Standing: StandingKept, Fault: fault}, nil
}

func validateCheckAnswer(a *abi.CheckAnswer) error {
	if a.Verdict != abi.VerdictFit && a.Verdict != abi.VerdictUnfit {
		return fmt.Errorf("invalid verdict %q: a health check returns %q or %q", shorten(a.Verdict), abi.VerdictFit, abi.VerdictUnfit)
	}
	return checkReason(&a.Reason, a.Verdict == abi.VerdictUnfit, a.Verdict)
}
