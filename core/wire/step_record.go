package wire

import (
	"math"
	"time"

	"github.com/rowelhq/rowel/core"
)

// FromStep returns the step's message.
func FromStep(s *core.Step) *StepRecord {
	m := &StepRecord{
		Job: uint64(s.Job), Attempt: s.Attempt, Step: uint32(s.ID), JobSubmittedAt: FromTime(s.JobSubmittedAt),
		Name: s.Name, State: FromState(s.State), Message: s.Message,
		Nodes: s.Nodes, NodeCount: s.NodeCount, Tasks: s.Tasks, Cpus: s.CPUs, MemoryMib: s.MemoryMiB, Gpus: s.GPUs,
		TimeLimitSeconds: uint32(s.TimeLimit / time.Second), Shards: s.Shards, Imported: string(s.Imported),
		StartedAt: FromTime(s.StartedAt), EndedAt: FromTime(s.EndedAt), ExitCode: s.ExitCode, Signal: s.Signal,
	}
	if u := s.Usage; u != (core.StepUsage{}) {
		m.Usage = &StepUsage{
			UserMicroseconds: uint64(u.UserTime.Microseconds()), SystemMicroseconds: uint64(u.SystemTime.Microseconds()),
			MaxRss: u.MaxRSS, MaxRssTask: u.MaxRSSTask, MaxRssNode: u.MaxRSSNode, TotalRss: u.TotalRSS, Tasks: u.Tasks,
			GpuMemory: FromTaskUsage(u.GPUMemory), GpuUtilization: FromTaskUsage(u.GPUUtilization),
		}
	}
	return m
}

// ToStep returns the step in m, or an Invalid error for an unknown state or a time out of range.
func ToStep(m *StepRecord) (s core.Step, err error) {
	u := m.GetUsage()
	s = core.Step{
		StepKey: core.StepKey{Job: core.JobID(m.GetJob()), Attempt: m.GetAttempt(), ID: core.StepID(m.GetStep())},
		Name:    m.GetName(), Message: m.GetMessage(),
		Nodes: m.GetNodes(), NodeCount: m.GetNodeCount(), Tasks: m.GetTasks(),
		CPUs: m.GetCpus(), MemoryMiB: m.GetMemoryMib(), GPUs: m.GetGpus(), Shards: m.GetShards(),
		TimeLimit: time.Duration(m.GetTimeLimitSeconds()) * time.Second,
		ExitCode:  m.GetExitCode(), Signal: m.GetSignal(), Imported: core.Columns(m.GetImported()),
		Usage: core.StepUsage{
			UserTime: toCPUTime(u.GetUserMicroseconds()), SystemTime: toCPUTime(u.GetSystemMicroseconds()),
			MaxRSS: u.GetMaxRss(), MaxRSSTask: u.GetMaxRssTask(), MaxRSSNode: u.GetMaxRssNode(),
			TotalRSS: u.GetTotalRss(), Tasks: u.GetTasks(),
			GPUMemory: ToTaskUsage(u.GetGpuMemory()), GPUUtilization: ToTaskUsage(u.GetGpuUtilization()),
		},
	}
	if s.State, err = ToState(m.GetState()); err != nil {
		return s, err
	}
	if s.JobSubmittedAt, err = ToTime(m.GetJobSubmittedAt()); err != nil {
		return s, err
	}
	if s.StartedAt, err = ToTime(m.GetStartedAt()); err != nil {
		return s, err
	}
	s.EndedAt, err = ToTime(m.GetEndedAt())
	return s, err
}

// toCPUTime saturates so that the sum of user and system time cannot overflow.
func toCPUTime(microseconds uint64) time.Duration {
	return time.Duration(min(microseconds, math.MaxInt64/2/uint64(time.Microsecond))) * time.Microsecond
}

// FromSteps returns the steps' messages in order.
func FromSteps(steps []core.Step) []*StepRecord { return convertByPointer(steps, FromStep) }

// ToSteps returns the steps in order, or the first error of ToStep.
func ToSteps(messages []*StepRecord) ([]core.Step, error) { return parseAll(messages, ToStep) }

// FromStepBatch returns the batch's message.
func FromStepBatch(b core.StepBatch) *StepBatch {
	return &StepBatch{Index: b.Index, Steps: FromSteps(b.Steps)}
}

// ToStepBatch returns the batch in m, or the first error of ToStep.
func ToStepBatch(m *StepBatch) (core.StepBatch, error) {
	steps, err := ToSteps(m.GetSteps())
	return core.StepBatch{Index: m.GetIndex(), Steps: steps}, err
}
