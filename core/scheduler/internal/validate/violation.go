package validate

import (
	"fmt"

	"github.com/rowelhq/rowel/core/scheduler/internal/call"
)

// The kinds of invalid proposal. They appear in logs and metrics.
const (
	malformed        = "malformed-plan"
	unknownKind      = "unknown-kind"
	unknownReason    = "unknown-reason"
	unknownJob       = "unknown-job"
	wrongNodes       = "wrong-nodes"
	duplicateStart   = "duplicate-start"
	oversubscription = "oversubscription"
	wrongVictims     = "wrong-victims"
)

// Kinds returns the kinds of invalid proposal.
func Kinds() []string {
	return []string{malformed, unknownKind, unknownReason, unknownJob, wrongNodes, duplicateStart, oversubscription, wrongVictims}
}

// violation is the error for an invalid plan.
type violation struct{ kind, text string }

func violationf(kind, format string, args ...any) call.FaultError {
	return &violation{kind, fmt.Sprintf(format, args...)}
}

func (v *violation) Error() string { return v.text }

// FaultKind returns one of Kinds.
func (v *violation) FaultKind() string { return v.kind }
