package wire

import (
	"math"

	"github.com/rowelhq/rowel/core"
)

// FromState returns the state's message; their numbers are the same.
func FromState(s core.JobState) JobState { return JobState(s) }

// ToState returns the state in m, or an Invalid error if this version knows no such
// state or none was given.
func ToState(m JobState) (core.JobState, error) {
	if m < 0 || m > 255 || !core.JobState(m).Known() {
		return 0, core.Errorf(core.Invalid, "job state %d is not known to this version", int32(m))
	}
	return core.JobState(m), nil
}

// toResult is ToState for a field that may be unset.
func toResult(m JobState) (core.JobState, error) {
	if m == 0 {
		return 0, nil
	}
	return ToState(m)
}

func toHold(number uint32) (core.Hold, error) {
	if number > uint32(core.HeldByOperator) {
		return 0, core.Errorf(core.Invalid, "hold %d is not known to this version", number)
	}
	return core.Hold(number), nil
}

func toPluginKind(name string) (core.PluginKind, error) {
	kind := core.PluginKind(name)
	if !kind.Known() {
		return "", core.Errorf(core.Invalid, "kind of plugin %.40q is not known to this version", kind)
	}
	return kind, nil
}

func toUint8(n uint32) uint8          { return uint8(min(n, math.MaxUint8)) }
func toUint16(n uint32) uint16        { return uint16(n) }
func toOmitted(n uint32) core.Omitted { return core.Omitted(n) }
func fromText(text string) string     { return ValidText(text) }

func fromIndexSet(s core.IndexSet) []*IndexRange {
	var ranges []*IndexRange
	for _, r := range s.Ranges() {
		ranges = append(ranges, &IndexRange{First: r.First, Last: r.Last, Step: r.Step})
	}
	return ranges
}

func toIndexSet(messages []*IndexRange) (core.IndexSet, error) {
	var ranges []core.IndexRange
	for _, m := range messages {
		ranges = append(ranges, core.IndexRange{First: m.GetFirst(), Last: m.GetLast(), Step: m.GetStep()})
	}
	return core.NewIndexSet(ranges)
}

func fromPackedShares(packed core.PackedShares) (messages []*NodeShare) {
	for i, share := range packed.Unpack() {
		messages = append(messages, new(NodeShare))
		encodeNodeShare(messages[i], &share)
	}
	return messages
}

func toPackedShares(messages []*NodeShare) core.PackedShares {
	shares := make([]core.Share, len(messages))
	for i, m := range messages {
		decodeNodeShare(&shares[i], m)
	}
	return core.PackShares(shares)
}

// toAnyKind accepts the kinds of a newer controller.
func toAnyKind(kind string) core.PluginKind { return core.PluginKind(kind) }

func fromFuel(fuel int64) uint64 { return uint64(max(fuel, 0)) }
func toFuel(fuel uint64) int64   { return int64(fuel) }
