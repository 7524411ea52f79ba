package plugin

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/tetratelabs/wazero/sys"
)

// FaultKind is a way in which a guest fails. It is a metric's label.
type FaultKind string

// The kinds of fault that the host detects. The scheduler adds its own through Strike.
const (
	FaultStart     FaultKind = "start"     // an instance does not start
	FaultTrap      FaultKind = "trap"      // a panic or a WebAssembly trap
	FaultExit      FaultKind = "exit"      // the guest called exit, with any code
	FaultDeadline  FaultKind = "deadline"  // the call timed out
	FaultFuel      FaultKind = "fuel"      // the call exceeded its fuel limit
	FaultMemory    FaultKind = "memory"    // the guest exceeded its memory limit
	FaultMalformed FaultKind = "malformed" // an invalid response
	FaultOutput    FaultKind = "output"    // a response that is too large
	FaultConfig    FaultKind = "config"    // it rejects a valid configuration, or lacks a grant
	FaultOpen      FaultKind = "open"      // not called, because its circuit breaker is open; not counted
)

// Fault is a guest's failure. It does not affect the controller or later instances.
type Fault struct {
	Kind  FaultKind
	Cause error // includes the guest's last output, if any
}

// faultf returns a fault with a formatted cause.
func faultf(kind FaultKind, format string, args ...any) *Fault {
	return &Fault{Kind: kind, Cause: fmt.Errorf(format, args...)}
}

// Error implements error.
func (f *Fault) Error() string { return fmt.Sprintf("guest fault %s: %v", f.Kind, f.Cause) }

// FaultKind returns the kind, for packages that do not import this one.
func (f *Fault) FaultKind() string { return string(f.Kind) }

// FaultKinds returns the kinds that count toward the circuit breaker.
func FaultKinds() []FaultKind {
	return []FaultKind{
		FaultStart, FaultTrap, FaultExit, FaultDeadline, FaultFuel, FaultMemory,
		FaultMalformed, FaultOutput, FaultConfig,
	}
}

// Unwrap returns the cause.
func (f *Fault) Unwrap() error { return f.Cause }

// faultText returns a fault as one line for users, who cannot read the log.
func faultText(err error) string {
	var fault *Fault
	if errors.As(err, &fault) {
		err = fault.Cause
	}
	return printable(shorten(err.Error()))
}

// classify returns the Fault for a call's error. denied says that the guest hit its memory limit.
func classify(err error, denied bool, limits Limits, lastOutput string) *Fault {
	var exit *sys.ExitError
	switch {
	case errors.Is(err, errDeadline):
		return faultf(FaultDeadline, "timed out after %v", limits.Deadline.Round(time.Millisecond))
	case errors.Is(err, errOutOfFuel):
		return faultf(FaultFuel, "fuel limit of %d units exceeded", limits.Fuel)
	case denied:
		return faultf(FaultMemory, "memory limit of %d MiB exceeded", limits.Memory>>20)
	case errors.As(err, &exit):
		return &Fault{FaultExit, withLastOutput(fmt.Errorf("exited with code %d", exit.ExitCode()), lastOutput)}
	}
	first, _, _ := strings.Cut(err.Error(), "\n") // the rest is a stack of wasm functions
	return &Fault{FaultTrap, withLastOutput(errors.New(first), lastOutput)}
}

func withLastOutput(err error, lastOutput string) error {
	if lastOutput == "" {
		return err
	}
	return fmt.Errorf("%s (%w)", lastOutput, err)
}
