package wire

import (
	"time"

	"github.com/rowelhq/rowel/core"
)

// fromControlCommand returns the message of a command about a selection of jobs, nil for
// any other.
func fromControlCommand(command core.Command) (*Command, error) {
	switch c := command.(type) {
	case core.CancelJobs:
		filter, err := FromJobFilter(&c.Filter)
		return &Command{Kind: &Command_CancelJobs{&CancelJobs{
			Refs: FromJobRefs(c.Refs), By: c.By, Filter: filter, Owner: c.Owner,
		}}}, err
	case core.HoldJobs:
		jobs, err := FromJobSelection(&c.JobSelection)
		return &Command{Kind: &Command_HoldJobs{&HoldJobs{Jobs: jobs, Hold: uint32(c.Hold), By: c.By}}}, err
	case core.ReleaseJobs:
		jobs, err := FromJobSelection(&c.JobSelection)
		return &Command{Kind: &Command_ReleaseJobs{&ReleaseJobs{Jobs: jobs, By: c.By}}}, err
	case core.RequeueJobs:
		jobs, err := FromJobSelection(&c.JobSelection)
		return &Command{Kind: &Command_RequeueJobs{&RequeueJobs{
			Jobs: jobs, Hold: uint32(c.Hold), By: c.By, Finished: c.Finished,
		}}}, err
	case core.SuspendJobs:
		jobs, err := FromJobSelection(&c.JobSelection)
		return &Command{Kind: &Command_SuspendJobs{&SuspendJobs{Jobs: jobs, By: c.By}}}, err
	case core.ResumeJobs:
		jobs, err := FromJobSelection(&c.JobSelection)
		return &Command{Kind: &Command_ResumeJobs{&ResumeJobs{Jobs: jobs, By: c.By}}}, err
	case core.UpdateJobs:
		jobs, err := FromJobSelection(&c.JobSelection)
		if err != nil {
			return nil, err
		}
		changes, err := FromJobChanges(&c.Changes)
		return &Command{Kind: &Command_UpdateJobs{&UpdateJobs{Jobs: jobs, Changes: changes, By: c.By, Size: fromJobSize(c.Size), Running: c.Running, State: fromStateChanges(c.State)}}}, err
	}
	return nil, nil
}

// toControlCommand returns the command about a selection of jobs in message, nil for any
// other.
func toControlCommand(message *Command) (core.Command, error) {
	switch kind := message.GetKind().(type) {
	case *Command_CancelJobs:
		m := kind.CancelJobs
		jobs, err := ToJobSelection(&JobSelection{Refs: m.GetRefs(), Filter: m.GetFilter(), Owner: m.Owner})
		return core.CancelJobs{JobSelection: jobs, By: m.GetBy()}, err
	case *Command_HoldJobs:
		jobs, err := ToJobSelection(kind.HoldJobs.GetJobs())
		if err != nil {
			return nil, err
		}
		hold, err := toHold(kind.HoldJobs.GetHold())
		return core.HoldJobs{JobSelection: jobs, Hold: hold, By: kind.HoldJobs.GetBy()}, err
	case *Command_ReleaseJobs:
		jobs, err := ToJobSelection(kind.ReleaseJobs.GetJobs())
		return core.ReleaseJobs{JobSelection: jobs, By: kind.ReleaseJobs.GetBy()}, err
	case *Command_RequeueJobs:
		jobs, err := ToJobSelection(kind.RequeueJobs.GetJobs())
		if err != nil {
			return nil, err
		}
		hold, err := toHold(kind.RequeueJobs.GetHold())
		return core.RequeueJobs{
			JobSelection: jobs, Hold: hold, By: kind.RequeueJobs.GetBy(), Finished: kind.RequeueJobs.GetFinished(),
		}, err
	case *Command_SuspendJobs:
		jobs, err := ToJobSelection(kind.SuspendJobs.GetJobs())
		return core.SuspendJobs{JobSelection: jobs, By: kind.SuspendJobs.GetBy()}, err
	case *Command_ResumeJobs:
		jobs, err := ToJobSelection(kind.ResumeJobs.GetJobs())
		return core.ResumeJobs{JobSelection: jobs, By: kind.ResumeJobs.GetBy()}, err
	case *Command_UpdateJobs:
		jobs, err := ToJobSelection(kind.UpdateJobs.GetJobs())
		if err != nil {
			return nil, err
		}
		changes, err := ToJobChanges(kind.UpdateJobs.GetChanges())
		size := toJobSize(kind.UpdateJobs.GetSize())
		return core.UpdateJobs{JobSelection: jobs, Changes: changes, By: kind.UpdateJobs.GetBy(), Size: size, Running: kind.UpdateJobs.GetRunning(), State: toStateChanges(kind.UpdateJobs.GetState())}, err
	}
	return nil, nil
}

