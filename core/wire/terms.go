package wire

import (
	"time"

	"github.com/rowelhq/rowel/core"
)

func fromTerms(t *core.Terms) *Terms {
	if t == nil {
		return nil
	}
	m := &Terms{
		Constraint:     t.Constraint,
		NodeList:       t.NodeList,
		Exclude:        t.Exclude,
		Reservation:    t.Reservation,
		Licenses:       string(t.Licenses),
		GresPerTask:    string(t.GresPerTask),
		GresPerJob:     string(t.GresPerJob),
		CpusPerGpu:     t.CPUsPerGPU,
		MemPerGpuMib:   t.MemPerGPU,
		TasksPerNode:   t.TasksPerNode,
		Begin:          FromTime(t.Begin),
		End:            FromTime(t.End),
		MinTimeSeconds: uint64(t.MinTime / time.Second),
		AnyOf:          t.AnyOf,
		EndIfInvalid:   t.EndIfInvalid,
		Signal:         t.Signal,
		NoticeSeconds:  uint64(t.Notice / time.Second),
		ToScript:       t.ToScript,
		MailOn:         t.MailOn,
		MailTo:         t.MailTo,
		Append:         t.Append,
		Priority:       t.Priority,
		Input:          t.Input,
		Partitions:     t.Partitions,
		Prefer:         t.Prefer,
		CpusPerNode:    t.CPUsPerNode,
		Overcommit:     t.Overcommit,
		Wckey:          t.WCKey,
		TmpMib:         t.TmpMiB,
		Contiguous:     t.Contiguous,
		Spread:         t.Spread,
		NoKill:         t.NoKill,
		Hints:          t.Hints,
		ExclusiveUser:  t.ExclusiveUser,
	}
	if l := t.Layout; l != (core.CPULayout{}) {
		m.Layout = &CPULayout{
			ThreadsPerCore: l.ThreadsPerCore, Sockets: l.Sockets, CoresPerSocket: l.CoresPerSocket,
			TasksPerSocket: l.TasksPerSocket, IgnoreGpus: l.IgnoreGPUs,
		}
	}
	for _, d := range t.Dependencies {
		m.Dependencies = append(m.Dependencies, fromDependency(d))
	}
	return m
}

func toTerms(m *Terms) (*core.Terms, error) {
	if m == nil {
		return nil, nil
	}
	t := &core.Terms{
		Constraint:   m.Constraint,
		NodeList:     m.NodeList,
		Exclude:      m.Exclude,
		Reservation:  m.Reservation,
		Licenses:     core.Gres(m.Licenses),
		GresPerTask:  core.Gres(m.GresPerTask),
		GresPerJob:   core.Gres(m.GresPerJob),
		CPUsPerGPU:   m.CpusPerGpu,
		MemPerGPU:    m.MemPerGpuMib,
		TasksPerNode: m.TasksPerNode,
		AnyOf:        m.AnyOf,
		EndIfInvalid: m.EndIfInvalid,
		Signal:       m.Signal,
		ToScript:     m.ToScript,
		MailOn:       m.MailOn,
		MailTo:       m.MailTo,
		Append:       m.Append,
		Priority:     m.Priority,
		Input:        m.Input,
		Partitions:   m.Partitions,
		Prefer:       m.Prefer,
		CPUsPerNode:  m.CpusPerNode,
		Overcommit:   m.Overcommit,
		WCKey:        m.Wckey,
		TmpMiB:       m.TmpMib,
		Contiguous:   m.Contiguous,
		Spread:       m.Spread,
		NoKill:       m.NoKill,
		Hints:        m.Hints,

		ExclusiveUser: m.ExclusiveUser,
	}
	if l := m.Layout; l != nil {
		t.Layout = core.CPULayout{
			ThreadsPerCore: l.ThreadsPerCore, Sockets: l.Sockets, CoresPerSocket: l.CoresPerSocket,
			TasksPerSocket: l.TasksPerSocket, IgnoreGPUs: l.IgnoreGpus,
		}
	}
	for _, d := range m.Dependencies {
		dependency, err := toDependency(d)
		if err != nil {
			return nil, err
		}
		t.Dependencies = append(t.Dependencies, dependency)
	}
	var err error
	for _, d := range []struct {
		to      *time.Duration
		seconds uint64
	}{{&t.MinTime, m.MinTimeSeconds}, {&t.Notice, m.NoticeSeconds}} {
		if *d.to, err = toTimeLimit(d.seconds); err != nil {
			return nil, err
		}
	}
	if t.Begin, err = ToTime(m.Begin); err != nil {
		return nil, err
	}
	t.End, err = ToTime(m.End)
	return t, err
}

func fromDependency(d core.Dependency) *Dependency {
	return &Dependency{Kind: d.Kind, On: FromJobRef(d.On), DelaySeconds: uint64(d.Delay / time.Second)}
}

func toDependency(m *Dependency) (core.Dependency, error) {
	delay, err := toTimeLimit(m.GetDelaySeconds())
	return core.Dependency{Kind: m.GetKind(), On: ToJobRef(m.GetOn()), Delay: delay}, err
}

func fromAwaits(a *core.Awaits) *Awaits {
	if a == nil {
		return nil
	}
	m := &Awaits{Never: a.Never}
	for _, awaited := range a.List {
		m.List = append(m.List, &Awaited{Dependency: fromDependency(awaited.Dependency), From: FromTime(awaited.From)})
	}
	return m
}

func toAwaits(m *Awaits) (*core.Awaits, error) {
	if m == nil {
		return nil, nil
	}
	a := &core.Awaits{Never: m.Never}
	for _, awaited := range m.List {
		dependency, err := toDependency(awaited.GetDependency())
		if err != nil {
			return nil, err
		}
		from, err := ToTime(awaited.GetFrom())
		if err != nil {
			return nil, err
		}
		a.List = append(a.List, core.Awaited{Dependency: dependency, From: from})
	}
	return a, nil
}
