package rpc

import (
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// FromPluginStatuses applies FromPluginStatus to a list.
func FromPluginStatuses(statuses []core.PluginStatus) []*wire.PluginStanding {
	var messages []*wire.PluginStanding
	for _, s := range statuses {
		messages = append(messages, FromPluginStatus(s))
	}
	return messages
}

// FromPluginStatus converts a plugin's status to its message.
func FromPluginStatus(s core.PluginStatus) *wire.PluginStanding {
	m := &wire.PluginStanding{
		Plugin: wire.FromPluginRef(s.PluginRef), Kind: string(s.Kind), Slot: s.Slot, State: string(s.State),
		Sha256: s.SHA256,
		Calls:  s.Calls, Strikes: s.Strikes, LastFault: s.Fault, Index: s.Index,
		LastCallSeconds: s.Last.Seconds(), LastFuel: uint64(max(s.Fuel, 0)),
	}
	if !s.FaultAt.IsZero() {
		m.LastFaultAt = timestamppb.New(s.FaultAt)
	}
	return m
}

// ToPluginStatus converts a message to a plugin's status.
func ToPluginStatus(m *wire.PluginStanding) core.PluginStatus {
	s := core.PluginStatus{
		PluginRef: wire.ToPluginRef(m.GetPlugin()), Kind: core.PluginKind(m.GetKind()), Slot: m.GetSlot(),
		Index:  m.GetIndex(),
		SHA256: m.GetSha256(), State: core.PluginState(m.GetState()),
		Calls: m.GetCalls(), Strikes: m.GetStrikes(),
		Fault: m.GetLastFault(), Last: time.Duration(m.GetLastCallSeconds() * float64(time.Second)), Fuel: int64(m.GetLastFuel()),
	}
	if m.GetLastFaultAt() != nil {
		s.FaultAt = m.GetLastFaultAt().AsTime()
	}
	return s
}

// FromShadowReport converts a shadow report to its message.
func FromShadowReport(r core.ShadowReport) *wire.ReportShadowResponse {
	if r.Policy.Name == "" {
		return &wire.ReportShadowResponse{}
	}
	side := func(s core.PolicyStats) *wire.ShadowSide {
		return &wire.ShadowSide{Busy: s.Busy, TookSeconds: s.Took.Seconds(), Fuel: s.Fuel, WaitedSeconds: s.Waited.Seconds()}
	}
	return &wire.ReportShadowResponse{
		Plugin: wire.FromPluginRef(r.Policy), Since: wire.FromTime(r.Since),
		Cycles: r.Cycles, Skipped: r.Skipped, Faults: r.Faults, LastFault: r.LastFault,
		SameJobs: r.SameJobs, SameNodes: r.SameNodes, Same: r.Same,
		Earlier: r.Earlier, EarlierBySeconds: r.EarlierBy.Seconds(),
		Later: r.Later, Unjudged: r.Unjudged, Ahead: r.Ahead,
		Deciding: side(r.Deciding), Shadow: side(r.Shadow),
	}
}

// ToShadowReport converts a message to a shadow report.
func ToShadowReport(m *wire.ReportShadowResponse) (core.ShadowReport, error) {
	since, err := wire.ToTime(m.GetSince())
	if err != nil {
		return core.ShadowReport{}, err
	}
	side := func(s *wire.ShadowSide) core.PolicyStats {
		return core.PolicyStats{Busy: s.GetBusy(), Took: seconds(s.GetTookSeconds()), Fuel: s.GetFuel(), Waited: seconds(s.GetWaitedSeconds())}
	}
	return core.ShadowReport{
		Policy: wire.ToPluginRef(m.GetPlugin()), Since: since,
		Cycles: m.GetCycles(), Skipped: m.GetSkipped(), Faults: m.GetFaults(), LastFault: m.GetLastFault(),
		SameJobs: m.GetSameJobs(), SameNodes: m.GetSameNodes(), Same: m.GetSame(),
		Earlier: m.GetEarlier(), EarlierBy: seconds(m.GetEarlierBySeconds()),
		Later: m.GetLater(), Unjudged: m.GetUnjudged(), Ahead: m.GetAhead(),
		Deciding: side(m.GetDeciding()), Shadow: side(m.GetShadow()),
	}, nil
}

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

// FromJobIDs converts job IDs to their wire type.
func FromJobIDs(from []core.JobID) []uint64 {
	to := make([]uint64, len(from))
	for i, id := range from {
		to[i] = uint64(id)
	}
	return to
}
