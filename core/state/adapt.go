package state

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// admitted lets a spec into its partition. Of several partitions it keeps those that take it, the
// first as its own; one that does not exist is an error beside any other.
func (e *entry) admitted(spec *core.JobSpec) (*cluster.Class, error) {
	class, listed := e.classes.Of(e.rules, spec), spec.On().Partitions != ""
	if e.has(feature.PartitionAlternatives) && spec.TimeLimit == core.Unlimited && (listed || class.DerivesTime()) {
		mark(spec, core.OmittedTime, true)
	}
	if !listed {
		return class, class.Admit(spec)
	}
	var admitted []string
	var chosen core.JobSpec
	var refused error
	for _, name := range spec.Partitions() {
		if _, err := e.rules.Partition(name); err != nil {
			return class, err
		}
		as := *spec
		as.Partition = name
		switch err := e.classes.Of(e.rules, &as).Admit(&as); {
		case core.CodeOf(err) == "partition_needs_reservation":
			return class, err // the whole list, as in Slurm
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
		return class, refused
	}
	terms := *chosen.Terms
	if terms.Partitions = ""; len(admitted) > 1 {
		terms.Partitions = strings.Join(admitted, ",")
	}
	if e.has(feature.PartitionAlternatives) && len(admitted) > 1 {
		chosen.MaxNodes = spec.MaxNodes
	}
	chosen.Terms = &terms
	*spec = chosen
	return e.classes.Of(e.rules, spec), nil
}

// mark sets or clears one of a spec's omitted options.
func mark(spec *core.JobSpec, option core.Omitted, on bool) {
	if origin := spec.From(); spec.Omits(option) != on {
		if origin.Omitted, spec.Origin = origin.Omitted^option, nil; origin != (core.Origin{}) {
			spec.Origin = &origin
		}
	}
}

// adapt gives a pending record what a start has chosen of what it leaves open: one of its
// partitions, a time limit from its shortest on. What it returns gives the record back what it asks for,
// once the start is done or refused, unless the record is what started.
func (e *entry) adapt(start core.Start) (undo func(), err error) {
	job := e.job(start.Job)
	if job == nil || job.State != core.JobPending ||
		start.Partition == "" && start.TimeLimit == 0 && e.rules.LimitInReservation(job.Spec, e.at) == job.Spec.TimeLimit &&
			!e.rules.Attracts(job.Spec) {
		return func() {}, nil
	}
	asked := job.Spec
	next := *asked
	if start.Partition != "" {
		next.Partition = start.Partition
	}
	shortest, longest := asked.On().MinTime, asked.TimeLimit
	if next.Partition != asked.Partition && next.Omits(core.OmittedTime) {
		there := next
		e.rules.Complete(&there)
		longest = there.TimeLimit
	}
	next.TimeLimit = cmp.Or(max(start.TimeLimit, 0), longest)
	switch {
	case !slices.Contains(asked.Partitions(), next.Partition):
		return func() {}, core.Refuse(core.Invalid, "plan_partition_invalid", job.DisplayID(), next.Partition)
	case start.TimeLimit > 0 && (shortest == 0 || start.TimeLimit < shortest || longest != core.Unlimited && start.TimeLimit > longest):
		return func() {}, core.Refuse(core.Invalid, "plan_time_limit_invalid", job.DisplayID(), start.TimeLimit)
	}
	if e.has(feature.AllocationLimits) {
		if room, v := e.classes.Of(e.rules, &next).RoomFrom(e.classes.Of(e.rules, asked), 1, e.account.used); room == 0 {
			return func() {}, core.Refuse(core.Conflict, "in_job", job.DisplayID(), v.Coded)
		}
	}
	if next.Partition != asked.Partition && e.has(feature.Shares) {
		e.rules.Complete(&next)
		next.TimeLimit = cmp.Or(max(start.TimeLimit, 0), longest)
	}
	next = *e.attracted(&next, start)
	next.TimeLimit = e.rules.LimitInReservation(&next, e.at)
	e.respecify(e.editJob(job.ID), &next)
	return func() {
		if record := e.job(start.Job); record.State == core.JobPending {
			e.respecify(e.editJob(record.ID), asked)
		}
	}, nil
}

// withoutLostPartitions returns a waiting job's request without the partitions of its list that the rules lack. It
// returns spec itself if they lack none, or all.
func (e *entry) withoutLostPartitions(rules *cluster.Rules, spec *core.JobSpec) *core.JobSpec {
	if !e.has(feature.PartitionAlternatives) || spec.On().Partitions == "" {
		return spec
	}
	left := slices.DeleteFunc(spec.Partitions(), func(name string) bool {
		_, err := rules.Partition(name)
		return err != nil
	})
	if len(left) == 0 || len(left) == len(spec.Partitions()) {
		return spec
	}
	next := *spec
	next.Terms = new(*spec.Terms)
	_, next.Terms.Partitions = core.SplitPartitions(strings.Join(left, ","))
	if !slices.Contains(left, next.Partition) {
		next.Partition = left[0]
		rules.Complete(&next)
	}
	return &next
}
