package command

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// ExitError ends the process with a code of its own choice. Without an error to tell,
// everything worth saying has been said.
type ExitError struct {
	Code int
	Err  error // nil: print nothing
}

func (e *ExitError) Error() string {
	if e.Err == nil {
		return fmt.Sprintf("exit status %d", e.Code)
	}
	return e.Err.Error()
}

func (e *ExitError) Unwrap() error { return e.Err }

// UsageErrorf is the error of a command line that cannot be understood: exit 64.
func UsageErrorf(format string, args ...any) error {
	return &ExitError{Code: core.ExitUsage, Err: fmt.Errorf(format, args...)}
}

// ExitWith ends the process silently with a code, 0 for success.
func ExitWith(code int) error {
	if code == core.ExitOK {
		return nil
	}
	return &ExitError{Code: code}
}

// report tells err on stderr, one line for each line of it, and returns the exit code.
func report(stderr io.Writer, err error) int {
	if err == nil {
		return core.ExitOK
	}
	code, silent := core.KindOf(err).ExitCode(), false
	if exit := (*ExitError)(nil); errors.As(err, &exit) {
		code, silent = exit.Code, exit.Err == nil
	}
	if !silent {
		Warn(stderr, err.Error())
		return code
	}
	// What stands beside a silent exit has not been told.
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		for _, part := range joined.Unwrap() {
			report(stderr, part)
		}
	}
	return code
}

// Warn says something to the person at the terminal.
func Warn(stderr io.Writer, text string) {
	for line := range strings.SplitSeq(strings.TrimRight(text, "\n"), "\n") {
		fmt.Fprintf(stderr, "rowel: %s\n", line)
	}
}

// WarnAll says several things.
func WarnAll(stderr io.Writer, texts []string) {
	for _, text := range texts {
		Warn(stderr, text)
	}
}

// TrimPathError leaves out what was done with which file, which stands beside it.
func TrimPathError(err error) error {
	if path := (*fs.PathError)(nil); errors.As(err, &path) {
		return fmt.Errorf("%s: %w", path.Path, path.Err)
	}
	return err
}

// AsInvalid gives an error that has no kind the kind of bad input.
func AsInvalid(err error) error {
	if err == nil || core.KindOf(err) != core.Internal {
		return err
	}
	return core.Errorf(core.Invalid, "%w", err)
}
