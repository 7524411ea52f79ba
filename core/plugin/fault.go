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

// The kinds of fault that the host sees. The scheduler adds its own through Strike.
const (
	FaultStart     FaultKind = "start"     // an instance does not start
	FaultTrap      FaultKind = "trap"      // a panic, or an instruction that cannot go on
	FaultExit      FaultKind = "exit"      // the guest ended itself, with whatever code
	FaultDeadline  FaultKind = "deadline"  // no answer in time
	FaultFuel      FaultKind = "fuel"      // no answer within so much work
	FaultMemory    FaultKind = "memory"    // died of asking for more than its limit
	FaultMalformed FaultKind = "malformed" // an answer that is none
	FaultOutput    FaultKind = "output"    // an answer that is too large
	FaultConfig    FaultKind = "config"    // it refuses a configuration that its schema allows, or lacks a grant
	FaultOpen      FaultKind = "open"      // not asked, because its circuit is open; no strike
)

// Fault is a guest's failure: not the controller's, and over once its instance is gone.
type Fault struct {
	Kind  FaultKind
	Cause error // with the guest's last words, where it left any
}

// Error implements error.
func (f *Fault) Error() string { return fmt.Sprintf("guest fault %s: %v", f.Kind, f.Cause) }

// FaultKind returns the kind, for who knows faults by this method only.
func (f *Fault) FaultKind() string { return string(f.Kind) }

// FaultKinds returns the kinds that are strikes.
func FaultKinds() []FaultKind {
	return []FaultKind{
		FaultStart, FaultTrap, FaultExit, FaultDeadline, FaultFuel, FaultMemory, FaultMalformed, FaultOutput, FaultConfig,
	}
}

// Unwrap returns the cause.
func (f *Fault) Unwrap() error { return f.Cause }

// faultText is what a fault says in one line, for people who are not at the log.
func faultText(err error) string {
	var fault *Fault
	if errors.As(err, &fault) {
		err = fault.Cause
	}
	return printable(shorten(err.Error()))
}

// classify turns the error of a call into the fault that it is.
func classify(err error, denied bool, limits Limits, words string) *Fault {
	var exit *sys.ExitError
	switch {
	case errors.Is(err, errDeadline):
		return &Fault{FaultDeadline, fmt.Errorf("timed out after %v", limits.Deadline.Round(time.Millisecond))}
	case errors.Is(err, errOutOfFuel):
		return &Fault{FaultFuel, fmt.Errorf("fuel limit of %d units exceeded", limits.Fuel)}
	case denied:
		return &Fault{FaultMemory, fmt.Errorf("memory limit of %d MiB exceeded", limits.Memory>>20)}
	case errors.As(err, &exit):
		return &Fault{FaultExit, withLastOutput(fmt.Errorf("exited with code %d", exit.ExitCode()), words)}
	}
	first, _, _ := strings.Cut(err.Error(), "\n") // the rest is a stack of wasm functions
	return &Fault{FaultTrap, withLastOutput(errors.New(first), words)}
}

func withLastOutput(err error, words string) error {
	if words == "" {
		return err
	}
	return fmt.Errorf("%s (%w)", words, err)
}
