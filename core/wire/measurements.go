package wire

import (
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/rowelhq/rowel/core"
)

// FromMeasurements returns the message of a node's measurements as of now, or nil for nil.
func FromMeasurements(measured *core.Measurements, now time.Time) *Measurements {
	if measured == nil {
		return nil
	}
	m := &Measurements{Age: durationpb.New(now.Sub(measured.At))}
	encodeMeasurements(m, measured)
	return m
}

// ToMeasurements is the inverse of FromMeasurements, by the clock that says now.
func ToMeasurements(m *Measurements, now time.Time) *core.Measurements {
	if m == nil {
		return nil
	}
	measured := &core.Measurements{At: now.Add(-m.GetAge().AsDuration())}
	decodeMeasurements(measured, m)
	return measured
}

// FromCheckReports returns the messages of what checks said, as of now.
func FromCheckReports(reports []core.CheckReport, now time.Time) []*CheckReport {
	messages := make([]*CheckReport, len(reports))
	for i, r := range reports {
		messages[i] = &CheckReport{Age: durationpb.New(now.Sub(r.At)), Took: durationpb.New(r.Took)}
		encodeCheckReport(messages[i], &r)
	}
	return messages
}

// ToCheckReports returns what checks said, by the clock that says now.
func ToCheckReports(messages []*CheckReport, now time.Time) []core.CheckReport {
	var reports []core.CheckReport
	for i, m := range messages {
		reports = append(reports, core.CheckReport{At: now.Add(-m.GetAge().AsDuration()), Took: m.GetTook().AsDuration()})
		decodeCheckReport(&reports[i], m)
	}
	return reports
}
