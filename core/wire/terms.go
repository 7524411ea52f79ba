package wire

import "github.com/rowelhq/rowel/core"

func fromLayout(l core.CPULayout) *CPULayout {
	if l == (core.CPULayout{}) {
		return nil
	}
	return &CPULayout{
		ThreadsPerCore: l.ThreadsPerCore, Sockets: l.Sockets, CoresPerSocket: l.CoresPerSocket,
		TasksPerSocket: l.TasksPerSocket, IgnoreGpus: l.IgnoreGPUs, WholeCores: l.WholeCores, IdleThreadMemory: l.IdleThreadMemory,
	}
}

func toLayout(m *CPULayout) core.CPULayout {
	return core.CPULayout{
		ThreadsPerCore: m.GetThreadsPerCore(), Sockets: m.GetSockets(), CoresPerSocket: m.GetCoresPerSocket(),
		TasksPerSocket: m.GetTasksPerSocket(), IgnoreGPUs: m.GetIgnoreGpus(), WholeCores: m.GetWholeCores(),
		IdleThreadMemory: m.GetIdleThreadMemory(),
	}
}

func fromDependencies(list []core.Dependency) []*Dependency { return convertAll(list, fromDependency) }

func toDependencies(list []*Dependency) ([]core.Dependency, error) {
	return parseAll(list, toDependency)
}

func fromDependency(d core.Dependency) *Dependency {
	return &Dependency{Kind: d.Kind, On: FromJobRef(d.On), DelaySeconds: fromTimeLimit(d.Delay)}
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