// FromJobSelection returns the selection's message, or an Invalid error if it names a
// state that does not exist.
func FromJobSelection(s *core.JobSelection) (*JobSelection, error) {
	filter, err := FromJobFilter(&s.Filter)
	return &JobSelection{Refs: FromJobRefs(s.Refs), Filter: filter, Owner: s.Owner}, err
}

// ToJobSelection returns the selection in m, or an Invalid error if it names a state that
// this version does not know.
func ToJobSelection(m *JobSelection) (core.JobSelection, error) {
	filter, err := ToJobFilter(m.GetFilter())
	selection := core.JobSelection{Refs: ToJobRefs(m.GetRefs()), Filter: filter}
	if m != nil {
		selection.Owner = m.Owner
	}
	return selection, err
}

// FromJobFilter returns the filter's message, nil if every job passes, or an Invalid
// error if it names a state that does not exist.
func FromJobFilter(f *core.JobFilter) (*JobFilter, error) {
	if f.Empty() {
		return nil, nil
	}
	m := &JobFilter{
		Users: f.Users, Names: f.Names, Partitions: f.Partitions,
		Accounts: f.Accounts, Qos: f.QOS, Nodes: f.Nodes, Reservations: f.Reservations,
	}
	for _, s := range f.States {
		if !s.Known() {
			return nil, core.Errorf(core.Invalid, "unknown job state %d", s)
		}
		m.States = append(m.States, FromState(s))
	}
	return m, nil
}

// ToJobFilter returns the filter in m, or an Invalid error if it names a state that this
// version does not know.
func ToJobFilter(m *JobFilter) (core.JobFilter, error) {
	states, err := parseAll(m.GetStates(), ToState)
	if err != nil {
		return core.JobFilter{}, err
	}
	return core.JobFilter{
		Users: m.GetUsers(), Names: m.GetNames(), Partitions: m.GetPartitions(), States: states,
		Accounts: m.GetAccounts(), QOS: m.GetQos(), Nodes: m.GetNodes(), Reservations: m.GetReservations(),
	}, nil
}

// FromJobChanges returns the changes' message, or an Invalid error if the time limit is
// not a number of seconds.
func FromJobChanges(c *core.JobChanges) (*JobChanges, error) {
	m := &JobChanges{
		Name: c.Name, Comment: c.Comment, Partition: c.Partition, Nice: c.Nice, Priority: c.Priority, MaxAtOnce: c.MaxAtOnce,
		Account: c.Account, Qos: c.QOS, Constraint: c.Constraint, NodeList: c.NodeList, Exclude: c.Exclude,
		BeginUnixNano: fromNano(c.Begin), EndUnixNano: fromNano(c.End), Reservation: c.Reservation,
		Requeue: c.Requeue, Output: c.Output, Error: c.Error, MailTo: c.MailTo, Groups: c.Groups,
		AdminComment: c.AdminComment, MinTimeSeconds: c.MinTimeSeconds, EvenShares: c.EvenShares, Size: fromSizeChanges(&c.Size),
	}
	if c.Dependencies != nil {
		m.Dependencies = &Dependencies{List: fromDependencies(c.Dependencies.List), AnyOf: c.Dependencies.AnyOf}
	}
	if c.TimeLimit != nil {
		if *c.TimeLimit < 0 || *c.TimeLimit%time.Second != 0 {
			return nil, core.Errorf(core.Invalid, "time limit %v is not a number of seconds", *c.TimeLimit)
		}
		m.TimeLimitSeconds = new(fromTimeLimit(*c.TimeLimit))
	}
	return m, nil
}

