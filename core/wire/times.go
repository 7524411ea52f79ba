package wire

import (
	"math"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/rowelhq/rowel/core"
)

// FromTime returns the timestamp of t, or nil for the zero time.
func FromTime(t time.Time) *timestamppb.Timestamp {
	if t.IsZero() {
		return nil
	}
	return timestamppb.New(t)
}

// ToTime returns the time in UTC, the zero time if ts is not set, and an Invalid error
// if it is outside the years 1 to 9999.
func ToTime(ts *timestamppb.Timestamp) (time.Time, error) {
	if ts == nil {
		return time.Time{}, nil
	}
	if err := ts.CheckValid(); err != nil {
		return time.Time{}, core.Errorf(core.Invalid, "time out of range: %w", err)
	}
	return ts.AsTime(), nil
}

// toAnyTime has no range check: X.509 uses the year 9999 for "never expires".
func toAnyTime(ts *timestamppb.Timestamp) time.Time {
	if ts == nil {
		return time.Time{}
	}
	return ts.AsTime()
}

// toOptionalTime treats a time that is out of range as not set.
func toOptionalTime(ts *timestamppb.Timestamp) time.Time {
	at, _ := ToTime(ts)
	return at
}

// fromUnixNano returns 0 for the zero time.
func fromUnixNano(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixNano()
}

func toUnixNano(nanoseconds int64) time.Time {
	if nanoseconds == 0 {
		return time.Time{}
	}
	return toInstant(nanoseconds)
}

func fromInstant(t time.Time) int64         { return t.UnixNano() }
func toInstant(nanoseconds int64) time.Time { return time.Unix(0, nanoseconds).UTC() }

// maxWireSeconds is what a time.Duration holds.
const maxWireSeconds = uint64(1<<63-1) / uint64(time.Second)

func fromTimeLimit(d time.Duration) uint64 { return uint64(d / time.Second) }

func toTimeLimit(seconds uint64) (time.Duration, error) {
	if seconds > maxWireSeconds {
		return 0, core.Errorf(core.Invalid, "time limit of %d seconds is out of range", seconds)
	}
	return time.Duration(seconds) * time.Second, nil
}

// checkTimeLimit refuses a limit that fromTimeLimit would change.
func checkTimeLimit(d time.Duration) error {
	if d < 0 || d%time.Second != 0 {
		return core.Errorf(core.Invalid, "time limit %v is not a number of seconds", d)
	}
	return nil
}

func fromStepTimeLimit(d time.Duration) uint32     { return uint32(d / time.Second) }
func toStepTimeLimit(seconds uint32) time.Duration { return time.Duration(seconds) * time.Second }
func fromNanoseconds(d time.Duration) int64        { return int64(d) }
func toNanoseconds(n int64) time.Duration          { return time.Duration(n) }
func fromSignedMilliseconds(d time.Duration) int64 { return d.Milliseconds() }
func toSignedMilliseconds(n int64) time.Duration   { return time.Duration(n) * time.Millisecond }
func fromInterval(d core.Duration) uint64          { return fromTimeLimit(time.Duration(d)) }
func fromCPUTime(d time.Duration) uint64           { return uint64(d.Microseconds()) }

// toInterval saturates.
func toInterval(seconds uint64) core.Duration {
	return core.Duration(min(seconds, maxWireSeconds)) * core.Duration(time.Second)
}

// toCPUTime saturates so that the sum of user and system time cannot overflow.
func toCPUTime(microseconds uint64) time.Duration {
	return time.Duration(min(microseconds, math.MaxInt64/2/uint64(time.Microsecond))) * time.Microsecond
}

func toMilliseconds(n uint64) time.Duration {
	return time.Duration(min(n, math.MaxInt64/uint64(time.Millisecond))) * time.Millisecond
}

func fromFloatSeconds(d time.Duration) float64 { return d.Seconds() }
func toFloatSeconds(s float64) time.Duration   { return time.Duration(s * float64(time.Second)) }
