package trial

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/wire"
)

// Fault stands for the calls of a policy that failed with one kind and message.
type Fault struct {
	Replayed   bool // it happened in the replay, not in the recording
	Policy     string
	Kind       string
	Message    string
	Trace      string // the stack of the first call; may be empty
	FirstCycle uint64
	Calls      int
}

// maxRunaways is the number of calls without an answer after which a replay with a changed policy stops.
const maxRunaways = 3

func isRunaway(kind string) bool {
	return kind == string(plugin.FaultDeadline) || kind == string(plugin.FaultFuel)
}

// deadline returns the time that the replay of a call may take.
func (r *replayer) deadline(call *wire.RecordedCycle) time.Duration {
	switch {
	case call.GetFault() == string(plugin.FaultDeadline):
		return min(max(time.Duration(call.GetTookNanoseconds()).Round(time.Second), time.Second), time.Minute)
	case r.report.Exact:
		return time.Minute // the call is known to end, and a slower machine must reach the same result
	}
	return min(max(5*time.Second, 10*r.slowestAnswer), time.Minute)
}

func (r *replayer) noteRecordedFault(cycle uint64, call *wire.RecordedCycle) {
	message, trace, _ := strings.Cut(call.GetCause(), "\n")
	r.noteFault(Fault{Policy: wire.ToPluginRef(call.GetPolicy()).String(), Kind: call.GetFault(), Message: message, Trace: trace, FirstCycle: cycle})
}

func (r *replayer) noteReplayedFault(cycle uint64, err error) {
	fault := Fault{Replayed: true, Policy: r.report.Policy.String(), Kind: kindOf(err), Trace: plugin.StackTrace(err), FirstCycle: cycle}
	if known, ok := errors.AsType[*plugin.Fault](err); ok {
		fault.Message = known.Cause.Error()
	}
	if isRunaway(fault.Kind) {
		r.runaways++
	}
	r.noteFault(fault)
}

func (r *replayer) noteFault(fault Fault) {
	at := slices.IndexFunc(r.report.Faults, func(known Fault) bool {
		return known.Replayed == fault.Replayed && known.Policy == fault.Policy && known.Kind == fault.Kind && known.Message == fault.Message
	})
	if at < 0 {
		at, r.report.Faults = len(r.report.Faults), append(r.report.Faults, fault)
	}
	r.report.Faults[at].Calls++
}
