package sdk

import (
	"strings"

	"github.com/rowelhq/rowel/sdk/abi"
)

// Admission is an admission rule: a plugin that accepts, rejects or amends a job before it is queued.
type Admission struct {
	Info
	Configure Configure

	// Inputs names the optional inputs that the plugin reads; see the Input constants of package abi.
	Inputs []string

	// OnFailure is the fallback if the rule itself fails: abi.OnFailureAllow or abi.OnFailureDeny. It is
	// required.
	OnFailure string

	// Judge decides on one request. It returns the result of Accept, Warn, Reject or Amend.
	Judge func(r *abi.AdmissionRequest) abi.AdmissionAnswer
}

// Accept accepts a submission unchanged.
func Accept() abi.AdmissionAnswer { return abi.AdmissionAnswer{Verdict: abi.VerdictAccept} }

// Warn accepts a submission unchanged and shows a message to the submitter.
func Warn(message string) abi.AdmissionAnswer {
	return abi.AdmissionAnswer{Verdict: abi.VerdictAccept, Message: message}
}

// Reject refuses a submission. The message gives the reason and the remedy, and may have several lines.
func Reject(why string) abi.AdmissionAnswer {
	return abi.AdmissionAnswer{Verdict: abi.VerdictReject, Message: why}
}

// Amend accepts a submission with changes, and shows the note to the submitter. An empty amendment is the
// same as Accept.
func Amend(set abi.Amendment, note string) abi.AdmissionAnswer {
	if set == (abi.Amendment{}) {
		return Accept()
	}
	return abi.AdmissionAnswer{Verdict: abi.VerdictAmend, Message: note, Set: &set}
}

func (a Admission) describe() []byte {
	return a.manifest(abi.KindAdmission, a.Inputs, nil, a.OnFailure)
}

func (a Admission) configure() Configure { return a.Configure }

func (a Admission) work(request, out []byte) []byte {
	answer := a.Judge(decode(request, readAdmissionRequest))
	end := min(len(answer.Message), abi.MaxMessage)
	answer.Message = strings.ToValidUTF8(answer.Message[:end], "")
	return appendAdmissionAnswer(out[:0], &answer)
}
