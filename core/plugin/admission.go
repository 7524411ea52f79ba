package plugin

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/sdk/abi"
)

// Ruling is the result of calling an admission rule.
type Ruling struct {
	Admitted bool
	Message  string         // lines for the submitter; a refusal always has one
	Set      *abi.Amendment // nil: nothing is changed
	Fault    error          // the rule's failure, if its on_failure decided; otherwise nil
	Failed   bool           // see abi.AdmissionAnswer.Failed
}

// Admit calls an admission rule for a submission. If the rule fails or its circuit breaker is open, the ruling follows
// its on_failure and has the fault. An error means that the rule was not called: ctx was done, or the plugin is closed
// or of another kind.
func (p *Plugin) Admit(ctx context.Context, request *abi.AdmissionRequest) (Ruling, error) {
	return p.admit(ctx, counted, request)
}

// AdmitJob is Admit for a user's job, which may itself cause a fault. The fault is therefore not counted: the caller
// follows it with Admit for a job that is known to work.
func (p *Plugin) AdmitJob(ctx context.Context, request *abi.AdmissionRequest) (Ruling, error) {
	return p.admit(ctx, uncounted, request)
}

func (p *Plugin) admit(ctx context.Context, mode callMode, request *abi.AdmissionRequest) (Ruling, error) {
	if slices.Contains(p.manifest.Inputs, abi.InputBrief) {
		request = request.Brief()
	}
	var answer abi.AdmissionAnswer
	check := func() error { return validateAdmissionAnswer(&answer) }
	fault, err := p.callJSON(ctx, abi.KindAdmission, mode, request, &answer, check)
	switch {
	case err != nil:
		return Ruling{}, err
	case fault == nil:
		return Ruling{
			Admitted: answer.Verdict != abi.VerdictReject,
			Message:  answer.Message,
			Set:      answer.Set,
			Failed:   answer.Failed,
		}, nil
	case p.OnFailure() == abi.OnFailureDeny:
		return Ruling{Message: "the rule itself failed: " + faultText(fault), Fault: fault}, nil
	}
	return Ruling{Admitted: true, Fault: fault}, nil
}

// extraAnswerBytes returns the bytes by which the answer to a request may exceed Limits.Verdict.
func extraAnswerBytes(request any, size int) int64 {
	switch r := request.(type) {
	case *abi.AutomationRequest:
		return abi.MaxAnswerBytes
	case *abi.GateRequest:
		return abi.MaxGateAnswerBytes
	case *abi.CheckRequest: // for the values of jobs
		return int64(min(len(r.Facts.Running)*abi.MaxValues, abi.MaxTotalValues)) * valueBytes
	case *abi.AdmissionRequest: // so that a rule can amend a long script
		if r.Job.Script != "" || len(r.Job.Argv) > 0 {
			return 6 * int64(size) // a guest may escape any byte as \u00XX
		}
	}
	return 0
}

func validateAdmissionAnswer(a *abi.AdmissionAnswer) error {
	switch a.Verdict {
	case abi.VerdictAccept, abi.VerdictReject:
		if a.Set != nil {
			return fmt.Errorf("verdict %s cannot change the submission: use %q", a.Verdict, abi.VerdictAmend)
		}
	case abi.VerdictAmend:
		if a.Set == nil || *a.Set == (abi.Amendment{}) {
			return fmt.Errorf("verdict %s has no amendment", a.Verdict)
		}
	default:
		return fmt.Errorf("invalid verdict %q: an admission rule returns %q, %q or %q", shorten(a.Verdict),
			abi.VerdictAccept, abi.VerdictReject, abi.VerdictAmend)
	}
	if a.Verdict == abi.VerdictReject && a.Message == "" {
		return fmt.Errorf("verdict %s requires a message", a.Verdict)
	}
	if len(a.Message) > abi.MaxMessage {
		return fmt.Errorf("message too long: %d bytes, the limit is %d", len(a.Message), abi.MaxMessage)
	}
	lines := strings.Split(a.Message, "\n")
	for i, line := range lines {
		lines[i] = printable(line)
	}
	a.Message = strings.Join(lines, "\n")
	return nil
}
