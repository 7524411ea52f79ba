package cluster

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// ChooseQOS replaces a job's comma-separated list of QOS by the one of the highest priority under which the job could
// start in one of its partitions, or by the highest if there is none. Its user must have access to all of them.
func (r *Rules) ChooseQOS(job *core.JobSpec) error {
	if !strings.Contains(job.QOS, ",") || len(job.QOS) > core.MaxCommentBytes {
		return nil // validation refuses a long one
	}
	names := strings.FieldsFunc(job.QOS, func(c rune) bool { return c == ',' })
	assigned := *job
	r.Assign(&assigned)
	for i := range names {
		r.FoldNames(nil, &names[i])
		assigned.QOS = names[i]
		if v := cmp.Or(r.invalidAccount(KeyOf(&assigned)), r.invalidQOS(KeyOf(&assigned))); v != (Verdict{}) {
			return v.Error(core.Denied)
		}
	}
	if len(r.qos) > 0 {
		slices.SortStableFunc(names, func(a, b string) int { return cmp.Compare(r.qos[b].Priority, r.qos[a].Priority) })
	}
	chosen := slices.IndexFunc(names, func(name string) bool {
		assigned.QOS = name
		return assigned.Validate() == nil && r.couldStart(assigned)
	})
	job.QOS = append(names, "")[max(chosen, 0)]
	return nil
}

// couldStart reports whether one of a job's partitions admits it, and it exceeds no limit there by itself.
func (r *Rules) couldStart(job core.JobSpec) bool {
	return slices.ContainsFunc(job.Partitions(), func(partition string) bool {
		there := job
		there.Partition = partition
		class := r.Class(KeyOf(&there))
		return class.Admit(&there) == nil && class.tooMuch(&there, there.Nodes, false) == Verdict{}
	})
}
