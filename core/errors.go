package core

import (
	"errors"
	"fmt"
)

// Kind classifies an error by how the caller can respond. The API maps each kind to one status code, and the
// CLI to one exit code.
type Kind uint8

// The kinds of error. Internal is the zero value, and the kind of an unclassified error.
const (
	Internal    Kind = iota // a bug in Rowel
	Invalid                 // the request is invalid; retrying cannot help
	NotFound                // the named object does not exist
	Conflict                // the object's current state does not allow the request
	NotLeader               // not applied: send it to the leader
	Unavailable             // not applied: retry later or on another controller
	Unknown                 // outcome unknown: retry with the same idempotency key
	Denied                  // permission denied
	Exhausted               // a size, rate or depth limit was exceeded
)

var kindNames = [...]string{
	"internal", "invalid", "not found", "conflict", "not leader",
	"unavailable", "unknown", "denied", "exhausted",
}

// String returns a description of the kind.
func (k Kind) String() string {
	if int(k) < len(kindNames) {
		return kindNames[k]
	}
	return fmt.Sprintf("kind(%d)", k)
}

// Errorf returns an error of a kind. The message is for the user, and should give the problem, its location
// and the remedy. A %w verb wraps a cause, as in fmt.Errorf.
func Errorf(kind Kind, format string, args ...any) error {
	return &kindError{kind: kind, error: fmt.Errorf(format, args...), format: format, args: args}
}

// kindError keeps the text and the chain of a fmt.Errorf error and adds a kind.
type kindError struct {
	error
	kind   Kind
	format string
	args   []any
}

// Template returns the arguments of Errorf, from which the state machine derives the wording of older releases.
func (e *kindError) Template() (format string, args []any) { return e.format, e.args }

func (e *kindError) Unwrap() error { return errors.Unwrap(e.error) }

// KindOf returns the kind of the first classified error in err's chain, Internal if
// there is none.
func KindOf(err error) Kind {
	var classified *kindError
	if errors.As(err, &classified) {
		return classified.kind
	}
	return Internal
}

// The process exit codes, from sysexits.h. A job's own exit code is passed through by
// `rowel run` and `rowel dev`; these are for Rowel's own failures.
const (
	ExitOK          = 0
	ExitFailure     = 1  // the request was understood and refused
	ExitUsage       = 64 // bad command line
	ExitBadInput    = 65 // invalid input file
	ExitUnavailable = 69 // no controller is reachable, or none can serve now
	ExitCoreDied    = 70 // fatal error in the Raft core
	ExitCannotOpen  = 73 // cannot create or lock the data directory
	ExitBadConfig   = 78 // bad configuration
)

// ExitCode returns the process exit code for an error of this kind.
func (k Kind) ExitCode() int {
	switch k {
	case Invalid:
		return ExitBadInput
	case NotLeader, Unavailable, Unknown:
		return ExitUnavailable
	case Internal, NotFound, Conflict, Denied, Exhausted:
		return ExitFailure
	}
	return ExitFailure
}
