package state

import (
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// admitted lets a spec into its partition. Of several partitions it keeps those that take it, the
// first as its own; one that does not exist is an error beside any other.
func (e *entry) admitted(spec *core.JobSpec) (*cluster.Class, error) {
	if spec.On().Partitions == "" {
		class := e.classes.Of(e.rules, spec)
		return class, class.Admit(spec)
	}
	var admitted []string
	var chosen core.JobSpec
	var refused error
	for _, name := range spec.Partitions() {
		if _, err := e.rules.Partition(name); err != nil {
			return e.classes.Of(e.rules, spec), err
		}
		as := *spec
		as.Partition = name
		switch err := e.classes.Of(e.rules, &as).Admit(&as); {
		case err != nil && refused == nil:
			refused = err
		case err == nil && len(admitted) == 0:
			chosen = as
			fallthrough
		case err == nil:
			admitted = append(admitted, name)
		}
	}
	if len(admitted) == 0 {
		return e.classes.Of(e.rules, spec), refused
	}
	terms := *chosen.Terms
	if terms.Partitions = ""; len(admitted) > 1 {
		terms.Partitions = strings.Join(admitted, ",")
	}
	chosen.Terms = &terms
	*spec = chosen
	return e.classes.Of(e.rules, spec), nil
}

// adapt gives a pending record what a start has chosen of what it leaves open: one of its
// partitions, a time limit from its shortest on. What it returns gives the record back what it asks for,
// once the start is done or refused, unless the record is what started.
func (e *entry) adapt(start core.Start) (undo func(), err error) {
	job := e.job(start.Job)
	if job == nil || job.State != core.JobPending ||
		start.Partition == "" && start.TimeLimit == 0 && e.rules.LimitInReservation(job.Spec, e.at) == job.Spec.TimeLimit {
		return func() {}, nil
	}
	asked := job.Spec
	next := *asked
	if start.Partition != "" {
		next.Partition = start.Partition
	}
	if start.TimeLimit > 0 {
		next.TimeLimit = start.TimeLimit
	}
	shortest := asked.On().MinTime
	switch {
	case !slices.Contains(asked.Partitions(), next.Partition):
		return func() {}, core.Refuse(core.Invalid, "plan_partition_invalid", job.DisplayID(), next.Partition)
	case start.TimeLimit > 0 && (shortest == 0 || start.TimeLimit < shortest || asked.TimeLimit != core.Unlimited && start.TimeLimit > asked.TimeLimit):
		return func() {}, core.Refuse(core.Invalid, "plan_time_limit_invalid", job.DisplayID(), start.TimeLimit)
	}
	if e.level >= levelOfAllocationLimits {
		if room, v := e.classes.Of(e.rules, &next).RoomFrom(e.classes.Of(e.rules, asked), 1, e.account.used); room == 0 {
			return func() {}, core.Refuse(core.Conflict, "in_job", job.DisplayID(), v.Coded)
		}
	}
	if next.Partition != asked.Partition && e.level >= cluster.SharesLevel {
		e.rules.Complete(&next)
	}
	next.TimeLimit = e.rules.LimitInReservation(&next, e.at)
	e.respecify(e.editJob(job.ID), &next)
	return func() {
		if record := e.job(start.Job); record.State == core.JobPending {
			e.respecify(e.editJob(record.ID), asked)
		}
	}, nil
}
