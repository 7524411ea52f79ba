package core

import (
	"errors"
	"fmt"
	"slices"
	"strings"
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

// ParseKind is the inverse of Kind.String. An unknown name gives Internal and false.
func ParseKind(name string) (Kind, bool) {
	i := slices.Index(kindNames[:], name)
	return Kind(max(i, 0)), i >= 0
}

// Errorf returns an error of a kind. The message is for the user, and should give the problem, its location
// and the remedy. A %w verb wraps a cause, as in fmt.Errorf. The refusal of a request uses Refuse instead.
func Errorf(kind Kind, format string, args ...any) error {
	err := fmt.Errorf(format, args...)
	return &kindError{kind: kind, error: err, cause: errors.Unwrap(err)}
}

// Refuse returns an error of a kind whose text is the sentence of a code. An error among the operands is wrapped.
func Refuse(kind Kind, code Code, operands ...any) error {
	message := NewMessage(code, operands...)
	refusal := &kindError{kind: kind, error: errors.New(message.String()), message: message}
	for _, operand := range operands {
		if cause, ok := operand.(error); ok {
			refusal.cause = cause
		}
	}
	return refusal
}

// Relay returns an error that another process has sent. Its message is zero if that process knows no codes.
func Relay(kind Kind, text string, message Message) error {
	return &kindError{kind: kind, error: errors.New(text), message: message}
}

// kindError keeps the text and the chain of an error, and adds a kind and perhaps a code.
type kindError struct {
	error
	kind    Kind
	message Message
	cause   error
}

func (e *kindError) Unwrap() error { return e.cause }

// MessageOf returns an error as a message, with all its context.
func MessageOf(err error) Message {
	if err == nil {
		return Message{}
	}
	coded, ok := errors.AsType[*kindError](err)
	for ok && coded.message == (Message{}) {
		coded, ok = errors.AsType[*kindError](coded.Unwrap())
	}
	if !ok || !strings.Contains(err.Error(), coded.Error()) {
		return Text(err.Error())
	}
	before, after, _ := strings.Cut(err.Error(), coded.Error())
	if before == "" && after == "" {
		return coded.message
	}
	return NewMessage("in_text", before, after, coded.message)
}

// CodeOf returns the code of a refusal: CodeOther for any other error, and "" for nil.
func CodeOf(err error) Code { return MessageOf(err).Specific().Code() }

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
	ExitRestart     = 75 // a controller under systemd applies the shared settings with its next start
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
