package specs

import (
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// checkUnused returns which partition, account or QOS of jobs that are not over the next rules
// leave out, or nil.
func (e *Editor) checkUnused(rules *cluster.Rules) error {
	missing := map[string]uint32{}
	var names []string
	note := func(spec *core.JobSpec, jobs uint32) {
		e.Step()
		if name := e.Rules.Lost(rules, spec); name != "" {
			if missing[name] == 0 {
				names = append(names, name)
			}
			missing[name] += jobs
		}
	}
	for class, jobs := range e.Tables.Jobs.PendingClasses() {
		if left := e.remainingPartitions(rules, class); left != nil && !slices.Contains(left, class.Partition) {
			class.Partition = left[0]
		}
		note(class, jobs)
	}
	for job := range e.Tables.Jobs.In(db.PhaseAllocated) {
		note(job.Spec, 1)
	}
	if len(names) == 0 {
		return nil
	}
	slices.Sort(names)
	if partition, is := strings.CutPrefix(names[0], "partition "); is {
		return core.Refuse(core.Conflict, "partition_in_use", partition, missing[names[0]])
	}
	return core.Refuse(core.Conflict, "specification_part_in_use", names[0], missing[names[0]])
}

// reassignQueue gives jobs that wait the account, QOS and time limit that they have by default now, and counts the usage
// of the present limits. To bring accounts to a cluster must not strand its queue.
func (e *Editor) reassignQueue() {
	e.assigned = nil
	if e.Has(feature.Backlog) {
		e.Schedule(db.Task{Kind: db.ReassignQueue})
	} else {
		e.reassignAtOnce()
	}
	e.Counter = db.Counter{Tree: db.CountUsage(e.Txn, e.Tables.Jobs, e.Rules)}
}

func (e *Editor) reassignAtOnce() {
	for job := range e.Tables.Jobs.In(db.PhasePending) {
		e.Step()
		if spec := e.reassigned(job.Spec); spec != nil {
			e.EditJob(job.ID).Spec = spec
		}
	}
	e.Flush()
}

// ReassignNext is one step of db.ReassignQueue. It returns false if no job is left.
func (e *Editor) ReassignNext(task *db.Task) bool {
	job := e.NextPending(task)
	if job == nil {
		return false
	}
	if spec := e.reassigned(job.Spec); spec != nil {
		e.Usage.SetSpec(e.EditJob(job.ID), spec)
	}
	return true
}

// AwaitsReassignment reports whether the backlog will change the request of a pending job.
func (e *Editor) AwaitsReassignment(job *core.Job) bool {
	task := e.Task((&db.Task{Kind: db.ReassignQueue}).ID())
	return task != nil && job.ID >= task.NextJob && e.reassigned(job.Spec) != nil
}

// reassigned returns a pending job's request under the present rules, or nil if they do not change it.
func (e *Editor) reassigned(spec *core.JobSpec) *core.JobSpec {
	if known := e.assigned[spec]; known != nil {
		return known
	}
	next := *spec
	e.keepUnlimitedMemory(&next)
	next = *e.withoutLostPartitions(&next)
	e.Rules.Reassign(&next)
	if class := e.Classes.Of(e.Rules, &next); next.Omits(core.OmittedTime) && class.Partition != nil {
		next.TimeLimit = class.DefaultTime(&next)
	}
	isMarkedAlike := next.Omits(core.OmittedMemoryLimit) == spec.Omits(core.OmittedMemoryLimit)
	if cluster.KeyOf(&next) == cluster.KeyOf(spec) && next.Terms == spec.Terms && next.TimeLimit == spec.TimeLimit && isMarkedAlike {
		return nil
	}
	lazymap.Set(&e.assigned, spec, new(next))
	return e.assigned[spec]
}

// withoutLostPartitions returns a waiting job's request without the partitions of its list that the rules lack. It
// returns spec itself if they lack none, or all.
func (e *Editor) withoutLostPartitions(spec *core.JobSpec) *core.JobSpec {
	left := e.remainingPartitions(e.Rules, spec)
	if left == nil {
		return spec
	}
	next := *spec
	next.Terms = new(*spec.Terms)
	_, next.Terms.Partitions = core.SplitPartitions(strings.Join(left, ","))
	if !slices.Contains(left, next.Partition) {
		next.Partition = left[0]
		e.Rules.Complete(&next)
	}
	return &next
}

// remainingPartitions returns those of a job's list that some rules have, or nil if they have none or all.
func (e *Editor) remainingPartitions(rules *cluster.Rules, spec *core.JobSpec) []string {
	if !e.Has(feature.PartitionAlternatives) || spec.On().Partitions == "" {
		return nil
	}
	left := slices.DeleteFunc(spec.Partitions(), func(name string) bool {
		_, err := rules.Partition(name)
		return err != nil
	})
	if len(left) == 0 || len(left) == len(spec.Partitions()) {
		return nil
	}
	return left
}
