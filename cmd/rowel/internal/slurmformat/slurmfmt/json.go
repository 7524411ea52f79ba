package slurmfmt

import (
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
)

// Object is a JSON object.
type Object = map[string]any

// OptionalNumber is Slurm's JSON form of a number that may be unset or infinite.
type OptionalNumber struct {
	Set      bool `json:"set"`
	Infinite bool `json:"infinite"`
	Number   any  `json:"number"`
}

type numeric interface {
	~int | ~int32 | ~int64 | ~uint32 | ~uint64 | ~float64
}

// Number returns a number that is set.
func Number[N numeric](n N) OptionalNumber { return OptionalNumber{Set: true, Number: n} }

// Unset returns a number that has no value.
func Unset() OptionalNumber { return OptionalNumber{Number: 0} }

// Infinite returns a number without a bound.
func Infinite() OptionalNumber { return OptionalNumber{Infinite: true, Number: 0} }

// NumberOr returns n, or zero if n is 0.
func NumberOr[N numeric](n N, zero OptionalNumber) OptionalNumber {
	if n == 0 {
		return zero
	}
	return Number(n)
}

// Timestamp returns t in Unix seconds, and 0 for the zero time.
func Timestamp(t time.Time) OptionalNumber {
	if t.IsZero() {
		return Number(0)
	}
	return Number(t.Unix())
}

// Limit returns a time limit in minutes, rounded up.
func Limit(d time.Duration) OptionalNumber {
	return NumberOr(int64((d+time.Minute-1)/time.Minute), Infinite())
}

// ExitCode returns the exit status of a job or step.
func ExitCode(state core.JobState, code, signal int32) Object {
	status, returned, signalled := "SUCCESS", Number(code), Unset()
	switch {
	case signal != 0:
		status, returned, signalled = "SIGNALED", Unset(), Number(signal)
	case code != 0, state == core.JobFailed:
		status = "ERROR"
	}
	name := strings.TrimPrefix(unix.SignalName(unix.Signal(signal)), "SIG")
	if name == "" && signal != 0 {
		name = strconv.Itoa(int(signal))
	}
	return Object{"status": []string{status}, "return_code": returned, "signal": Object{"id": signalled, "name": name}}
}

// List splits a comma-separated list. The result is never nil.
func List(text string) []string {
	if text == "" {
		return []string{}
	}
	return strings.Split(text, ",")
}

// Release returns the member "slurm" of a document's meta.
func Release(release, cluster string) Object {
	parts := strings.Split(release, ".")
	return Object{
		"version": Object{"major": parts[0], "minor": parts[1], "micro": parts[2]}, "release": release, "cluster": cluster,
	}
}