// ToJobChanges returns the changes in m, or an Invalid error if the time limit is out of
// range.
func ToJobChanges(m *JobChanges) (core.JobChanges, error) {
	if m == nil {
		return core.JobChanges{}, nil
	}
	c := core.JobChanges{
		Name: m.Name, Comment: m.Comment, Partition: m.Partition, Nice: m.Nice, Priority: m.Priority, MaxAtOnce: m.MaxAtOnce,
		Account: m.Account, QOS: m.Qos, Constraint: m.Constraint, NodeList: m.NodeList, Exclude: m.Exclude,
		Begin: toNano(m.BeginUnixNano), End: toNano(m.EndUnixNano), Reservation: m.Reservation,
		Requeue: m.Requeue, Output: m.Output, Error: m.Error, MailTo: m.MailTo, Groups: m.Groups,
		AdminComment: m.AdminComment, MinTimeSeconds: m.MinTimeSeconds, EvenShares: m.EvenShares, Size: toSizeChanges(m.Size),
	}
	if m.Dependencies != nil {
		list, err := toDependencies(m.Dependencies.List)
		if err != nil {
			return core.JobChanges{}, err
		}
		c.Dependencies = &core.Dependencies{List: list, AnyOf: m.Dependencies.AnyOf}
	}
	if m.TimeLimitSeconds != nil {
		limit, err := toTimeLimit(*m.TimeLimitSeconds)
		if err != nil {
			return core.JobChanges{}, err
		}
		c.TimeLimit = &limit
	}
	return c, nil
}

func fromSizeChanges(c *core.SizeChanges) *SizeChanges {
	if *c == (core.SizeChanges{}) {
		return nil
	}
	return &SizeChanges{
		Nodes: c.Nodes, MaxNodes: c.MaxNodes, Tasks: c.Tasks, Cpus: c.CPUs,
		CpusPerTask: c.CPUsPerTask, TasksPerNode: c.TasksPerNode, CpusPerNode: c.CPUsPerNode, MemoryMib: c.MemoryMiB,
		MemPerCpuMib: c.MemPerCPU, Gres: (*string)(c.Gres), GresPerJob: (*string)(c.GresPerJob), GresPerTask: (*string)(c.GresPerTask),
		Licenses: (*string)(c.Licenses),
	}
}

func toSizeChanges(m *SizeChanges) core.SizeChanges {
	if m == nil {
		return core.SizeChanges{}
	}
	return core.SizeChanges{
		Nodes: m.Nodes, MaxNodes: m.MaxNodes, Tasks: m.Tasks, CPUs: m.Cpus,
		CPUsPerTask: m.CpusPerTask, TasksPerNode: m.TasksPerNode, CPUsPerNode: m.CpusPerNode, MemoryMiB: m.MemoryMib,
		MemPerCPU: m.MemPerCpuMib, Gres: (*core.Gres)(m.Gres), GresPerJob: (*core.Gres)(m.GresPerJob), GresPerTask: (*core.Gres)(m.GresPerTask),
		Licenses: (*core.Gres)(m.Licenses),
	}
}

func fromJobSize(s *core.JobSize) *JobSize {
	if s == nil {
		return nil
	}
	return &JobSize{
		Nodes: s.Nodes, MaxNodes: s.MaxNodes, Tasks: s.Tasks, CpusPerTask: s.CPUsPerTask,
		MemoryMib: s.MemoryMiB, MemPerCpuMib: s.MemPerCPU, MemPerGpuMib: s.MemPerGPU,
		TasksPerNode: s.TasksPerNode, CpusPerNode: s.CPUsPerNode, CpusPerGpu: s.CPUsPerGPU, Exclusive: s.Exclusive,
		Gres: string(s.Gres), GresPerTask: string(s.GresPerTask), GresPerJob: string(s.GresPerJob),
		Licenses: string(s.Licenses),
	}
}

func toJobSize(m *JobSize) *core.JobSize {
	if m == nil {
		return nil
	}
	return &core.JobSize{
		Nodes: m.Nodes, MaxNodes: m.MaxNodes, Tasks: m.Tasks, CPUsPerTask: m.CpusPerTask,
		MemoryMiB: m.MemoryMib, MemPerCPU: m.MemPerCpuMib, MemPerGPU: m.MemPerGpuMib,
		TasksPerNode: m.TasksPerNode, CPUsPerNode: m.CpusPerNode, CPUsPerGPU: m.CpusPerGpu, Exclusive: m.Exclusive,
		Gres: core.Gres(m.Gres), GresPerTask: core.Gres(m.GresPerTask), GresPerJob: core.Gres(m.GresPerJob),
		Licenses: core.Gres(m.Licenses),
	}
}

// fromNano returns a time that is set, the zero time as 0.
func fromNano(at *time.Time) *int64 {
	if at == nil {
		return nil
	}
	return new(toUnixNano(*at))
}

func toNano(nano *int64) *time.Time {
	if nano == nil {
		return nil
	}
	return new(fromUnixNano(*nano))
}
