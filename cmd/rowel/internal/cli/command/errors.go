package command

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// ExitError is an error with an explicit process exit code.
type ExitError struct {
	Code int
	Err  error // nil: print nothing
}

// Error returns the message of Err, or the exit status if Err is nil.
func (e *ExitError) Error() string {
	if e.Err == nil {
		return fmt.Sprintf("exit status %d", e.Code)
	}
	return e.Err.Error()
}

// Unwrap returns Err.
func (e *ExitError) Unwrap() error { return e.Err }

// UsageErrorf returns an error for an invalid command line (exit code 64).
func UsageErrorf(format string, args ...any) error {
	return &ExitError{Code: core.ExitUsage, Err: fmt.Errorf(format, args...)}
}

// ExitWith returns an error that sets the exit code and prints nothing, or nil for code 0.
func ExitWith(code int) error {
	if code == core.ExitOK {
		return nil
	}
	return &ExitError{Code: code}
}

// ExitCode returns the code with which the process exits after a command has returned err.
func ExitCode(err error) int { return reportError(io.Discard, err) }

// reportError prints err on stderr and returns its exit code.
func reportError(stderr io.Writer, err error) int {
	if err == nil {
		return core.ExitOK
	}
	failed, asJSON := err.(jsonError)
	if asJSON {
		err = failed.error
	}
	code, silent := core.KindOf(err).ExitCode(), false
	if exit := (*ExitError)(nil); errors.As(err, &exit) {
		code, silent = exit.Code, exit.Err == nil
	}
	if !silent {
		Warn(stderr, err.Error())
		if asJSON {
			failed.write(stderr)
		}
		return code
	}
	// Errors joined to a silent exit must still be printed.
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		for _, part := range joined.Unwrap() {
			reportError(stderr, part)
		}
	}
	return code
}

// jsonError is the error of a command that was asked for JSON.
type jsonError struct{ error }

func (e jsonError) Unwrap() error { return e.error }

// write prints a refusal as one line of JSON. Standard output stays empty, as scripts expect of a failed command.
func (e jsonError) write(stderr io.Writer) {
	m := core.MessageOf(e.error).Specific()
	if m.Code() == core.CodeOther {
		return
	}
	arguments, _ := m.Parts()
	coded := map[string]any{"code": m.Code(), "arguments": append([]string{}, arguments...)}
	_ = json.NewEncoder(stderr).Encode(map[string]any{"error": e.Error(), "kind": core.KindOf(e.error).String(), "coded": coded})
}

// Warn prints text with the prefix "rowel: " on each line.
func Warn(stderr io.Writer, text string) {
	for line := range strings.SplitSeq(strings.TrimRight(text, "\n"), "\n") {
		fmt.Fprintf(stderr, "rowel: %s\n", line)
	}
}

// WarnAll calls Warn for each text.
func WarnAll(stderr io.Writer, texts []string) {
	for _, text := range texts {
		Warn(stderr, text)
	}
}

// TrimPathError reduces an fs.PathError to its path and cause, for callers that name the operation themselves.
func TrimPathError(err error) error {
	if path := (*fs.PathError)(nil); errors.As(err, &path) {
		return fmt.Errorf("%s: %w", path.Path, path.Err)
	}
	return err
}

// AsInvalid marks an error that has no kind as core.Invalid.
func AsInvalid(err error) error {
	if err == nil || core.KindOf(err) != core.Internal {
		return err
	}
	return core.Errorf(core.Invalid, "%w", err)
}

// CannotWrite returns the error of an output file, such as "the plot".
func CannotWrite(file string, err error) error {
	return &ExitError{Code: core.ExitCannotOpen, Err: fmt.Errorf("write %s: %w", file, TrimPathError(err))}
}
