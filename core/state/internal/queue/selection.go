package queue

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// ValidateSelection refuses a command without a requester, or with neither references nor a filter.
func ValidateSelection(s *core.JobSelection, by string) error {
	if by == "" {
		return core.Refuse(core.Invalid, "requester_missing")
	}
	if len(s.Refs) == 0 && s.Filter.Empty() {
		return core.Refuse(core.Invalid, "selection_empty")
	}
	return nil
}

// Owns reports whether the requesting user may change a record.
func Owns(rules *cluster.Rules, level uint32, s *core.JobSelection, by string, job *core.Job) bool {
	if s.Owner == nil || job.Spec.BelongsTo(*s.Owner, by, rules.Spec().UserAliases) {
		return true
	}
	return (level < feature.OwnerNames && *s.Owner == job.Spec.UID) || rules.Coordinates(by, job.Spec.Account)
}

// Owned returns why the record may not be changed by the requesting user, or nil.
func Owned(rules *cluster.Rules, level uint32, s *core.JobSelection, by string, job *core.Job) error {
	if Owns(rules, level, s, by, job) {
		return nil
	}
	whose := job.Spec.User
	if rules.Spec().Rights.OthersJobs != "" {
		whose = "somebody else"
	}
	return core.Refuse(core.Denied, "job_of_other_user", job.DisplayID(), whose)
}

// Matcher returns the test of a filter. Its time does not depend on the length of the filter's lists.
func Matcher(f *core.JobFilter) func(*core.Job) bool {
	if f.Empty() {
		return func(*core.Job) bool { return true }
	}
	user, name, partition, account := oneOf(f.Users), oneOf(f.Names), oneOf(f.Partitions), oneOf(f.Accounts)
	qos, reservation, node, state := oneOf(f.QOS), oneOf(f.Reservations), oneOf(f.Nodes), oneOf(f.States)
	onNode := func(p core.Placement) bool { return node(p.Node) }
	return func(job *core.Job) bool {
		return user(job.Spec.User) && name(job.Spec.Name) && account(job.Spec.Account) && qos(job.Spec.QOS) &&
			reservation(job.Spec.On().Reservation) && state(job.State) &&
			(len(f.Partitions) == 0 || slices.ContainsFunc(job.Spec.Partitions(), partition)) &&
			(len(f.Nodes) == 0 || slices.ContainsFunc(job.Placements, onNode))
	}
}

// oneOf returns the test for membership in a list. An empty list accepts every value.
func oneOf[T comparable](list []T) func(T) bool {
	set := make(map[T]bool, len(list))
	for _, value := range list {
		set[value] = true
	}
	return func(value T) bool { return len(list) == 0 || set[value] }
}

func always(*core.Job) bool { return true }

func refusePart(job *core.Job) error {
	return core.Refuse(core.Invalid, "component_not_alone", job.DisplayID(), job.HetLeader())
}
