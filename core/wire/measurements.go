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
	for _, j := range measured.Jobs {
		m.Jobs = append(m.Jobs, &JobMeasurement{
			Job: uint64(j.Job), Attempt: j.Attempt, CpuMilliseconds: j.CPUTime.Milliseconds(), MemoryBytes: j.MemoryBytes,
			Gpu: fromGPUUsage(j.GPU),
		})
	}
	return m
}

// ToMeasurements is the inverse of FromMeasurements, by the clock that says now.
func ToMeasurements(m *Measurements, now time.Time) *core.Measurements {
	if m == nil {
		return nil
	}
	measured := &core.Measurements{At: now.Add(-m.GetAge().AsDuration())}
	for _, j := range m.GetJobs() {
		measured.Jobs = append(measured.Jobs, core.JobMeasurement{
			Job: core.JobID(j.GetJob()), Attempt: j.GetAttempt(),
			CPUTime: time.Duration(j.GetCpuMilliseconds()) * time.Millisecond, MemoryBytes: j.GetMemoryBytes(),
			GPU: toGPUUsage(j.GetGpu()),
		})
	}
	return measured
}

func fromCheckValues(values *core.CheckValues) *CheckValues {
	if values == nil {
		return nil
	}
	m := &CheckValues{Node: values.Node}
	for _, j := range values.Jobs {
		m.Jobs = append(m.Jobs, &JobValues{Job: uint64(j.Job), Attempt: j.Attempt, Values: j.Values})
	}
	return m
}

func toCheckValues(m *CheckValues) *core.CheckValues {
	if m == nil {
		return nil
	}
	values := &core.CheckValues{Node: m.GetNode()}
	for _, j := range m.GetJobs() {
		values.Jobs = append(values.Jobs, core.JobValues{Job: core.JobID(j.GetJob()), Attempt: j.GetAttempt(), Values: j.GetValues()})
	}
	return values
}
