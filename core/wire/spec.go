package wire

import (
	"time"

	"github.com/rowelhq/rowel/core"
)

// FromSpec returns the message of a spec whose time limit is valid.
func FromSpec(s *core.JobSpec) *JobSpec { return setSpec(new(JobSpec), s) }

func setSpec(m *JobSpec, s *core.JobSpec) *JobSpec {
	setJobSpec(m, s)
	origin := s.From()
	m.Command, m.SubmitHost, m.Attached, m.Omitted = origin.Command, origin.Host, origin.Attached, uint32(origin.Omitted)
	m.CommandLine = origin.Line
	return m
}

// ToSpec returns the spec in m, not yet validated beyond what core.JobSpec can hold.
func ToSpec(m *JobSpec) (*core.JobSpec, error) {
	if m == nil {
		return nil, core.Errorf(core.Invalid, "the job has no specification")
	}
	s, err := toJobSpec(m)
	origin := core.Origin{
		Command: m.Command, Host: m.SubmitHost, Line: m.CommandLine, Attached: m.Attached, Omitted: core.Omitted(m.Omitted),
	}
	if err == nil && origin != (core.Origin{}) {
		s.Origin = new(origin)
	}
	return s, err
}

func fromTerms(t *core.Terms) (m *Terms) {
	if t != nil {
		m = new(Terms)
		setTerms(m, t)
	}
	return m
}

// maxWireSeconds is what a time.Duration holds.
const maxWireSeconds = uint64(1<<63-1) / uint64(time.Second)

func fromTimeLimit(d time.Duration) uint64 { return uint64(d / time.Second) }

func toTimeLimit(seconds uint64) (time.Duration, error) {
	if seconds > maxWireSeconds {
		return 0, core.Errorf(core.Invalid, "time limit of %d seconds is out of range", seconds)
	}
	return time.Duration(seconds) * time.Second, nil
}

func fromArray(a *core.ArraySpec) *ArraySpec {
	if a == nil {
		return nil
	}
	return &ArraySpec{
		Indices:     fromIndexSet(a.Indices),
		MaxAtOnce:   a.MaxAtOnce,
		Description: a.Description,
	}
}

func toArray(m *ArraySpec) (*core.ArraySpec, error) {
	if m == nil {
		return nil, nil
	}
	indices, err := toIndexSet(m.Indices)
	if err != nil {
		return nil, err
	}
	return &core.ArraySpec{
		Indices:     indices,
		MaxAtOnce:   m.MaxAtOnce,
		Description: m.Description,
	}, nil
}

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

// FromPayload returns the payload's message.
func FromPayload(p *core.Payload) *Payload {
	return &Payload{Script: p.Script, Argv: p.Argv, Environment: p.Environment}
}

// ToPayload returns the payload in m, an empty one if m is nil.
func ToPayload(m *Payload) *core.Payload {
	return &core.Payload{Script: m.GetScript(), Argv: m.GetArgv(), Environment: m.GetEnvironment()}
}

func fromUnscaled(u *core.Unscaled) *Unscaled {
	if u == nil {
		return nil
	}
	return &Unscaled{CpusPerTask: u.CPUsPerTask, CpusPerNode: u.CPUsPerNode, CpusPerGpu: u.CPUsPerGPU, MemPerCpuMib: u.MemPerCPU}
}

func toUnscaled(m *Unscaled) *core.Unscaled {
	if m == nil {
		return nil
	}
	return &core.Unscaled{CPUsPerTask: m.CpusPerTask, CPUsPerNode: m.CpusPerNode, CPUsPerGPU: m.CpusPerGpu, MemPerCPU: m.MemPerCpuMib}
}
