package plugin

import (
	"errors"
	"math"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/abi"
)

// JobChanges converts the fields of an automation's update, which are those of plancheck.UpdatableFields.
func JobChanges(set *abi.Amendment) (core.JobChanges, error) {
	c := core.JobChanges{
		Name:         set.JobName,
		Comment:      set.Comment,
		AdminComment: set.AdminComment,
		Partition:    set.Partition,
		Account:      set.Account,
		QOS:          set.QOS,
		Reservation:  set.Reservation,
		Nice:         set.Nice,
		Priority:     set.Priority,
		Constraint:   set.Constraint,
		NodeList:     set.NodeList,
		Exclude:      set.Exclude,
		Requeue:      set.Requeue,
		Output:       set.Output,
		Error:        set.Error,
		MailTo:       set.MailUser,
		Size: core.SizeChanges{
			Nodes:        set.Nodes,
			MaxNodes:     set.MaxNodes,
			Tasks:        set.Tasks,
			CPUsPerTask:  set.CPUsPerTask,
			TasksPerNode: set.TasksPerNode,
			CPUsPerNode:  set.MinCPUs,
			MemoryMiB:    set.MemoryMiB,
			MemPerCPU:    set.MemPerCPU,
		},
	}
	var spec core.JobSpec
	var terms core.Terms
	err := errors.Join(
		amendFields(&spec, &terms, set),
		parseField("dependency", &terms.Dependencies, set.Dependency, parseDependencies),
	)
	c.TimeLimit = ifSet(set.TimeSeconds, spec.TimeLimit)
	c.Begin = ifSet(set.Begin, terms.Begin)
	c.End = ifSet(set.Deadline, terms.End)
	c.Size.Gres = ifSet(set.Gres, spec.Gres)
	c.Size.Licenses = ifSet(set.Licenses, terms.Licenses)
	c.Size.GresPerJob = ifSet(set.GresPerJob, terms.GresPerJob)
	c.Size.GresPerTask = ifSet(set.GresPerTask, terms.GresPerTask)
	if set.TimeMinSeconds != nil {
		c.MinTimeSeconds = new(uint32(min(*set.TimeMinSeconds, math.MaxUint32)))
	}
	if set.Dependency != nil {
		c.Dependencies = &core.Dependencies{List: terms.Dependencies, AnyOf: strings.Contains(*set.Dependency, "?")}
	}
	return c, err
}

// ifSet returns the converted value of a field, or nil if the field is not set.
func ifSet[F, V any](field *F, value V) *V {
	if field == nil {
		return nil
	}
	return &value
}
